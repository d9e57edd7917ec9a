import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';

import { concatBytes, NO_BYTES, plainBytes } from '../bytes/bytes.ts';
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
const OUTPUT = { chunkSize: OUTPUT_BYTES, maxOutputLength: MAX_FRAME_BYTES };
/** The header of four uncompressed bytes, and two of them. */
const TRUNCATED = Uint8Array.of(0x8b, 0x01, 0x80, 1, 2);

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

/** Whether the runtime returns the data of a truncated input, as Deno does. Node and Bun throw. */
let acceptsTruncated: boolean | undefined;

/** Returns no bytes for damaged input. */
function inflate(compressed: Uint8Array): Uint8Array {
  acceptsTruncated ??= orNothing(inflatePlainly, TRUNCATED).length > 0;
  return orNothing(acceptsTruncated ? inflateToEnd : inflatePlainly, compressed);
}

function orNothing(read: (compressed: Uint8Array) => Uint8Array, input: Uint8Array): Uint8Array {
  try {
    return plainBytes(read(input));
  } catch {
    return NO_BYTES;
  }
}

function inflatePlainly(compressed: Uint8Array): Uint8Array {
  return brotliDecompressSync(compressed, OUTPUT);
}

/** A decoder stops at the end of a whole input. So if it also takes a byte that was appended, the input was truncated. */
function inflateToEnd(compressed: Uint8Array): Uint8Array {
  const options = { ...OUTPUT, info: true };
  const padded = concatBytes([compressed, Uint8Array.of(0)]);
  const { buffer, engine } = brotliDecompressSync(padded, options) as unknown as Inflated;
  return engine.bytesWritten <= compressed.length ? buffer : NO_BYTES;
}

/** What the option `info` returns. `bytesWritten` counts the input that the decoder has taken. */
interface Inflated {
  readonly buffer: Uint8Array;
  readonly engine: { readonly bytesWritten: number };
}

/** An upper bound for the window in the header, which is exact from 18 bits up (RFC 7932, section 9.1). */
function mostWindowBits([first = 0]: Uint8Array): number {
  return (first & 1) === 0 ? 16 : 17 + ((first >> 1) & 7);
}
