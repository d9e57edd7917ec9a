/** An item of a {@link Bag}. It is in one bag at most. */
export interface Bagged {
  /** Its place there, or -1. */
  place: number;
}

/** A set without order, for short-lived items. It is cheaper than a hash table, and does not keep deleted items alive. */
export class Bag<Item extends Bagged> {
  readonly #items: Item[] = [];

  get size(): number {
    return this.#items.length;
  }

  add(item: Item): void {
    item.place = this.#items.push(item) - 1;
  }

  /** @returns whether the bag had it */
  delete(item: Item): boolean {
    if (item.place < 0) return false;
    const last = this.#items.pop() as Item;
    if (last !== item) this.#items[(last.place = item.place)] = last;
    item.place = -1;
    return true;
  }

  /** Whether more than `count` items match. It stops as soon as it knows. */
  hasMoreThan(count: number, matches: (item: Item) => boolean): boolean {
    let found = 0;
    return this.#items.length > count && this.#items.some((it) => matches(it) && ++found > count);
  }

  /** A copy, so that a loop over it may delete items. */
  list(): Item[] {
    return [...this.#items];
  }
}
