/*
 * Long-lived collections of short-lived items, such as running calls.
 *
 * V8 gives a Map a new hash table every few deletes. Once one table has reached the old space, all its successors are
 * allocated there too. Each discarded table keeps its items alive until the next full collection, so the scavenger
 * promotes them although they have been deleted. A new Map starts in the young space again, so these collections
 * regularly move their items into one. `test/host/old-space.test.ts` measures the effect.
 */

const MIN_DELETES_PER_MOVE = 64;
/** Keeps the cost of moving small beside that of the deletes. */
const DELETES_PER_MOVED_ITEM = 8;
/** A larger collection is a backlog. Its items grow old anyway, and moving them would block the event loop. */
const MAX_MOVED_ITEMS = 4_096;

/** A Map whose deleted items are cheap to collect. A loop over it may miss the items that are added meanwhile. */
export class PendingMap<K, V> {
  #items = new Map<K, V>();
  #deleteCount = 0;

  get size(): number {
    return this.#items.size;
  }

  has(key: K): boolean {
    return this.#items.has(key);
  }

  get(key: K): V | undefined {
    return this.#items.get(key);
  }

  set(key: K, value: V): this {
    const { size } = this.#items;
    const isDue = this.#deleteCount >= MIN_DELETES_PER_MOVE + DELETES_PER_MOVED_ITEM * size;
    if (isDue && size <= MAX_MOVED_ITEMS) this.#replace(new Map(this.#items));
    this.#items.set(key, value);
    return this;
  }

  delete(key: K): boolean {
    this.#deleteCount += 1;
    return this.#items.delete(key);
  }

  clear(): void {
    this.#replace(new Map());
  }

  *keys(): Generator<K, undefined> {
    const items = this.#items;
    for (const key of items.keys()) if (items === this.#items || this.has(key)) yield key;
  }

  *values(): Generator<V, undefined> {
    for (const key of this.keys()) yield this.get(key) as V;
  }

  *[Symbol.iterator](): Generator<[K, V], undefined> {
    for (const key of this.keys()) yield [key, this.get(key) as V];
  }

  #replace(items: Map<K, V>): void {
    this.#items = items;
    this.#deleteCount = 0;
  }
}

/** The Set that corresponds to {@link PendingMap}. */
export class PendingSet<T> {
  readonly #items = new PendingMap<T, null>();

  get size(): number {
    return this.#items.size;
  }

  has(item: T): boolean {
    return this.#items.has(item);
  }

  add(item: T): void {
    this.#items.set(item, null);
  }

  delete(item: T): boolean {
    return this.#items.delete(item);
  }

  clear(): void {
    this.#items.clear();
  }

  [Symbol.iterator](): Generator<T, undefined> {
    return this.#items.keys();
  }
}
