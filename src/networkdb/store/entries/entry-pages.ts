import type { Sum } from './sums.ts';
import { addSum, noSum } from './sums.ts';

/*
 * One owner's entries in one space, paged by Lamport time, with a checksum per page. Members usually
 * differ in an owner's latest writes, which are adjacent here. A few sums locate them, and each sum scans
 * at most two pages.
 *
 * A page covers the range from the previous page's end (exclusive) to its own (inclusive). Pages are
 * unsorted inside, so adding or removing an entry costs only the search for its page.
 */

/** An entry's position among its owner's entries: by time, then by hash. */
export interface Place {
  readonly time: number;
  /** uint32. */
  readonly hash: number;
}

/** An item of {@link EntryPages}. */
export interface Paged extends Listed, Place, Readonly<Sum> {
  /** Whether it is included in the sums. */
  readonly isCounted: boolean;
  /** Marks it as excluded from the sums. @returns false if it is already excluded or must stay */
  leaveSums(): boolean;
}

/** Sorts after every entry. */
export const LAST_PLACE: Place = Object.freeze({
  time: Number.MAX_SAFE_INTEGER,
  hash: 0xffff_ffff,
});

/** Sorts before every entry. No write has this time. */
export const FIRST_PLACE: Place = Object.freeze({ time: -1, hash: 0 });

export function comparePlaces(a: Place, b: Place): number {
  return a.time - b.time || a.hash - b.hash;
}

/** The range from `after` (exclusive) to `upTo` (inclusive). */
export interface Span {
  readonly after: Place;
  readonly upTo: Place;
}

/** A page with more entries is split in two. */
const PAGE_ENTRIES = 256;

interface Page<T extends Paged> {
  readonly upTo: Place;
  readonly entries: EntryList<T>;
  /** Sum of the counted entries. */
  readonly sum: Sum;
  /** The size above which this page is split. */
  most: number;
}

