import { malformedError, requireWithin, truncatedError } from '../errors.ts';
import { codeWidth, LZW_CLEAR, LZW_END, LZW_MAX_CODE } from './encoder.ts';

/*
 * An incremental decoder for the format in lzw-encoder.ts, from any writer. It pauses when the input
 * runs out or the output is full, and resumes where it stopped.
 *
 * It stores each code's prefix, last byte and length, so it can write an expansion in place, back to front.
 * Reused tables need no clearing, because a code is only read after it has been defined.
 */

/** Why a step stopped: the input ran out, the output is full, or the end code was read. */
export type LzwStop = 'needsInput' | 'full' | 'ended';

/** The code table, with the single-byte codes. The input defines the rest. */
class LzwCodes {
  readonly prefixes: Uint16Array = new Uint16Array(LZW_MAX_CODE + 1);
  readonly suffixes: Uint8Array = new Uint8Array(LZW_MAX_CODE + 1);
  readonly lengths: Uint16Array = new Uint16Array(LZW_MAX_CODE + 1).fill(1, 0, LZW_CLEAR);
}

/** Shared by the functions that run to completion. */
const sharedCodes = new LzwCodes();
/** Holds up to one frame of output, until its size is known. */
const scratch = new Uint8Array(65_536);

/**
 * Decompresses a code stream. Bytes after the end code are ignored.
 *
 * @param maxBytes - maximum size of the result
 * @throws CodecError `ERR_CODEC_LIMIT` for a larger result, `ERR_CODEC_TRUNCATED` without an end code,
 * `ERR_CODEC_MALFORMED` for a code that is not defined yet
 */
export function decompressLzw(input: Uint8Array, maxBytes: number): Uint8Array {
  return decompressLzwInto(scratch.subarray(0, maxBytes), input, maxBytes).slice();
}

/** Like {@link decompressLzw}, but returns a view of `room` if the result fits in it. */
export function decompressLzwInto(
  room: Uint8Array,
  input: Uint8Array,
  maxBytes: number,
): Uint8Array {
  const decoder = new LzwDecoder(sharedCodes);
  for (let out = room; ;) {
    const stop = decoder.decode(input, decoder.inAt, out, decoder.outAt);
    if (stop === 'ended') return out.subarray(0, decoder.outAt);
    if (stop === 'needsInput') throw truncatedError('compressed bytes');
    const wanted = decoder.outAt + decoder.neededBytes;
    requireWithin('inflated bytes', wanted, maxBytes);
    const larger = new Uint8Array(Math.min(maxBytes, 2 * wanted));
    larger.set(out);
    out = larger;
  }
}

/** Inflates one code stream. */
export class LzwDecoder {
  /** Where the last step stopped reading and writing. */
  inAt = 0;
  outAt = 0;
  /** After `full`: bytes that the next expansion needs. */
  neededBytes = 0;
  readonly #codes: LzwCodes;
  #bits = 0;
  #bitCount = 0;
  #highest = LZW_END;
  #last = -1;

  /** @param codes - must not be used by another decoder until this one is done */
  constructor(codes: LzwCodes = new LzwCodes()) {
    this.#codes = codes;
  }

  /**
   * Decodes as much as the input and output allow.
   *
   * @param input - read from `inFrom`; bytes after the end code are ignored
   * @param out - written from `outFrom`
   * @throws CodecError `ERR_CODEC_MALFORMED` for a code that is not defined yet
   */
  decode(input: Uint8Array, inFrom: number, out: Uint8Array, outFrom: number): LzwStop {
    const { prefixes, suffixes, lengths } = this.#codes;
    let bits = this.#bits;
    let bitCount = this.#bitCount;
    let highest = this.#highest;
    let last = this.#last;
    let inAt = inFrom;
    let outAt = outFrom;
    let stop: LzwStop = 'needsInput';
    // A code leaves `bits` only after its round, so one that does not fit is read again next time.
    for (let width: number; ; bits >>= width, bitCount -= width) {
      width = codeWidth(highest);
      for (; bitCount < width && inAt < input.length; inAt += 1, bitCount += 8) {
        bits |= (input[inAt] as number) << bitCount;
      }
      if (bitCount < width) break;
      const code = bits & ((1 << width) - 1);
      if (code === LZW_CLEAR) {
        highest = LZW_END;
        last = -1;
        continue;
      }
      if (code === LZW_END) {
        stop = 'ended';
        break;
      }
      if (code > highest) throw malformedError('compressed data contains an undefined code');

      // A code that is just being defined repeats the last expansion and then its first byte.
      const repeats = code === highest && last >= 0;
      const source = repeats ? last : code;
      const length = (lengths[source] as number) + (repeats ? 1 : 0);
      if (outAt + length > out.length) {
        this.neededBytes = length;
        stop = 'full';
        break;
      }
      let step = source;
      for (let at = outAt + length - (repeats ? 2 : 1); step > LZW_END; at -= 1) {
        out[at] = suffixes[step] as number;
        step = prefixes[step] as number;
      }
      out[outAt] = step;
      if (repeats) out[outAt + length - 1] = step;
      outAt += length;

      if (last >= 0) {
        prefixes[highest] = last;
        suffixes[highest] = step;
        lengths[highest] = (lengths[last] as number) + 1;
      }
      // A full table takes no more codes until it is cleared.
      last = highest < LZW_MAX_CODE ? code : -1;
      if (last >= 0) highest += 1;
    }
    this.#bits = bits;
    this.#bitCount = bitCount;
    this.#highest = highest;
    this.#last = last;
    this.inAt = inAt;
    this.outAt = outAt;
    return stop;
  }
}
