import { CodecError } from '../../runtime/errors.ts';
import {
  copyBytes,
  equalBytes,
  malformedError,
  readUint32,
  truncatedError,
  writeUint32,
} from '../bytes/bytes.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { accepted, Refusal, refuseMalformed, refuseTruncated } from './refusal.ts';
import type { ByteQueue } from '../bytes/bytes.ts';
import { MAX_LABEL_BYTES } from '../limits.ts';

/*
 * The two optional headers that both wires share: the label and the checksum.
 *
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
  if (length === undefined || bytes.length < 2 + length) return TRUNCATED_HEADER;
  if (length === 0) return EMPTY_LABEL;
  if (o.isStripped) return MISPLACED_LABEL;
  const label = bytes.subarray(2, 2 + length);
  return equalBytes(label, o.expected) ? bytes.subarray(2 + length) : otherLabel(label, o.expected);
}

/**
 * Checks and removes the label at the start of a stream.
 *
 * @param expected - null if no label header is allowed
 * @returns false if it needs more input
 * @throws CodecError `ERR_LABEL_MISMATCH`, `ERR_CODEC_MALFORMED`
 */
export function takeStreamLabel(queue: ByteQueue, expected: Uint8Array | null): boolean {
  if (queue.length === 0) return false;
  const labelBytes = queue.length > 1 ? queue.byteAt(1) : 0;
  const headerBytes = queue.byteAt(0) === MESSAGE_TYPE.label ? 2 + labelBytes : 0;
  if (expected === null && headerBytes > 0) throw MISPLACED_LABEL.explain();
  if (queue.length < headerBytes) return false;
  requireLabel(splitLabel(queue.take(headerBytes)).label, expected ?? NO_LABEL);
  return true;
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
const TRUNCATED_HEADER = refuseTruncated('label header');
const EMPTY_LABEL = refuseMalformed('a label header must not be empty');
const MISPLACED_LABEL = refuseMalformed('unexpected label header');

/*
 * CRC-32 as in IEEE 802.3 (reflected, polynomial 0xEDB88320). Implemented here because the oldest
 * supported Node version lacks `zlib.crc32`.
 *
 *   0c | CRC-32 (4 bytes, big-endian) | message
 */

/** Bytes that the checksum adds to a message. */
export const CHECKSUM_HEADER_BYTES = 5;

const TABLE: Uint32Array = new Uint32Array(256).map((_, byte) => {
  let value = byte;
  for (let bit = 0; bit < 8; bit += 1) value = value & 1 ? (value >>> 1) ^ 0xedb88320 : value >>> 1;
  return value;
});

/** CRC-32 of `bytes`, 0 to 2^32 - 1. */
export function crc32(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (let i = 0; i < bytes.length; i += 1) {
    crc = (crc >>> 8) ^ (TABLE[(crc ^ (bytes[i] as number)) & 0xff] as number);
  }
  return (crc ^ 0xffffffff) >>> 0;
}

/** Prefixes a message with its checksum. */
export function addChecksum(message: Uint8Array): Uint8Array {
  const out = new Uint8Array(CHECKSUM_HEADER_BYTES + message.length);
  out[0] = MESSAGE_TYPE.checksum;
  writeUint32(out, 1, crc32(message));
  out.set(message, CHECKSUM_HEADER_BYTES);
  return out;
}

/**
 * Verifies and removes the checksum in front of a message, if there is one.
 *
 * @returns a view of the message, or the input if it has no checksum
 * @throws CodecError `ERR_CODEC_CHECKSUM` on a mismatch, `ERR_CODEC_TRUNCATED` for a truncated header
 */
export function removeChecksum(bytes: Uint8Array): Uint8Array {
  return accepted(takeChecksum(bytes));
}

/** Like {@link removeChecksum}, but returns a Refusal instead of throwing. */
export function takeChecksum(bytes: Uint8Array): Uint8Array | Refusal {
  if (bytes[0] !== MESSAGE_TYPE.checksum) return bytes;
  if (bytes.length < CHECKSUM_HEADER_BYTES) return TRUNCATED_CHECKSUM;
  const message = bytes.subarray(CHECKSUM_HEADER_BYTES);
  const expected = readUint32(bytes, 1);
  const actual = crc32(message);
  if (actual === expected) return message;
  return new Refusal('ERR_CODEC_CHECKSUM', () => {
    const fields = { expected, actual, sizeBytes: bytes.length };
    const text = 'the checksum of a packet does not match';
    return new CodecError('ERR_CODEC_CHECKSUM', text, fields);
  });
}

const TRUNCATED_CHECKSUM = refuseTruncated('checksum');
