/*
 * A sorted sequence cut into chunks of at most CHUNK_MAX items.
 *
 * Idea: two binary searches (for the chunk, then within it) find a place, and an insertion or a
 * removal moves the items of one chunk only. Invariants: no chunk is empty, chunks and the items in
 * them ascend by `compare`, and no two items compare equal. At 100,000 items that is some twenty
 * comparisons and at most a few hundred moved pointers, with nearly no memory beyond the items.
 *
 * Small chunks are not merged. A chunk is removed only when it is empty.
 */

const CHUNK_MAX = 256;

/** A position in an {@link OrderedList}. Any change not made through this cursor invalidates it. */
export interface Cursor {
  chunk: number;
  index: number;
}

/** A sorted list of distinct items. */
export class OrderedList<T> {
  readonly #compare: (a: T, b: T) => number;
  readonly #chunks: T[][] = [];
  #length = 0;
  #work = 0;

  /** @param compare - negative when `a` comes first; zero only for the same item */
  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare;
  }

  get length(): number {
    return this.#length;
  }

  /** Comparisons and pointer moves so far. Tests check this instead of elapsed time. */
  get work(): number {
    return this.#work;
  }

  /** Adds an item that is not in the list. @param cursor - its position, if the caller has looked it up */
  insert(item: T, cursor: Cursor = this.lowerBound(item)): void {
    this.#length += 1;
    if (this.#chunks.length === 0) this.#chunks.push([]);
    const at = Math.min(cursor.chunk, this.#chunks.length - 1);
    const chunk = this.#chunks[at] as T[];
    const index = at === cursor.chunk ? cursor.index : chunk.length;
    this.#work += chunk.length - index;
    chunk.splice(index, 0, item);
    if (chunk.length > CHUNK_MAX) this.#split(at);
  }

  /** Removes an item; false if it was not there. */
  delete(item: T): boolean {
    const cursor = this.lowerBound(item);
    if (this.at(cursor) !== item) return false;
    this.removeAt(cursor);
    return true;
  }

  /** Returns a cursor at the first item that does not sort before `probe`. */
  lowerBound(probe: T): Cursor {
    let low = 0;
    let high = this.#chunks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const chunk = this.#chunks[middle] as T[];
      if (this.#isBefore(chunk[chunk.length - 1] as T, probe)) low = middle + 1;
      else high = middle;
    }
    return { chunk: low, index: this.#lowerBoundIn(this.#chunks[low], probe) };
  }

  /** Returns the item at the cursor, or undefined past the end. */
  at(cursor: Cursor): T | undefined {
    return this.#chunks[cursor.chunk]?.[cursor.index];
  }

  /** Returns the item at a zero-based index, in time linear in the number of chunks. */
  nth(position: number): T | undefined {
    let left = position;
    for (const chunk of this.#chunks) {
      if (left < chunk.length) return chunk[left];
      left -= chunk.length;
    }
    return undefined;
  }

  /** All items, in order, as a copy. */
  all(): T[] {
    return this.#chunks.flat();
  }

  /** Returns the distinct successor and predecessor of an item, wrapping around. The item need not be listed. */
  around(item: T): T[] {
    const chunks = this.#chunks;
    const { chunk, index } = this.lowerBound(item);
    const items = chunks[chunk] ?? [];
    const nextAt = items[index] === item ? index + 1 : index;
    const next = items[nextAt] ?? (chunks[chunk + 1] ?? chunks[0])?.[0];
    const previous = items[index - 1] ?? chunks.at(chunk - 1)?.at(-1);
    if (next === undefined || previous === undefined || next === item) return [];
    return next === previous ? [next] : [next, previous];
  }

  /** Removes the item at the cursor and moves the cursor to the next item. */
  removeAt(cursor: Cursor): void {
    const chunk = this.#chunks[cursor.chunk];
    if (chunk === undefined || cursor.index >= chunk.length) return;
    this.#work += chunk.length - cursor.index;
    chunk.splice(cursor.index, 1);
    this.#length -= 1;
    if (chunk.length === 0) this.#chunks.splice(cursor.chunk, 1);
    else if (cursor.index < chunk.length) return;
    else cursor.chunk += 1;
    cursor.index = 0;
  }

  /** Removes and returns the last item. */
  pop(): T | undefined {
    const chunk = this.#chunks.at(-1);
    if (chunk === undefined) return undefined;
    const item = chunk.pop();
    this.#length -= 1;
    if (chunk.length === 0) this.#chunks.pop();
    return item;
  }

  /** Removes everything and returns it, in order. */
  drain(): T[] {
    const items = this.all();
    this.#chunks.length = 0;
    this.#length = 0;
    return items;
  }

  #isBefore(a: T, b: T): boolean {
    this.#work += 1;
    return this.#compare(a, b) < 0;
  }

  #lowerBoundIn(chunk: readonly T[] | undefined, probe: T): number {
    if (chunk === undefined) return 0;
    let low = 0;
    let high = chunk.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#isBefore(chunk[middle] as T, probe)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #split(at: number): void {
    const chunk = this.#chunks[at] as T[];
    const upper = chunk.splice(chunk.length >>> 1);
    this.#work += upper.length + this.#chunks.length - at;
    this.#chunks.splice(at + 1, 0, upper);
  }
}
