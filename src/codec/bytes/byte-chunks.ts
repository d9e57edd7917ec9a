import { concatBytes, copyBytes } from './bytes.ts';

/** Chunks below this size are merged with the next one. */
const SMALL_CHUNK_BYTES = 4_096;

/**
 * A byte sequence, stored as the chunks it arrived in.
 *
 * Joining a message of many megabytes into one array would block the event loop for longer than
 * processing it, so readers take views of the chunks instead.
 */
export class ByteChunks {
  readonly #chunks: Uint8Array[] = [];
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /**
   * Appends a copy of the bytes. Each chunk costs memory and a call of the cipher, and a stranger can send one
   * byte at a time. So small chunks of similar size are merged, which copies each byte only a few times.
   */
  push(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const parts = [bytes];
    let length = bytes.length;
    for (let last = this.#chunks.at(-1); last !== undefined; last = this.#chunks.at(-1)) {
      if (last.length >= SMALL_CHUNK_BYTES || last.length > 2 * length) break;
      this.#chunks.pop();
      parts.unshift(last);
      length += last.length;
    }
    this.#chunks.push(parts.length === 1 ? copyBytes(bytes) : concatBytes(parts));
    this.#length += bytes.length;
  }

  /** Appends the array without copying it. The caller must not modify it afterwards. */
  pushOwned(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#chunks.push(bytes);
    this.#length += bytes.length;
  }

  /** Like {@link pushOwned}, but at the front. */
  prepend(bytes: Uint8Array): void {
    this.#chunks.unshift(bytes);
    this.#length += bytes.length;
  }

  /** Yields the range in order, as views of at most `maxBytes` each. */
  *slices(from: number, to: number, maxBytes: number): Generator<Uint8Array, void, void> {
    let chunkAt = 0;
    for (const chunk of this.#chunks) {
      const end = Math.min(chunk.length, to - chunkAt);
      for (let at = Math.max(0, from - chunkAt); at < end; at += maxBytes) {
        yield chunk.subarray(at, Math.min(end, at + maxBytes));
      }
      chunkAt += chunk.length;
      if (chunkAt >= to) return;
    }
  }

  /** Copies a range. Meant for short ranges. */
  copy(from: number, to: number): Uint8Array {
    return concatBytes([...this.slices(from, to, Infinity)]);
  }

  /** Removes up to `maxBytes` from the front and returns a copy of them. */
  take(maxBytes: number): Uint8Array {
    const taken = this.copy(0, maxBytes);
    this.#length -= taken.length;
    for (let left = taken.length; left > 0;) {
      const first = this.#chunks.shift() as Uint8Array;
      if (first.length > left) this.#chunks.unshift(first.subarray(left));
      left -= first.length;
    }
    return taken;
  }

  /** Drops the given number of bytes from the end. */
  dropLast(bytes: number): void {
    let left = Math.min(bytes, this.#length);
    this.#length -= left;
    while (left > 0) {
      const last = this.#chunks.pop() as Uint8Array;
      if (last.length > left) this.#chunks.push(last.subarray(0, last.length - left));
      left -= Math.min(left, last.length);
    }
  }

  clear(): void {
    this.#chunks.length = 0;
    this.#length = 0;
  }
}
