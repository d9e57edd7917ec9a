import type { ErrorCode, ErrorDetails } from '../runtime/errors.ts';
import { CodecError, CryptoError, GossipError, isInternalError } from '../runtime/errors.ts';

/* The ways in which the codec rejects input. */

/** @throws CodecError `ERR_CODEC_LIMIT`, with the size and the limit */
export function requireWithin(what: string, sizeBytes: number, limitBytes: number): void {
  if (sizeBytes > limitBytes) throw limitError(what, sizeBytes, limitBytes);
}

export function limitError(what: string, sizeBytes: number, limitBytes: number): CodecError {
  const text = `${what}: ${sizeBytes} is over the limit ${limitBytes}`;
  return new CodecError('ERR_CODEC_LIMIT', text, { sizeBytes, limitBytes });
}

export function truncatedError(what: string, cause?: unknown): CodecError {
  return new CodecError('ERR_CODEC_TRUNCATED', `${what}: unexpected end of data`, { cause });
}

export function malformedError(what: string, cause?: unknown): CodecError {
  return new CodecError('ERR_CODEC_MALFORMED', what, { cause });
}

/** @param wire - the wire that the peer uses */
export function otherWireError(what: string, wire: string, fields: ErrorDetails = {}): CodecError {
  return new CodecError('ERR_CODEC_OTHER_WIRE', `a ${what} uses the ${wire} wire`, fields);
}

export function sealedError(what: 'packet' | 'stream'): CryptoError {
  return new CryptoError('ERR_SEALED', `a ${what} is encrypted, but this node has no key`);
}

export function notSealedError(what: 'packet' | 'stream'): CryptoError {
  return new CryptoError(
    'ERR_NOT_SEALED',
    `a ${what} is not encrypted, but this node requires encryption`,
  );
}

export function keyMismatchError(what: 'packet' | 'stream', fields: ErrorDetails): CryptoError {
  return new CryptoError('ERR_KEY_MISMATCH', `no installed key decrypts the ${what}`, fields);
}

/**
 * Converts an exception from a decoder. protobufjs throws a RangeError when it runs past the end, and a plain Error for
 * other damage. A fault of the decoder itself becomes `ERR_INTERNAL`, so that nobody blames the sender.
 */
export function asCodecError(what: string, error: unknown): GossipError {
  if (error instanceof GossipError) return error;
  if (isInternalError(error)) {
    const text = `${what}: the decoder has a fault: ${(error as Error).message}`;
    return new CodecError('ERR_INTERNAL', text, { cause: error });
  }
  if (error instanceof RangeError) return truncatedError(what, error);
  return malformedError(`${what} cannot be read`, error);
}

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
  return new Refusal('ERR_KEY_MISMATCH', () => keyMismatchError('packet', { sizeBytes, keys }));
}

/** Rejects a message of an unknown type, which is either invalid or from a newer version. */
export function refuseType(type: number): Refusal {
  return new Refusal('ERR_CODEC_UNSUPPORTED', () => {
    const text = `unknown packet message type ${type}`;
    return new CodecError('ERR_CODEC_UNSUPPORTED', text, { type });
  });
}

export const SEALED: Refusal = new Refusal('ERR_SEALED', () => sealedError('packet'));
export const NOT_SEALED: Refusal = new Refusal('ERR_NOT_SEALED', () => notSealedError('packet'));
