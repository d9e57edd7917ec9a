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

  cut(length: number): Uint8Array {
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
export function cutBytes(length: number): Uint8Array {
  return messages.cut(length);
}

/** Copies a range for a caller that may retain it. The copy keeps up to 4 KiB alive. */
export function cutCopy(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const copy = values.cut(end - start);
  copy.set(bytes.subarray(start, end));
  return copy;
}
