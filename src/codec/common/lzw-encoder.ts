/*
 * LZW as Go's compress/lzw writes it: least significant bit first, literal width 8, codes of 9 to
 * 12 bits, clear code 256, end code 257. The output is the same however the input is split, so a long
 * message can be compressed in pieces, yielding to the event loop in between.
 *
 * An open-addressed hash table maps (prefix code, next byte) to a code. The longest known prefix and
 * the bits of an unfinished byte carry over between pieces.
 */

/** The code that empties the table. */
export const LZW_CLEAR = 256;
/** The code that ends the stream. */
export const LZW_END = 257;
/** Initial code width in bits. */
export const LZW_FIRST_WIDTH = 9;
/** The last code of the full table. */
export const LZW_MAX_CODE = 4095;

const HASH_SLOTS = 16_384;
const HASH_MASK = HASH_SLOTS - 1;

/** The table of the last encoder that finished. Most messages are too small to pay for a new one. */
let spareTable: Uint32Array | null = null;

/** Slack for the bytes written before the size is checked, and for the final codes. */
export const ROOM_FOR_END = 8;

/**
 * Compresses the input, unless the result would be too large.
 *
 * @param belowBytes - give up as soon as the output reaches this size; default: never
 * @returns the code stream, or null after giving up
 */
export function compressLzw(input: Uint8Array, belowBytes: number = Infinity): Uint8Array | null {
  const room = Math.min(LzwEncoder.worstCaseBytes(input.length), belowBytes + ROOM_FOR_END);
  const out = new Uint8Array(room);
  const length = compressLzwInto(out, input, belowBytes);
  return length < 0 ? null : out.slice(0, length);
}

/**
 * Like {@link compressLzw}, but writes into `out`.
 *
 * @param out - has room for {@link ROOM_FOR_END} bytes more than `belowBytes`, or for the worst case
 * @returns the number of bytes written, or -1 after giving up
 */
export function compressLzwInto(out: Uint8Array, input: Uint8Array, belowBytes: number): number {
  const encoder = new LzwEncoder();
  const written = encoder.write(input, out, belowBytes);
  const length = encoder.end(out, written);
  return length >= belowBytes ? -1 : length;
}

/** Compresses one message incrementally. */
export class LzwEncoder {
  /** Each slot is 0, or the 20-bit pair of prefix and byte above the 12-bit code, which is never 0. */
  readonly #table: Uint32Array;
  /** The code of the longest prefix known, or -1 before the first byte. */
  #code = -1;
  #bits = LZW_CLEAR;
  #bitCount = LZW_FIRST_WIDTH;
  #width = LZW_FIRST_WIDTH;
  #highest = LZW_END;

  constructor() {
    this.#table = spareTable?.fill(0) ?? new Uint32Array(HASH_SLOTS);
    spareTable = null;
  }

  /** Upper bound on the output for this much more input, including the end code. */
  static worstCaseBytes(inputBytes: number): number {
    return inputBytes + (inputBytes >>> 1) + (inputBytes >>> 9) + 16;
  }

  /** Compresses more input. @returns the output that is ready */
  push(input: Uint8Array): Uint8Array {
    const out = new Uint8Array(LzwEncoder.worstCaseBytes(input.length));
    return out.slice(0, this.write(input, out, Infinity));
  }

  /** @returns the rest of the code stream */
  finish(): Uint8Array {
    const out = new Uint8Array(LzwEncoder.worstCaseBytes(0));
    return out.slice(0, this.end(out, 0));
  }

  /**
   * Compresses more input into the start of `out`.
   *
   * @param belowBytes - give up once the output reaches this size
   * @returns the number of bytes written, which are useless after giving up
   */
  write(input: Uint8Array, out: Uint8Array, belowBytes: number): number {
    const table = this.#table;
    let code = this.#code;
    let bits = this.#bits;
    let bitCount = this.#bitCount;
    let width = this.#width;
    let limit = 1 << width;
    let highest = this.#highest;
    let outAt = 0;
    let i = 0;
    if (code < 0 && input.length > 0) {
      code = input[0] as number;
      i = 1;
    }
    for (; i < input.length; i += 1) {
      const byte = input[i] as number;
      const key = (code << 8) | byte;
      let slot = ((key >>> 12) ^ key) & HASH_MASK;
      let entry = table[slot] as number;
      while (entry !== 0 && entry >>> 12 !== key) {
        slot = (slot + 1) & HASH_MASK;
        entry = table[slot] as number;
      }
      if (entry !== 0) {
        code = entry & LZW_MAX_CODE;
        continue;
      }
      bits |= code << bitCount;
      bitCount += width;
      while (bitCount >= 8) {
        out[outAt] = bits;
        outAt += 1;
        bits >>>= 8;
        bitCount -= 8;
      }
      if (outAt >= belowBytes) break;
      code = byte;
      highest += 1;
      if (highest === limit) {
        width += 1;
        limit *= 2;
      }
      if (highest === LZW_MAX_CODE) {
        bits |= LZW_CLEAR << bitCount;
        bitCount += width;
        width = LZW_FIRST_WIDTH;
        limit = 1 << LZW_FIRST_WIDTH;
        highest = LZW_END;
        table.fill(0);
        continue;
      }
      table[slot] = ((key << 12) | highest) >>> 0;
    }
    this.#code = code;
    this.#bits = bits;
    this.#bitCount = bitCount;
    this.#width = width;
    this.#highest = highest;
    return outAt;
  }

  /** Writes the final codes at `at`. @returns the next offset */
  end(out: Uint8Array, at: number): number {
    let outAt = at;
    if (this.#code >= 0) {
      outAt = this.#put(this.#code, out, outAt);
      this.#highest += 1;
      if (this.#highest === 1 << this.#width) this.#width += 1;
      if (this.#highest === LZW_MAX_CODE) {
        outAt = this.#put(LZW_CLEAR, out, outAt);
        this.#width = LZW_FIRST_WIDTH;
      }
    }
    outAt = this.#put(LZW_END, out, outAt);
    spareTable = this.#table;
    // Pad to a whole byte, and flush it.
    this.#bitCount += 7;
    return this.#put(0, out, outAt);
  }

  #put(code: number, out: Uint8Array, at: number): number {
    let outAt = at;
    // Flush any whole bytes left over from earlier codes.
    while (this.#bitCount >= 8) {
      out[outAt] = this.#bits;
      outAt += 1;
      this.#bits >>>= 8;
      this.#bitCount -= 8;
    }
    this.#bits |= code << this.#bitCount;
    this.#bitCount += this.#width;
    return outAt;
  }
}