/** Entries paged by Lamport time, with fast sums over ranges. */
export class EntryPages<T extends Paged> implements Iterable<T> {
  /** Sum of all counted entries. */
  readonly sum: Sum = noSum();
  /** Total of the counted entries' Lamport times, as an int32. It grows with every overwrite. */
  timeTotal = 0;
  readonly #pages: Page<T>[] = [pageOf([], LAST_PLACE)];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(entry: T): void {
    const at = this.#pageAt(entry);
    const page = this.#pages[at] as Page<T>;
    page.entries.add(entry);
    this.#size += 1;
    if (entry.isCounted) this.#count(page, entry, 1);
    if (page.entries.size > page.most) this.#cut(at);
  }

  /** @returns false if the entry is not present */
  delete(entry: T): boolean {
    const at = this.#pageAt(entry);
    const page = this.#pages[at] as Page<T>;
    if (!page.entries.delete(entry)) return false;
    this.#size -= 1;
    if (entry.isCounted) this.#count(page, entry, -1);
    if (page.entries.size < PAGE_ENTRIES / 8) this.#join(at);
    return true;
  }

  /** Excludes a stored tombstone from the sums. */
  uncount(entry: T): void {
    if (entry.leaveSums()) this.#count(this.#pages[this.#pageAt(entry)] as Page<T>, entry, -1);
  }

  /** Returns the number of entries in a span, and the sum of the counted ones. */
  within(span: Span): { readonly size: number; readonly sum: Sum } {
    const sum = noSum();
    let size = 0;
    for (const { page, isWhole } of this.#pagesOf(span)) {
      if (isWhole) {
        addSum(sum, page.sum);
        size += page.entries.size;
        continue;
      }
      for (const entry of page.entries) {
        if (!isWithin(span, entry)) continue;
        if (entry.isCounted) addSum(sum, entry);
        size += 1;
      }
    }
    return { size, sum };
  }

  /** Splits a span into ordered pieces, each with at most `most` entries or a single position. */
  *ends(
    span: Span,
    most: number,
  ): Generator<{ upTo: Place; size: number; sum: Readonly<Sum> }, void> {
    for (const { page, isWhole } of this.#pagesOf(span)) {
      if (isWhole && page.entries.size <= most) {
        yield { upTo: page.upTo, size: page.entries.size, sum: page.sum };
        continue;
      }
      const entries = page.entries.toArray().filter((entry) => isWithin(span, entry));
      entries.sort(comparePlaces);
      let [size, sum] = [0, noSum()];
      for (const [at, entry] of entries.entries()) {
        size += 1;
        if (entry.isCounted) addSum(sum, entry);
        const next = entries[at + 1];
        if (next !== undefined && comparePlaces(next, entry) === 0) continue;
        yield { upTo: entry, size, sum };
        [size, sum] = [0, noSum()];
      }
    }
  }

  /** Iterates over a span, unordered within each page. Entries may be added or removed meanwhile. */
  *entriesOf(span: Span): Generator<T, void> {
    let { after } = span;
    while (comparePlaces(after, span.upTo) < 0) {
      const page = this.#pages[this.#pageBehind(after)];
      if (page === undefined) return;
      const rest = { after, upTo: span.upTo };
      const { upTo } = page;
      for (const entry of page.entries.toArray()) {
        if (entry.place >= 0 && isWithin(rest, entry)) yield entry;
      }
      after = upTo;
    }
  }

  /** Iterates over all entries. Entries may be removed meanwhile. */
  [Symbol.iterator](): Generator<T, void> {
    return this.entriesOf({ after: FIRST_PLACE, upTo: LAST_PLACE });
  }

  /** Returns the entries in a new array. */
  toArray(): T[] {
    return this.#pages.flatMap(({ entries }) => entries.toArray());
  }

  /** Yields the pages that a span overlaps, and whether it covers each one fully. */
  *#pagesOf({
    after,
    upTo,
  }: Span): Generator<{ readonly page: Page<T>; readonly isWhole: boolean }, void> {
    let at = this.#pageBehind(after);
    let start = this.#pages[at - 1]?.upTo ?? FIRST_PLACE;
    for (let page = this.#pages[at]; page !== undefined; page = this.#pages[at]) {
      if (comparePlaces(start, upTo) >= 0) return;
      const isWhole = comparePlaces(after, start) <= 0 && comparePlaces(page.upTo, upTo) <= 0;
      yield { page, isWhole };
      start = page.upTo;
      at += 1;
    }
  }

  #count(page: Page<T>, entry: T, sign: 1 | -1): void {
    addSum(page.sum, entry, sign);
    addSum(this.sum, entry, sign);
    this.timeTotal = (this.timeTotal + sign * (entry.time | 0)) | 0;
  }

  /** Index of the first page that ends at or after `place`. */
  #pageAt(place: Place): number {
    let low = 0;
    let high = this.#pages.length - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (comparePlaces((this.#pages[middle] as Page<T>).upTo, place) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Index of the first page that ends after `place`. */
  #pageBehind(place: Place): number {
    const at = this.#pageAt(place);
    return comparePlaces((this.#pages[at] as Page<T>).upTo, place) === 0 ? at + 1 : at;
  }

  #cut(at: number): void {
    const page = this.#pages[at] as Page<T>;
    const entries = page.entries.toArray().sort(comparePlaces);
    const middle = entries[entries.length >>> 1] as T;
    // Entries with the same position stay in one page. Only forged entries collide in large numbers.
    const first = entries.findIndex((entry) => comparePlaces(entry, middle) === 0);
    const end = entries[first - 1];
    if (end === undefined) {
      page.most *= 2;
      return;
    }
    const { time, hash } = end;
    this.#pages.splice(
      at,
      1,
      pageOf(entries.slice(0, first), { time, hash }),
      pageOf(entries.slice(first), page.upTo),
    );
  }

  /** Merges a sparse page with a neighbour if both fit. */
  #join(at: number): void {
    const from = Math.min(at, this.#pages.length - 2);
    const [one, other] = [this.#pages[from], this.#pages[from + 1]];
    if (one === undefined || other === undefined) return;
    if (one.entries.size + other.entries.size > (7 / 8) * PAGE_ENTRIES) return;
    const entries = [...one.entries.toArray(), ...other.entries.toArray()];
    this.#pages.splice(from, 2, pageOf(entries, other.upTo));
  }
}

function pageOf<T extends Paged>(entries: readonly T[], upTo: Place): Page<T> {
  const page = { upTo, entries: new EntryList<T>(), sum: noSum(), most: PAGE_ENTRIES };
  for (const entry of entries) {
    page.entries.add(entry);
    if (entry.isCounted) addSum(page.sum, entry);
  }
  return page;
}

function isWithin({ after, upTo }: Span, entry: Place): boolean {
  return comparePlaces(after, entry) < 0 && comparePlaces(entry, upTo) <= 0;
}

/** An item of an {@link EntryList}. */
export interface Listed {
  /** The item's index, managed by the list. Negative when it is not in one. */
  place: number;
}

/**
 * An unordered list. Each item stores its index, and removal moves the last item into the gap. Adding and
 * removing take constant time, whereas a large `Set` pauses for many milliseconds each time it grows.
 * An item is in at most one list.
 */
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
