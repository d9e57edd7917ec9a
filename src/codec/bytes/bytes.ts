import { Buffer } from 'node:buffer';
import $protobuf from 'protobufjs/minimal.js';

import { encodeText, requireText } from './text.ts';

/* How the codec holds, allocates, writes and reads bytes. */

/** An empty byte array to share. */
export const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Always copies, unlike `slice`, which returns a view on a Node Buffer. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/** Up to this length, a loop copies faster than a built-in function. */
const MAX_LOOP_BYTES = 16;

/** Copies a range of `bytes` to offset `at` of `out`. */
export function copyInto(
  out: Uint8Array,
  at: number,
  bytes: Uint8Array,
  start: number,
  end: number,
): void {
  // Creating the view costs as much as the call of `set`.
  if (end - start > 2 * MAX_LOOP_BYTES) out.set(bytes.subarray(start, end), at);
  else for (let i = start; i < end; i += 1) out[at + i - start] = bytes[i] as number;
}

/** Copies a range into a new array. */
export function copyRange(bytes: Uint8Array, start: number, end: number): Uint8Array {
  if (end - start > 2 * MAX_LOOP_BYTES) return plainBytes(bytes).slice(start, end);
  const copy = new Uint8Array(end - start);
  for (let i = start; i < end; i += 1) copy[i - start] = bytes[i] as number;
  return copy;
}

/** Views the same memory as a plain Uint8Array, so that `slice` and `subarray` return no Buffers. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  if (bytes.constructor === Uint8Array) return bytes;
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

export function totalBytes(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0);
}

/** Yields consecutive views of at most `maxBytes` each. */
export function* slicesOf(bytes: Uint8Array, maxBytes: number): Generator<Uint8Array, void, void> {
  for (let at = 0; at < bytes.length; at += maxBytes) yield bytes.subarray(at, at + maxBytes);
}

/** Joins the parts into a new array. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(totalBytes(parts));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Whether both hold the same bytes. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a === b || (a.length === b.length && startsAt(a, 0, b));
}

/** Whether `bytes` holds `part` at an offset. */
export function startsAt(bytes: Uint8Array, at: number, part: Uint8Array): boolean {
  const { length } = part;
  if (at + length > bytes.length) return false;
  for (let i = 0; i < length; i += 1) if (bytes[at + i] !== part[i]) return false;
  return true;
}

/** Lower-case hexadecimal text of the bytes. */
export function toHex(bytes: Uint8Array): string {
  return byteText.hexSlice.call(bytes);
}

/** Decodes lower-case hex or unpadded base64url. Returns null for an invalid digit or an incomplete byte. */
export function fromDigits(digits: string, encoding: 'hex' | 'base64url'): Uint8Array | null {
  // Keys must stay out of the pool that `Buffer.from` shares with the process.
  const bytes = Buffer.alloc(Buffer.byteLength(digits, encoding));
  bytes.write(digits, encoding);
  return bytes.toString(encoding) === digits ? copyBytes(bytes) : null;
}

/** Reads four bytes, big-endian, as 0 to 2^32 - 1. */
export function readUint32(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at) >>> 0;
}

/** Like {@link readUint32}, but signed, so that V8 never has to box the result. */
export function readInt32(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16);
  return high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
}

/** Writes four bytes, big-endian. */
export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

/*
 * Compact storage for large numbers of byte values, such as table values. On Node 20, a 100-byte array
 * costs 1 us, 300 bytes of overhead and three objects for the garbage collector to trace. The same bytes
 * as a string cost a tenth of the time, 16 bytes and one leaf object. GC pauses grow with the surviving
 * objects, so table values decide how long the event loop stalls when many entries arrive.
 *
 * Invariant: each character is one byte (at most U+00FF). In both forms `length` is the byte count.
 * A stored array is never modified.
 */

/** Stored bytes. Short values are strings with one character per byte. */
export type KeptBytes = string | Uint8Array;

