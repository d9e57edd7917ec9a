import type { ByteQueue } from '../bytes/byte-queue.ts';
import { malformedError, requireWithin } from '../errors.ts';
import { MAX_MSGPACK_NESTING } from '../limits.ts';

/*
 * Finds the end of a msgpack value without decoding it.
 *
 * Values on a stream have no length prefix. The scanner reads headers as they arrive, skips string
 * contents by length and resumes where it stopped, so it never rescans. It tracks nesting on a bounded
 * stack instead of recursing.
 */

/** The bytes received so far. */
export interface ByteSource {
  readonly length: number;
  byteAt(offset: number): number;
}

/** For first bytes c0 to df: the value's size without its variable-length contents, or 0 if invalid. */
const HEADER_BYTES = Uint8Array.of(
  ...[1, 0, 1, 1, 2, 3, 5, 3, 4, 6, 5, 9, 2, 3, 5, 9],
  ...[2, 3, 5, 9, 3, 4, 6, 10, 18, 2, 3, 5, 3, 5, 3, 5],
);
/** For first bytes c0 to df: the size of the length or count field that follows. */
const LENGTH_BYTES = Uint8Array.of(
  ...[0, 0, 0, 0, 1, 2, 4, 1, 2, 4, 0, 0, 0, 0, 0, 0],
  ...[0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 4, 2, 4, 2, 4],
);
const FIRST_TABLED = 0xc0;
const FIRST_ARRAY = 0xdc;
const FIRST_MAP = 0xde;
const FIRST_NEGATIVE = 0xe0;

/** Returns the size of the length or count field that follows a first byte. */
export function lengthBytesOf(first: number): number {
  return LENGTH_BYTES[first - FIRST_TABLED] ?? 0;
}

/** Finds the end of one value. */
export class MsgpackScanner {
  readonly #maxBytes: number;
  /** How many values are still to come on each open level. */
  readonly #levels: number[] = [1];
  #at = 0;

  /** @param maxBytes - maximum size of the value */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Scans as far as the input allows.
   *
   * @param source - begins with the value's first byte each time
   * @returns the value's size, or null if it is still incomplete
   * @throws CodecError `ERR_CODEC_LIMIT` once it is known to be too large or too deep,
   * `ERR_CODEC_MALFORMED` for an invalid first byte
   */
  scan(source: ByteSource): number | null {
    const levels = this.#levels;
    for (;;) {
      while (levels.at(-1) === 0) levels.pop();
      if (levels.length === 0) return this.#at <= source.length ? this.#at : null;
      if (this.#at >= source.length || !this.#step(source)) return null;
      requireWithin('msgpack value', this.#at, this.#maxBytes);
    }
  }

  /** Removes the value from the queue once it is complete, and gets ready for the next value. */
  take(queue: ByteQueue): Uint8Array | null {
    const length = this.scan(queue);
    if (length === null) return null;
    this.#levels.push(1);
    this.#at = 0;
    return queue.take(length);
  }

  /** Skips one header and its contents. Returns false if the header is incomplete. */
  #step(source: ByteSource): boolean {
    const first = source.byteAt(this.#at);
    if (first < 0x80 || first >= FIRST_NEGATIVE) return this.#pass(1, 0);
    if (first < 0x90) return this.#pass(1, (first & 15) * 2);
    if (first < 0xa0) return this.#pass(1, first & 15);
    if (first < FIRST_TABLED) return this.#pass(1 + (first & 31), 0);
    const headerBytes = HEADER_BYTES[first - FIRST_TABLED] as number;
    if (headerBytes === 0) throw malformedError('no msgpack value begins with c1');
    const lengthBytes = lengthBytesOf(first);
    if (this.#at + lengthBytes >= source.length) return false;
    let length = 0;
    for (let i = 1; i <= lengthBytes; i += 1) {
      length = length * 256 + source.byteAt(this.#at + i);
    }
    if (first < FIRST_ARRAY) return this.#pass(headerBytes + length, 0);
    return this.#pass(headerBytes, first < FIRST_MAP ? length : length * 2);
  }

  #pass(bytes: number, children: number): true {
    const levels = this.#levels;
    this.#at += bytes;
    levels[levels.length - 1] = (levels.at(-1) as number) - 1;
    if (children === 0) return true;
    requireWithin('nested msgpack values', levels.length, MAX_MSGPACK_NESTING);
    levels.push(children);
    return true;
  }
}
