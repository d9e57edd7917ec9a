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
  length = 0;
  /** Comparisons and pointer moves so far. Tests check this instead of elapsed time. */
  work = 0;
  readonly #compare: (a: T, b: T) => number;
  readonly #chunks: T[][] = [];

  /** @param compare - negative when `a` comes first; zero only for the same item */
  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare;
  }

  /** Adds an item that is not in the list. @param cursor - its position, if the caller has looked it up */
  insert(item: T, cursor: Cursor = this.lowerBound(item)): void {
    this.length += 1;
    if (this.#chunks.length === 0) this.#chunks.push([]);
    const at = Math.min(cursor.chunk, this.#chunks.length - 1);
    const chunk = this.#chunks[at] as T[];
    const index = at === cursor.chunk ? cursor.index : chunk.length;
    this.work += chunk.length - index;
    chunk.splice(index, 0, item);
    if (chunk.length <= CHUNK_MAX) return;
    this.work += CHUNK_MAX / 2 + this.#chunks.length - at;
    this.#chunks.splice(at + 1, 0, chunk.splice(CHUNK_MAX / 2));
  }

  /** Returns a cursor at the first item that does not sort before `probe`. */
  lowerBound(probe: T): Cursor {
    const chunk = this.#search(this.#chunks, (items) => items[items.length - 1] as T, probe);
    return { chunk, index: this.#search(this.#chunks[chunk] ?? [], (item) => item, probe) };
  }

  /** Returns the item at the cursor, or undefined past the end. */
  itemAt(cursor: Cursor): T | undefined {
    return this.#chunks[cursor.chunk]?.[cursor.index];
  }

  /** Returns the item at a zero-based index, in time linear in the number of chunks. */
  at(position: number): T | undefined {
    let left = position;
    for (const chunk of this.#chunks) {
      if (left < chunk.length) return chunk[left];
      left -= chunk.length;
    }
    return undefined;
  }

  get last(): T | undefined {
    return this.#chunks.at(-1)?.at(-1);
  }

  filter(isWanted: (item: T) => boolean): T[] {
    return this.#chunks.flat().filter(isWanted);
  }

  /** Returns the item that follows one, wrapping around, or undefined if there is no other. The item need not be listed. */
  after(item: T): T | undefined {
    const chunks = this.#chunks;
    const { chunk, index } = this.lowerBound(item);
    const items = chunks[chunk] ?? [];
    const nextAt = items[index] === item ? index + 1 : index;
    const next = items[nextAt] ?? (chunks[chunk + 1] ?? chunks[0])?.[0];
    return next === item ? undefined : next;
  }

  /** Removes the item at the cursor and moves the cursor to the next item. */
  removeAt(cursor: Cursor): void {
    const chunk = this.#chunks[cursor.chunk];
    if (chunk === undefined || cursor.index >= chunk.length) return;
    this.work += chunk.length - cursor.index;
    chunk.splice(cursor.index, 1);
    this.length -= 1;
    if (chunk.length === 0) this.#chunks.splice(cursor.chunk, 1);
    else if (cursor.index < chunk.length) return;
    else cursor.chunk += 1;
    cursor.index = 0;
  }

  #search<Part>(parts: readonly Part[], lastOf: (part: Part) => T, probe: T): number {
    let low = 0;
    let high = parts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      this.work += 1;
      if (this.#compare(lastOf(parts[middle] as Part), probe) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
