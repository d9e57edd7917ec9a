import type { ErrorCode, GossipError } from '../../runtime/errors.ts';
import { CryptoError } from '../../runtime/errors.ts';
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
export function refuseTruncated(what: string): Refusal {
  return new Refusal('ERR_CODEC_TRUNCATED', () => truncatedError(what));
}

/** Rejects input that no valid sender produces. */
export function refuseMalformed(what: string): Refusal {
  return new Refusal('ERR_CODEC_MALFORMED', () => malformedError(what));
}

/** Rejects a packet that none of the installed keys decrypts. */
export function refuseKey(sizeBytes: number, keys: number): Refusal {
  return new Refusal('ERR_KEY_MISMATCH', () => {
    const fields = { sizeBytes, keys };
    return new CryptoError('ERR_KEY_MISMATCH', 'no installed key decrypts the packet', fields);
  });
}

export const TRUNCATED_PACKET: Refusal = refuseTruncated('packet');
export const EMPTY_PACKET: Refusal = refuseTruncated('message of a packet');
export const SEALED: Refusal = new Refusal('ERR_SEALED', () => {
  return new CryptoError('ERR_SEALED', 'a packet is sealed, and we have no key');
});
export const NOT_SEALED: Refusal = new Refusal('ERR_NOT_SEALED', () => {
  return new CryptoError('ERR_NOT_SEALED', 'a packet is not sealed, and we have keys');
});