/** Longer values are arrays: their overhead matters less, and strings count against the heap limit. */
export const MAX_TEXT_BYTES = 256;

/** `Buffer` methods that work on any Uint8Array but are missing from its type declarations. */
interface ByteText {
  hexSlice(this: Uint8Array): string;
  latin1Slice(this: Uint8Array, start: number, end: number): string;
  latin1Write(this: Uint8Array, text: string, at: number, length: number): number;
}

const byteText = Buffer.prototype as unknown as ByteText;

/** Returns a range as a string with one character per byte. */
export function textAt(bytes: Uint8Array, start: number, end: number): string {
  return byteText.latin1Slice.call(bytes, start, end);
}

/** Copies a range into its stored form. */
export function keepBytes(
  bytes: Uint8Array,
  start: number = 0,
  end: number = bytes.length,
): KeptBytes {
  if (end - start <= MAX_TEXT_BYTES) return textAt(bytes, start, end);
  return new Uint8Array(bytes.subarray(start, end));
}

/** Copies stored bytes into a new array. */
export function bytesOf(kept: KeptBytes): Uint8Array {
  if (typeof kept !== 'string') return new Uint8Array(kept);
  const bytes = new Uint8Array(kept.length);
  byteText.latin1Write.call(bytes, kept, 0, kept.length);
  return bytes;
}

/** Compares lexicographically and returns a negative number, zero or a positive number. */
export function compareKept(a: KeptBytes, b: KeptBytes): number {
  if (typeof a === 'string' && typeof b === 'string') return a < b ? -1 : a > b ? 1 : 0;
  return Buffer.compare(arrayOf(a), arrayOf(b));
}

/** Like {@link bytesOf}, but returns a stored array itself. */
export function arrayOf(kept: KeptBytes): Uint8Array {
  return typeof kept === 'string' ? bytesOf(kept) : kept;
}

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
    this.at += byteText.latin1Write.call(this.bytes, text, this.at, text.length);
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

/*
 * A slab allocator for small messages and values. Allocating a small array costs several times more
 * than filling it, so small arrays are cut from larger ones.
 *
 * Invariant: pieces never overlap and are never reused. A piece keeps its whole slab alive, so short-lived
 * messages use large slabs and values that may be retained use small ones. Measured by `table-event` and
 * `creates` in benchmarks/.
 */

const messages = new ByteWriter();
const values = new ByteWriter(new Uint8Array(4_096));

/** Allocates zeroed bytes for a message that will be sent soon. */
export function slabAlloc(length: number): Uint8Array {
  return messages.alloc(length);
}

/** Copies a range for a caller that may retain it. The copy keeps up to 4 KiB alive. */
export function slabCopy(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const copy = values.alloc(end - start);
  copy.set(bytes.subarray(start, end));
  return copy;
}

/**
 * Reads protobuf from a plain array. `tag` and `pass` read one-byte varints themselves, because
 * the methods of protobufjs are not small enough to inline. `asCodecError` converts the errors.
 */
export class FieldReader extends $protobuf.Reader {
  /** Moves to a range of another array. */
  reset(bytes: Uint8Array, start = 0, end: number = bytes.length): this {
    this.buf = bytes;
    this.pos = start;
    this.len = end;
    return this;
  }

  override tag(): number {
    const first = this.buf[this.pos] as number;
    if (first >= 0x80 || this.pos >= this.len) return super.tag();
    this.pos += 1;
    return first;
  }

  /** Moves past length-prefixed bytes without creating a view. @returns where they begin */
  pass(): number {
    let length = this.buf[this.pos] as number;
    if (length < 0x80) this.pos += 1;
    else length = this.size();
    const start = this.pos;
    this.pos += length;
    if (this.pos > this.len) throw new RangeError('a field is longer than its message');
    return start;
  }

  /** Skips the value of an unknown field. */
  skipField(tag: number): void {
    this.skipType(tag & 7, 0, tag >>> 3);
  }
}
