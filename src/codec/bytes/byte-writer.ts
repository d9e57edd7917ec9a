import { MAX_LOOP_BYTES, NO_BYTES } from './bytes.ts';
import type { KeptBytes } from './kept-bytes.ts';
import { putKept } from './kept-bytes.ts';
import { encodeText, requireText } from './text.ts';

/** Bytes that `value` (0 to 2^53 - 1) takes as a varint. */
export function varintBytes(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  let bytes = 3;
  for (let limit = 0x20_0000; value >= limit; limit *= 0x80) bytes += 1;
  return bytes;
}

/** Writes `value` (0 to 2^53 - 1) as a varint and returns the next offset. */
export function writeVarint(bytes: Uint8Array, start: number, value: number): number {
  let rest = value;
  let at = start;
  for (; rest > 0x7f; at += 1) {
    bytes[at] = rest | 0x80;
    rest = rest > 0x7fff_ffff ? Math.floor(rest / 0x80) : rest >> 7;
  }
  bytes[at] = rest;
  return at + 1;
}

/** Writes consecutive messages into an array, and moves to a new array when that one is full. */
export class ByteWriter {
  bytes: Uint8Array;
  /** Where the next byte goes. */
  at = 0;
  /** Where the current message begins. */
  #start = 0;
  /** The buffer of `bytes`, if this writer allocated it. A view of it costs half as much as `subarray`. */
  #buffer: ArrayBufferLike | null = null;
  readonly #minBytes: number;

  constructor(bytes: Uint8Array = new Uint8Array(32_768)) {
    this.bytes = bytes;
    this.#minBytes = bytes.length;
  }

  /** Size of the current message so far. */
  get length(): number {
    return this.at - this.#start;
  }

  /** Discards what an encoder wrote before it failed. */
  begin(): this {
    this.at = this.#start;
    return this;
  }

  /** Ends a message. @returns a view, which keeps the whole array alive and is never overwritten */
  finish(): Uint8Array {
    const start = this.#start;
    this.#start = this.at;
    if (start === this.at) return NO_BYTES;
    if (this.#buffer === null) return this.bytes.subarray(start, this.at);
    return new Uint8Array(this.#buffer, start, this.at - start);
  }

  /** Returns a message for the caller to fill. A large one would waste much of the array, so it gets its own. */
  alloc(length: number): Uint8Array {
    if (16 * length > this.#minBytes) return new Uint8Array(length);
    this.reserve(length);
    this.at += length;
    return this.finish();
  }

  /** Makes room for `length` more bytes. The array grows fourfold, up to `maxBytes`. */
  reserve(length: number, maxBytes: number = Infinity): void {
    if (this.at + length > this.bytes.length) this.#move(length, maxBytes);
  }

  byte(value: number): this {
    this.reserve(1);
    this.bytes[this.at] = value;
    this.at += 1;
    return this;
  }

  /** @param value - 0 to 2^53 - 1 */
  varint(value: number): this {
    this.reserve(varintBytes(value));
    this.at = writeVarint(this.bytes, this.at, value);
    return this;
  }

  put(value: KeptBytes): this {
    if (typeof value === 'string') return this.#putText(value);
    const { length } = value;
    this.reserve(length);
    const { bytes, at } = this;
    if (length > MAX_LOOP_BYTES) bytes.set(value, at);
    else for (let i = 0; i < length; i += 1) bytes[at + i] = value[i] as number;
    this.at += length;
    return this;
  }

  /** Writes one header byte and the text. Writes nothing and returns false unless the text is ASCII. */
  ascii(header: number, text: string): boolean {
    const { length } = text;
    this.reserve(1 + length);
    const { bytes, at } = this;
    for (let i = 0; i < length; i += 1) {
      const code = text.charCodeAt(i);
      if (code >= 0x80) return false;
      bytes[at + 1 + i] = code;
    }
    bytes[at] = header;
    this.at += 1 + length;
    return true;
  }

  /** Writes a protobuf number, or the length of a nested message. Protobuf omits zero. */
  numberField(tag: number, value: number): this {
    if (value === 0) return this;
    const { bytes, at } = this;
    if (value >= 0x4000 || at + 3 > bytes.length) return this.byte(tag).varint(value);
    // Nearly all numbers have one or two bytes.
    bytes[at] = tag;
    if (value < 0x80) {
      bytes[at + 1] = value;
      this.at = at + 2;
    } else {
      bytes[at + 1] = value | 0x80;
      bytes[at + 2] = value >> 7;
      this.at = at + 3;
    }
    return this;
  }

  /** Writes protobuf bytes, unless they are empty. */
  bytesField(tag: number, value: KeptBytes): this {
    return value.length === 0 ? this : this.numberField(tag, value.length).put(value);
  }

  /** Writes protobuf text, unless it is empty. @throws as `requireText` */
  textField(tag: number, text: string): this {
    if (text === '') return this;
    this.byte(tag);
    if (text.length < 0x80 && this.ascii(text.length, text)) return this;
    const encoded = encodeText(requireText(text));
    return this.varint(encoded.length).put(encoded);
  }

  #putText(text: string): this {
    this.reserve(text.length);
    putKept(this.bytes, this.at, text);
    this.at += text.length;
    return this;
  }

  #move(length: number, maxBytes: number): void {
    const written = this.finish();
    const grown = Math.min(4 * written.length, maxBytes);
    this.bytes = new Uint8Array(Math.max(this.#minBytes, grown, written.length + length));
    this.#buffer = this.bytes.buffer;
    this.bytes.set(written);
    this.#start = 0;
    this.at = written.length;
  }
}
