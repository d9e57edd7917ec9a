/*
 * Collects a declared number of bytes in one array that grows as they arrive.
 *
 * Trusting the declared length would let a peer reserve memory for free. Copying everything on each
 * resize would block the event loop for tens of milliseconds. So the array grows fourfold, to sizes
 * derived from the declared length, and the old contents move over gradually as more bytes arrive:
 *
 *   sizes   length / 4^k … length / 4, length
 *   take    copies the input, plus up to twice as many bytes from the previous array
 *
 * Invariants: the array is at most four times the bytes received, or 64 KiB; the move is complete by
 * the time the array is full; no call copies more than three times its input.
 */

/** The first array is at most this large. */
const FIRST_BYTES = 65_536;
const GROWTH = 4;
/** Bytes moved per byte received. The old contents are a third of the size of the new free space. */
const MOVES_PER_BYTE = 2;

/** Collects a declared number of bytes without allocating them up front. */
export class GrowingBytes {
  readonly #length: number;
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  /** The previous array, and how much of it has been moved. */
  #smaller: Uint8Array = this.#bytes;
  #movedAt = 0;

  /** @param length - the declared length, 0 or more */
  constructor(length: number) {
    this.#length = length;
  }

  /** Whether all bytes have arrived. */
  get isWhole(): boolean {
    return this.#at === this.#length;
  }

  /** The result, valid once `isWhole` is true. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /**
   * Copies input until the declared length is reached.
   *
   * @returns the number of bytes consumed
   */
  take(bytes: Uint8Array): number {
    const wanted = Math.min(bytes.length, this.#length - this.#at);
    let taken = 0;
    while (taken < wanted) {
      if (this.#at === this.#bytes.length) this.#grow();
      const step = Math.min(wanted - taken, this.#bytes.length - this.#at);
      this.#bytes.set(bytes.subarray(taken, taken + step), this.#at);
      this.#at += step;
      taken += step;
      this.#move(step * MOVES_PER_BYTE);
    }
    return wanted;
  }

  #grow(): void {
    let size = this.#length;
    while (size > FIRST_BYTES && Math.ceil(size / GROWTH) > this.#bytes.length) {
      size = Math.ceil(size / GROWTH);
    }
    this.#smaller = this.#bytes;
    this.#movedAt = 0;
    this.#bytes = new Uint8Array(size);
  }

  #move(bytes: number): void {
    const { length } = this.#smaller;
    if (length === 0) return;
    const end = Math.min(length, this.#movedAt + bytes);
    this.#bytes.set(this.#smaller.subarray(this.#movedAt, end), this.#movedAt);
    this.#movedAt = end;
    if (end === length) this.#smaller = new Uint8Array(0);
  }
}
