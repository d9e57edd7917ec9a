import { CodecError } from '../../runtime/errors.ts';
import { readUint32, writeUint32 } from '../bytes/bytes.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { accepted, Refusal, refuseCut } from './refusal.ts';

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
  if (bytes.length < CHECKSUM_HEADER_BYTES) return CUT_CHECKSUM;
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

const CUT_CHECKSUM = refuseCut('checksum');
