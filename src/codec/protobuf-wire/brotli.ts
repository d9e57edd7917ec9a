import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';

import { NO_BYTES, plainBytes } from '../bytes/bytes.ts';
import { malformedError, requireWithin } from '../errors.ts';
import { MAX_FRAME_BYTES } from '../limits.ts';

/*
 * Brotli (RFC 7932) for the data of one frame. Each frame is compressed by itself, so a call takes under a millisecond
 * and needs no thread. The compressed bytes may differ between versions of Node.
 */

/** Higher qualities cost more time than the cipher saves on their smaller output. */
const QUALITY = 1;
/** The smallest window that the encoder declares at this quality. */
const WINDOW_BITS = 18;
/** With a byte to spare, Node needs only one output buffer. */
const OUTPUT_BYTES = MAX_FRAME_BYTES + 1;

/** Compresses at most 64 KiB. */
export function compressBrotli(data: Uint8Array): Uint8Array {
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: QUALITY,
    [constants.BROTLI_PARAM_LGWIN]: WINDOW_BITS,
  };
  return brotliCompressSync(data, { params, chunkSize: OUTPUT_BYTES });
}

/** @throws CodecError if the input is damaged, or holds nothing or more than 64 KiB */
export function decompressBrotli(compressed: Uint8Array): Uint8Array {
  // The decoder fills its whole window, of up to 16 MiB, before Node checks the size of the output.
  requireWithin('window bits of a Brotli frame', mostWindowBits(compressed), WINDOW_BITS);
  const data = inflate(compressed);
  if (data.length > 0) return data;
  throw malformedError('a Brotli frame is damaged or empty, or holds more than 64 KiB');
}

/** Returns no bytes for damaged input. Deno does that by itself, whereas Node and Bun throw. */
function inflate(compressed: Uint8Array): Uint8Array {
  try {
    const options = { chunkSize: OUTPUT_BYTES, maxOutputLength: MAX_FRAME_BYTES };
    return plainBytes(brotliDecompressSync(compressed, options));
  } catch {
    return NO_BYTES;
  }
}

/** An upper bound for the window in the header, which is exact from 18 bits up (RFC 7932, section 9.1). */
function mostWindowBits([first = 0]: Uint8Array): number {
  return (first & 1) === 0 ? 16 : 17 + ((first >> 1) & 7);
}
