import { NO_BYTES } from './bytes.ts';

/**
 * Parses input that arrives in chunks. `yield` waits for the next chunk and evaluates to it.
 * `yield 'pause'` gives way to the event loop while work remains, and may also bring a chunk.
 */
export type Parser<T = void> = Generator<'pause' | undefined, T, Uint8Array>;

const INITIAL_QUEUE_BYTES = 1024;

/**
 * A queue of unread bytes in one growing array.
 *
 * It grows with the bytes received, never with a length that a peer declares. Each byte is copied
 * once, or at most twice on average while the array doubles. `peek` and `take` return views that
 * are valid until the next `push`.
 */
export class ByteQueue {
  #buffer: Uint8Array = NO_BYTES;
  #start = 0;
  #end = 0;

  /** Number of unread bytes. */
  get length(): number {
    return this.#end - this.#start;
  }

  /** Appends a copy of `bytes`. */
  push(bytes: Uint8Array): void {
    if (this.#end + bytes.length > this.#buffer.length) this.#makeRoom(this.length + bytes.length);
    this.#buffer.set(bytes, this.#end);
    this.#end += bytes.length;
  }

  /** Takes input until the queue holds `length` bytes. */
  *need(length: number): Parser {
    while (this.length < length) this.push(yield);
  }

  /** Waits for `length` bytes and takes them. */
  *read(length: number): Parser<Uint8Array> {
    yield* this.need(length);
    return this.take(length);
  }

  /** Returns the byte at `offset`, which must be in the queue. */
  byteAt(offset: number): number {
    return this.#buffer[this.#start + offset] ?? 0;
  }

  /** Returns a view of the next `length` bytes, which must be in the queue. */
  peek(length: number = this.length): Uint8Array {
    return this.#buffer.subarray(this.#start, this.#start + length);
  }

  /** Like {@link peek}, but also removes the bytes. */
  take(length: number = this.length): Uint8Array {
    const view = this.peek(length);
    this.#start += length;
    return view;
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
