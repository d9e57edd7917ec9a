import { ByteWriter } from '../bytes/byte-writer.ts';
import { copyRange, NO_BYTES, readInt32, writeUint32 } from '../bytes/bytes.ts';
import { decodeName } from '../bytes/cache.ts';
import type { KeptBytes } from '../bytes/kept-bytes.ts';
import { ASCII, decodeText, encodeText, requireText } from '../bytes/text.ts';
import { malformedError, truncatedError } from '../errors.ts';
import { lengthBytesOf, MsgpackScanner } from './msgpack-scanner.ts';

/*
 * The subset of msgpack that hashicorp/go-msgpack reads and writes for memberlist.
 *
 * The writer uses only the old format: raw (a0 to bf, da, db) for text and bytes, never str8 or bin, and
 * the shortest unsigned form for numbers. The reader accepts everything that Go does: all raw, string,
 * binary and integer forms, nil for zero, bytes as an array of numbers, and unknown keys with any value.
 * It checks each length against the available input before using it.
 */

const NIL = 0xc0;
const FALSE = 0xc2;
const TRUE = 0xc3;
/** Longer than any known key. */
const MAX_KEY_BYTES = 16;

/** An encoded map key. Keys are half of a message, so we write and compare them four bytes at a time. */
export interface EncodedKey {
  readonly length: number;
  /** The bytes as big-endian words. */
  readonly words: readonly number[];
  /** The last four bytes, which may overlap with `words`. */
  readonly tail: number;
}

/** Encodes a key of 3 to 16 ASCII characters. */
export function encodeKey(key: string): EncodedKey {
  const bytes = new MsgpackWriter(NO_BYTES).text(key).finish();
  const words = [];
  for (let at = 0; at + 4 < bytes.length; at += 4) words.push(readInt32(bytes, at));
  return { length: bytes.length, words, tail: readInt32(bytes, bytes.length - 4) };
}

/** Writes consecutive values. */
export class MsgpackWriter extends ByteWriter {
  #view: DataView = new DataView(NO_BYTES.buffer);
  #viewed = NO_BYTES;

  /** The header of a map of at most 15 entries. */
  map(entries: number): this {
    return this.byte(0x80 + entries);
  }

  key({ length, words, tail }: EncodedKey): this {
    this.reserve(length);
    const { bytes, at } = this;
    if (bytes !== this.#viewed) {
      this.#view = new DataView(bytes.buffer, bytes.byteOffset);
      this.#viewed = bytes;
    }
    for (let i = 0; i < words.length; i += 1) this.#view.setInt32(at + 4 * i, words[i] as number);
    this.#view.setInt32(at + length - 4, tail);
    this.at += length;
    return this;
  }

  /** @throws CodecError `ERR_CODEC_MALFORMED` for text that has no UTF-8 form */
  text(value: string): this {
    if (value.length < 32 && this.ascii(0xa0 + value.length, value)) return this;
    return this.raw(ASCII.test(value) ? value : encodeText(requireText(value)));
  }

  /** Writes null as nil, which differs from an empty array. */
  raw(value: KeptBytes | null): this {
    return value === null ? this.byte(NIL) : this.rawHeader(value.length).put(value);
  }

  rawHeader(length: number): this {
    if (length < 32) return this.byte(0xa0 + length);
    return length < 0x1_0000 ? this.#sized(0xda, length, 2) : this.#sized(0xdb, length, 4);
  }

  boolean(value: boolean): this {
    return this.byte(value ? TRUE : FALSE);
  }

  /** Writes an integer from 0 to 2^32 - 1. */
  integer(value: number): this {
    if (value < 0x80) return this.byte(value);
    if (value < 0x100) return this.#sized(0xcc, value, 1);
    return value < 0x1_0000 ? this.#sized(0xcd, value, 2) : this.#sized(0xce, value, 4);
  }

  #sized(first: number, value: number, size: 1 | 2 | 4): this {
    this.reserve(1 + size);
    const { bytes, at } = this;
    bytes[at] = first;
    if (size === 4) writeUint32(bytes, at + 1, value);
    else if (size === 2) bytes[at + 1] = value >>> 8;
    bytes[at + size] = value;
    this.at += 1 + size;
    return this;
  }
}

/** Reads consecutive values. Every method throws CodecError on invalid input. */
export class MsgpackReader {
  /** The offset of the next value. */
  position: number;
  readonly #source: Uint8Array;

  constructor(source: Uint8Array, position = 0) {
    this.#source = source;
    this.position = position;
  }

  /** Reads a map's entry count. Nil is an empty map. */
  mapEntries(): number {
    const first = this.#next();
    if (first >= 0x80 && first <= 0x8f) return first & 15;
    if (first === NIL) return 0;
    if (first === 0xde || first === 0xdf) return this.#unsigned(lengthBytesOf(first));
    throw unexpected('a map', first);
  }

