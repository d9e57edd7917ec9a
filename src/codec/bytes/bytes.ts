import { CodecError } from '../../runtime/errors.ts';

/** Always copies, unlike `slice`, which returns a view on a Node Buffer. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/** Views the same memory as a plain Uint8Array, so that `slice` and `subarray` return no Buffers. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  if (bytes.constructor === Uint8Array) return bytes;
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Joins the parts into a new array. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Whether both hold the same bytes. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i += 1) if (a[i] !== b[i]) return false;
  return true;
}

/** Lower-case hexadecimal text of the bytes. */
export function toHex(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += byte.toString(16).padStart(2, '0');
  return text;
}

/** Reads four bytes, big-endian, as 0 to 2^32 - 1. */
export function readUint32(bytes: Uint8Array, at: number): number {
  return (
    (((bytes[at] ?? 0) << 24) |
      ((bytes[at + 1] ?? 0) << 16) |
      ((bytes[at + 2] ?? 0) << 8) |
      (bytes[at + 3] ?? 0)) >>>
    0
  );
}

/** Writes four bytes, big-endian. */
export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

/** Bytes that `value` (0 to 2^32 - 1) takes as a varint. */
export function varintBytes(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  return value < 0x1000_0000 ? 4 : 5;
}

/** Writes `value` (0 to 2^32 - 1) as a varint and returns the next offset. */
export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let rest = value;
  let position = at;
  while (rest > 0x7f) {
    bytes[position] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
    position += 1;
  }
  bytes[position] = rest;
  return position + 1;
}

const INITIAL_QUEUE_BYTES = 1024;

/**
 * A queue of unread bytes in one growing array.
 *
 * It grows with the bytes received, never with a length that a peer declares. Each byte is copied
 * once, or at most twice on average while the array doubles. `peek` and `take` return views that
 * are valid until the next `push`.
 */
export class ByteQueue {
  #buffer: Uint8Array = new Uint8Array(0);
  #start = 0;
  #end = 0;

  /** Number of unread bytes. */
  get length(): number {
    return this.#end - this.#start;
  }

  /** Appends a copy of `bytes`. */
  push(bytes: Uint8Array): void {
    const waiting = this.length;
    if (this.#end + bytes.length > this.#buffer.length) this.#makeRoom(waiting + bytes.length);
    this.#buffer.set(bytes, this.#end);
    this.#end += bytes.length;
  }

  /** Returns the byte at `offset`, which must be in the queue. */
  byteAt(offset: number): number {
    return this.#buffer[this.#start + offset] ?? 0;
  }

  /** Returns a view of the next `length` bytes, which must be in the queue. */
  peek(length: number): Uint8Array {
    return this.#buffer.subarray(this.#start, this.#start + length);
  }

  /** Like {@link peek}, but also removes the bytes. */
  take(length: number): Uint8Array {
    const view = this.peek(length);
    this.#start += length;
    return view;
  }

  clear(): void {
    this.#buffer = new Uint8Array(0);
    this.#start = 0;
    this.#end = 0;
  }

  #makeRoom(needed: number): void {
    const waiting = this.length;
    // Compact in place only if that leaves at least half of the array free.
    if (needed * 2 <= this.#buffer.length) {
      this.#buffer.copyWithin(0, this.#start, this.#end);
    } else {
      const larger = new Uint8Array(Math.max(INITIAL_QUEUE_BYTES, needed * 2));
      larger.set(this.peek(waiting));
      this.#buffer = larger;
    }
    this.#start = 0;
    this.#end = waiting;
  }
}

/** Creates an `ERR_CODEC_LIMIT` error with the size and the limit. */
export function limitError(what: string, sizeBytes: number, limitBytes: number): CodecError {
  return new CodecError(
    'ERR_CODEC_LIMIT',
    `${what}: ${sizeBytes} is over the limit ${limitBytes}`,
    {
      sizeBytes,
      limitBytes,
    },
  );
}

/** `ERR_CODEC_TRUNCATED`. */
export function truncatedError(what: string): CodecError {
  return new CodecError('ERR_CODEC_TRUNCATED', `${what}: unexpected end of data`);
}

/** `ERR_CODEC_MALFORMED`. */
export function malformedError(what: string, cause?: unknown): CodecError {
  return new CodecError('ERR_CODEC_MALFORMED', what, cause === undefined ? {} : { cause });
}

/*
 * A slab allocator for small messages and values. Allocating a small array costs several times more
 * than filling it, so small arrays are cut from larger ones.
 *
 * Invariant: pieces never overlap and are never reused. A piece keeps its whole slab alive, so short-lived
 * messages use large slabs and values that may be retained use small ones. Measured by `table-event` and
 * `creates` in benchmarks/.
 */

class Slab {
  readonly #slabBytes: number;
  /** Larger pieces get their own array, because they would save little and waste much of a slab. */
  readonly #maxPieceBytes: number;
  #slab: Uint8Array;
  #used = 0;

  constructor(slabBytes: number) {
    this.#slabBytes = slabBytes;
    this.#maxPieceBytes = slabBytes / 16;
    this.#slab = new Uint8Array(slabBytes);
  }

  alloc(length: number): Uint8Array {
    if (length > this.#maxPieceBytes) return new Uint8Array(length);
    // The slab's length becomes 0 if one of its pieces is transferred to a worker.
    if (this.#used + length > this.#slab.length) {
      this.#slab = new Uint8Array(this.#slabBytes);
      this.#used = 0;
    }
    const piece = this.#slab.subarray(this.#used, this.#used + length);
    this.#used += length;
    return piece;
  }
}

const messages = new Slab(32_768);
const values = new Slab(4_096);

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

/** An empty byte array to share. */
export const NO_BYTES: Uint8Array = new Uint8Array(0);
