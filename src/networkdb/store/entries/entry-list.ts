/*
 * An unordered list. Each item stores its index, and removal moves the last item into the gap. Adding and
 * removing take constant time, whereas a large `Set` pauses for many milliseconds each time it grows.
 *
 * Invariant: each item's `place` is its index. An item is in at most one list.
 */

/** An item of an {@link EntryList}. */
export interface Listed {
  /** The item's index, managed by the list. Negative when it is not in one. */
  place: number;
}

/** An unordered list with constant-time insertion and removal. */
export class EntryList<T extends Listed> implements Iterable<T> {
  readonly #places: T[] = [];

  get size(): number {
    return this.#places.length;
  }

  /** The last item, which is the cheapest to remove. */
  get last(): T | undefined {
    return this.#places[this.#places.length - 1];
  }

  add(item: T): void {
    item.place = this.#places.length;
    this.#places.push(item);
  }

  /** @returns false if the item is not in this list */
  delete(item: T): boolean {
    const { place } = item;
    if (place < 0 || this.#places[place] !== item) return false;
    const last = this.#places.pop() as T;
    if (last !== item) {
      this.#places[place] = last;
      last.place = place;
    }
    item.place = -1;
    return true;
  }

  /** Iterates backwards. Items may be removed meanwhile, and every remaining item is still visited. */
  *[Symbol.iterator](): Generator<T, void> {
    for (let at = this.size - 1; at >= 0; at = Math.min(at, this.size) - 1) {
      yield this.#places[at] as T;
    }
  }

  /** Returns a copy of the items. */
  toArray(): T[] {
    return this.#places.slice();
  }
}