  /** Reads a key. Returns null if it is too long to be a known key. */
  key(): string | null {
    const bytes = this.bytes() ?? NO_BYTES;
    return bytes.length > MAX_KEY_BYTES ? null : String.fromCharCode(...bytes);
  }

  /** Moves past the key if it comes next. */
  accept({ length, words, tail }: EncodedKey): boolean {
    const source = this.#source;
    const at = this.position;
    if (at + length > source.length || readInt32(source, at + length - 4) !== tail) return false;
    for (let i = 0; i < words.length; i += 1) {
      if (readInt32(source, at + 4 * i) !== words[i]) return false;
    }
    this.position += length;
    return true;
  }

  /** Reads interned text. Nil is empty. */
  text(): string {
    if (isMsgpackArray(this.#source[this.position])) return decodeText(this.#byteArray());
    return decodeName(this.#source, this.#pass(this.rawLength() ?? 0), this.position);
  }

  /** Reads a copy of the bytes, or null for nil. */
  bytes(): Uint8Array | null {
    if (isMsgpackArray(this.#source[this.position])) return this.#byteArray();
    const length = this.rawLength();
    return length === null ? null : copyRange(this.#source, this.#pass(length), this.position);
  }

  /** Reads the header of text or bytes. @returns their length, or null for nil */
  rawLength(): number | null {
    const first = this.#next();
    if (first >= 0xa0 && first <= 0xbf) return first & 31;
    return first === NIL ? null : this.#longLength(first);
  }

  /** Rare forms have their own methods, so that the common ones are small enough to inline. */
  #longLength(first: number): number {
    if ((first >= 0xc4 && first <= 0xc6) || (first >= 0xd9 && first <= 0xdb)) {
      return this.#unsigned(lengthBytesOf(first));
    }
    throw unexpected('text or bytes', first);
  }

  /** Reads a boolean, or the number 0 or 1. Nil is false. */
  boolean(): boolean {
    const first = this.#next();
    if (first === TRUE || first === 1) return true;
    if (first === FALSE || first === NIL || first === 0) return false;
    throw unexpected('a boolean', first);
  }

  /** Reads an integer from 0 to `max`. Nil is 0. */
  unsigned(max: number): number {
    const value = this.integer();
    if (value < 0 || value > max) throw malformedError(`a number must be from 0 to ${max}`);
    return value;
  }

  /** Reads any integer. Values above 2^53 lose precision, but they exceed every limit anyway. */
  integer(): number {
    const first = this.#next();
    if (first < 0x80) return first;
    return first === 0xcd ? (this.#next() << 8) | this.#next() : this.#otherInteger(first);
  }

  #otherInteger(first: number): number {
    if (first >= 0xe0) return first - 0x100;
    if (first === NIL) return 0;
    if (first < 0xcc || first > 0xd3) throw unexpected('an integer', first);
    // cc to cf are unsigned and d0 to d3 are signed, with 1, 2, 4 and 8 bytes.
    const size = 1 << (first & 3);
    let value = first < 0xd0 ? this.#next() : (this.#next() << 24) >> 24;
    for (let i = 1; i < size; i += 1) value = value * 256 + this.#next();
    return value;
  }

  /** Skips a value of any type. */
  skip(): void {
    const source = this.#source;
    const start = this.position;
    const length = source.length - start;
    const byteAt = (offset: number): number => source[start + offset] as number;
    const end = new MsgpackScanner(length).scan({ length, byteAt });
    if (end === null) throw truncatedError('msgpack value');
    this.position += end;
  }

  #byteArray(): Uint8Array {
    const first = this.#next();
    const length = first <= 0x9f ? first & 15 : this.#unsigned(lengthBytesOf(first));
    if (length > this.#source.length - this.position) throw truncatedError('array of bytes');
    return new Uint8Array(length).map(() => this.unsigned(255));
  }

  #next(): number {
    const byte = this.#source[this.position];
    if (byte === undefined) throw truncatedError('msgpack value');
    this.position += 1;
    return byte;
  }

  /** Moves past `length` bytes. @returns where they begin */
  #pass(length: number): number {
    const start = this.position;
    if (start + length > this.#source.length) throw truncatedError('msgpack value');
    this.position += length;
    return start;
  }

  #unsigned(size: number): number {
    let value = 0;
    for (let i = 0; i < size; i += 1) value = value * 256 + this.#next();
    return value;
  }
}

/** Whether a value with this first byte is an array. */
export function isMsgpackArray(first = 0): boolean {
  return (first >= 0x90 && first <= 0x9f) || first === 0xdc || first === 0xdd;
}

function unexpected(wanted: string, first: number): Error {
  return malformedError(`${wanted} cannot begin with byte ${first}`);
}
