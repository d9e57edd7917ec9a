import { concatBytes } from '../../src/codec/bytes/bytes.ts';
import { compressLzw } from '../../src/codec/lzw/encoder.ts';
import { compressedHeader } from '../../src/codec/memberlist-wire/compressed-message.ts';

/** Compresses a message for Go's wire, even if that makes it larger. */
export function compressMessage(message: Uint8Array): Uint8Array {
  const compressed = compressLzw(message) as Uint8Array;
  return concatBytes([compressedHeader(compressed.length), compressed]);
}
