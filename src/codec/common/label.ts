import { CodecError } from '../../runtime/errors.ts';
import { copyBytes, equalBytes, malformedError, truncatedError } from '../bytes/bytes.ts';
import { MAX_LABEL_BYTES } from '../limits.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { Refusal, refuseCut, refuseMalformed } from './refusal.ts';

/*
 * A label separates clusters that share a network. It is not secret, but encryption authenticates it.
 *
 *   f4 | length (1 byte, 1 to 255) | label
 *
 * It is sent in plaintext before every packet. On a stream, only the dialling side sends it.
 */

/** Encodes a label header. An empty label has no header. */
export function labelHeader(label: Uint8Array): Uint8Array {
  if (label.length === 0) return new Uint8Array(0);
  if (label.length > MAX_LABEL_BYTES) {
    throw new CodecError('ERR_CODEC_LIMIT', 'a label must have at most 255 bytes', {
      sizeBytes: label.length,
      limitBytes: MAX_LABEL_BYTES,
    });
  }
  const header = new Uint8Array(2 + label.length);
  header[0] = MESSAGE_TYPE.label;
  header[1] = label.length;
  header.set(label, 2);
  return header;
}

/** Views of a label and the bytes after it. */
export interface SplitLabel {
  /** Empty when there was no header. */
  readonly label: Uint8Array;
  readonly rest: Uint8Array;
}

/**
 * Splits a packet into its label and the rest.
 *
 * @throws CodecError `ERR_CODEC_TRUNCATED` for a truncated header, `ERR_CODEC_MALFORMED` for an empty label
 */
export function splitLabel(bytes: Uint8Array): SplitLabel {
  if (bytes[0] !== MESSAGE_TYPE.label) return { label: new Uint8Array(0), rest: bytes };
  const length = bytes[1];
  if (length === undefined) throw truncatedError('label header');
  if (length === 0) throw malformedError('a label header must not be empty');
  if (bytes.length < 2 + length) throw truncatedError('label header');
  return { label: bytes.subarray(2, 2 + length), rest: bytes.subarray(2 + length) };
}

/**
 * Strips a packet's label. Returns a Refusal where {@link splitLabel} or {@link requireLabel} would throw.
 *
 * @param o - `isStripped`: the label was already removed upstream, so the packet must not have one
 * @returns a view of the bytes after the label
 */
export function takeLabel(
  bytes: Uint8Array,
  o: { readonly expected: Uint8Array; readonly isStripped: boolean },
): Uint8Array | Refusal {
  if (bytes[0] !== MESSAGE_TYPE.label) {
    // Most clusters have no label, so this path allocates no views.
    return o.expected.length === 0 || o.isStripped ? bytes : otherLabel(NO_LABEL, o.expected);
  }
  const length = bytes[1];
  if (length === undefined || bytes.length < 2 + length) return CUT_HEADER;
  if (length === 0) return EMPTY_LABEL;
  if (o.isStripped) return MISPLACED_LABEL;
  const label = bytes.subarray(2, 2 + length);
  return equalBytes(label, o.expected) ? bytes.subarray(2 + length) : otherLabel(label, o.expected);
}

/** @throws CodecError `ERR_LABEL_MISMATCH` unless both labels are equal */
export function requireLabel(received: Uint8Array, expected: Uint8Array): void {
  if (!equalBytes(received, expected)) throw mismatchError(received, expected);
}

function otherLabel(received: Uint8Array, expected: Uint8Array): Refusal {
  return new Refusal('ERR_LABEL_MISMATCH', () => mismatchError(received, expected));
}

function mismatchError(received: Uint8Array, expected: Uint8Array): CodecError {
  return new CodecError('ERR_LABEL_MISMATCH', 'the label does not match this cluster', {
    received: copyBytes(received),
    expected: copyBytes(expected),
  });
}

const NO_LABEL = new Uint8Array(0);
const CUT_HEADER = refuseCut('label header');
const EMPTY_LABEL = refuseMalformed('a label header must not be empty');
const MISPLACED_LABEL = refuseMalformed('unexpected label header');
