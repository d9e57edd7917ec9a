import { ByteWriter } from '../bytes/byte-writer.ts';
import { NO_BYTES } from '../bytes/bytes.ts';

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
/** The last code of the full table. */
export const LZW_MAX_CODE = 4095;

/** Enough for the final codes. */
const END_BYTES = 8;
const HASH_SLOTS = 16_384;
const HASH_MASK = HASH_SLOTS - 1;

/** The table of the last encoder that finished. Most messages are too small to pay for a new one. */
let spareTable: Uint32Array | null = null;

/** A code has as many bits as the highest code in the table. */
export function codeWidth(highest: number): number {
  return 32 - Math.clz32(highest);
}

/**
 * Compresses the input, unless the result would be too large.
 *
 * @param belowBytes - give up as soon as the output reaches this size; default: never
 * @returns the code stream, or null after giving up
 */
export function compressLzw(input: Uint8Array, belowBytes: number = Infinity): Uint8Array | null {
  const out = new ByteWriter(NO_BYTES);
  new LzwEncoder(out).write(input, belowBytes).end();
  return out.at < belowBytes ? out.bytes.slice(0, out.at) : null;
}

/** Compresses one message incrementally. */
export class LzwEncoder {
  readonly #out: ByteWriter;
  /** Each slot is 0, or the 20-bit pair of prefix and byte above the 12-bit code, which is never 0. */
  readonly #table = spareTable?.fill(0) ?? new Uint32Array(HASH_SLOTS);
  /** The code of the longest prefix known, or -1 before the first byte. */
  #code = -1;
  #highest = LZW_END;
  #bits = 0;
  #bitCount = 0;

  constructor(out: ByteWriter) {
    this.#out = out;
    spareTable = null;
    out.reserve(END_BYTES);
    this.#put(LZW_CLEAR);
  }

  /** @param stopAt - give up once the output reaches this offset, which makes it useless */
  write(input: Uint8Array, stopAt: number = Infinity): this {
    if (input.length === 0) return this;
    const [out, table] = [this.#out, this.#table];
    // At worst each byte takes 12 bits, and the table is cleared now and then.
    out.reserve(Math.ceil(Math.min(1.51 * input.length, stopAt)) + 2 * END_BYTES);
    const isFirst = this.#code < 0;
    let code = isFirst ? (input[0] as number) : this.#code;
    for (let i = isFirst ? 1 : 0; i < input.length; i += 1) {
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
      table[slot] = (key << 12) | (this.#highest + 1);
      this.#putPrefix(code);
      code = byte;
      if (out.at >= stopAt) break;
    }
    this.#code = code;
    return this;
  }

  /** Writes the final codes. */
  end(): void {
    this.#out.reserve(END_BYTES);
    if (this.#code >= 0) this.#putPrefix(this.#code);
    this.#put(LZW_END);
    if (this.#bitCount > 0) this.#out.byte(this.#bits);
    spareTable = this.#table;
  }

  /** Each prefix defines the next code. A full table starts again. */
  #putPrefix(code: number): void {
    this.#put(code);
    this.#highest += 1;
    if (this.#highest < LZW_MAX_CODE) return;
    this.#put(LZW_CLEAR);
    this.#highest = LZW_END;
    this.#table.fill(0);
  }

  /** Writes two bytes. If the second is unfinished, the next code writes it again. */
  #put(code: number): void {
    const out = this.#out;
    const bits = this.#bits | (code << this.#bitCount);
    const bitCount = this.#bitCount + codeWidth(this.#highest);
    out.bytes[out.at] = bits;
    out.bytes[out.at + 1] = bits >> 8;
    out.at += bitCount >> 3;
    this.#bits = bits >> (bitCount & ~7);
    this.#bitCount = bitCount & 7;
  }
}
