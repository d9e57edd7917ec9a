import { crc32 as nativeCrc32 } from 'node:zlib';

/* CRC-32 as in IEEE 802.3. */

/** Up to this length, a loop is faster than the call into Node. */
const MAX_LOOP_BYTES = 64;

const TABLE: Uint32Array = new Uint32Array(256).map((_, byte) => {
  let value = byte;
  for (let bit = 0; bit < 8; bit += 1) value = value & 1 ? (value >>> 1) ^ 0xedb88320 : value >>> 1;
  return value;
});

/** CRC-32 of `bytes`, 0 to 2^32 - 1. */
export function crc32(bytes: Uint8Array): number {
  return continueCrc32(0, bytes);
}

/** CRC-32 of a text in UTF-8. */
export function crc32OfText(text: string): number {
  return nativeCrc32(text);
}

/** CRC-32 of data that comes in pieces. @param before - the CRC of all earlier pieces */
export function continueCrc32(before: number, bytes: Uint8Array): number {
  if (bytes.length > MAX_LOOP_BYTES) return nativeCrc32(bytes, before);
  let crc = ~before;
  for (let i = 0; i < bytes.length; i += 1) {
    crc = (crc >>> 8) ^ (TABLE[(crc ^ (bytes[i] as number)) & 0xff] as number);
  }
  return (crc ^ 0xffffffff) >>> 0;
}
