import { malformedError } from '../bytes/bytes.ts';
import { LZW_CLEAR, LZW_END, LZW_FIRST_WIDTH, LZW_MAX_CODE } from './lzw-encoder.ts';

/*
 * An incremental decoder for the format in lzw-encoder.ts, from any writer. It pauses when the input
 * runs out or the output is full, and resumes where it stopped.
 *
 * It stores each code's prefix, last byte and length, so it can write an expansion in place, back to front.
 * Reused tables need no clearing, because a code is only read after it has been defined.
 */

const MAX_WIDTH = 12;

/** Why a step stopped: the input ran out, the output is full, or the end code was read. */
export type LzwStop = 'needsInput' | 'full' | 'ended';

/** The code table. Decoders may reuse it, one at a time. */
export interface LzwCodes {
  readonly prefixes: Uint16Array;
  readonly suffixes: Uint8Array;
  readonly lengths: Uint16Array;
}

/** Creates a table with the single-byte codes. The input defines the rest. */
export function newLzwCodes(): LzwCodes {
  const codes: LzwCodes = {
    prefixes: new Uint16Array(LZW_MAX_CODE + 1),
    suffixes: new Uint8Array(LZW_MAX_CODE + 1),
    lengths: new Uint16Array(LZW_MAX_CODE + 1),
  };
  for (let literal = 0; literal < LZW_CLEAR; literal += 1) {
    codes.suffixes[literal] = literal;
    codes.lengths[literal] = 1;
  }
  return codes;
}

/** Inflates one code stream. */
export class LzwDecoder {
  readonly #codes: LzwCodes;
  #bits = 0;
  #bitCount = 0;
  #width = LZW_FIRST_WIDTH;
  #highest = LZW_END;
  #last = -1;
  /** A code whose expansion did not fit in the output, or -1. */
  #waiting = -1;
  #inAt = 0;
  #outAt = 0;
  #neededBytes = 0;

  /** @param codes - must not be used by another decoder until this one is done */
  constructor(codes: LzwCodes = newLzwCodes()) {
    this.#codes = codes;
  }

  /** Where the last step stopped reading. */
  get inAt(): number {
    return this.#inAt;
  }

  /** Where the last step stopped writing. */
  get outAt(): number {
    return this.#outAt;
  }

  /** After `full`: bytes that the next expansion needs. */
  get neededBytes(): number {
    return this.#neededBytes;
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
    let width = this.#width;
    let limit = 1 << width;
    let highest = this.#highest;
    let last = this.#last;
    let code = this.#waiting;
    let inAt = inFrom;
    let outAt = outFrom;
    let stop: LzwStop | null = null;
    this.#waiting = -1;
    for (;;) {
      if (code < 0) {
        while (bitCount < width && inAt < input.length) {
          bits |= (input[inAt] as number) << bitCount;
          inAt += 1;
          bitCount += 8;
        }
        if (bitCount < width) {
          stop = 'needsInput';
          break;
        }
        code = bits & ((1 << width) - 1);
        bits >>>= width;
        bitCount -= width;
      }
      if (code === LZW_CLEAR) {
        width = LZW_FIRST_WIDTH;
        limit = 1 << LZW_FIRST_WIDTH;
        highest = LZW_END;
        last = -1;
        code = -1;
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
        this.#waiting = code;
        this.#neededBytes = length;
        stop = 'full';
        break;
      }
      let at = outAt + length - 1;
      if (repeats) at -= 1;
      let step = source;
      while (step > LZW_END) {
        out[at] = suffixes[step] as number;
        at -= 1;
        step = prefixes[step] as number;
      }
      out[at] = step;
      if (repeats) out[outAt + length - 1] = step;
      outAt += length;

      if (last >= 0) {
        prefixes[highest] = last;
        suffixes[highest] = step;
        lengths[highest] = (lengths[last] as number) + 1;
      }
      last = code;
      code = -1;
      highest += 1;
      if (highest === limit) {
        if (width === MAX_WIDTH) {
          last = -1;
          highest -= 1;
        } else {
          width += 1;
          limit *= 2;
        }
      }
    }
    this.#bits = bits;
    this.#bitCount = bitCount;
    this.#width = width;
    this.#highest = highest;
    this.#last = last;
    this.#inAt = inAt;
    this.#outAt = outAt;
    return stop;
  }
}
