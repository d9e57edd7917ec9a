import type { ErrorCode, GossipError } from '../../runtime/errors.ts';
import { malformedError, truncatedError } from '../bytes/bytes.ts';

/**
 * The reason why some input was rejected.
 *
 * Creating an error with a stack trace costs more than decrypting a packet, and anyone can send bad
 * packets. So a rejection is a plain value, and the error is only created when it is reported.
 */
export class Refusal {
  readonly code: ErrorCode;
  /** Creates the full error. */
  readonly explain: () => GossipError;

  constructor(code: ErrorCode, explain: () => GossipError) {
    this.code = code;
    this.explain = explain;
  }
}

/** Unwraps a result. @throws GossipError if it is a Refusal */
export function accepted<Taken>(result: Taken | Refusal): Taken {
  if (result instanceof Refusal) throw result.explain();
  return result;
}

/** Rejects truncated input. */
export function refuseCut(what: string): Refusal {
  return new Refusal('ERR_CODEC_TRUNCATED', () => truncatedError(what));
}

/** Rejects input that no valid sender produces. */
export function refuseMalformed(what: string): Refusal {
  return new Refusal('ERR_CODEC_MALFORMED', () => malformedError(what));
}
