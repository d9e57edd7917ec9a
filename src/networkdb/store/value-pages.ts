import type { ByteRange } from '../../codec/index.ts';
import { MAX_TEXT_BYTES, textAt } from '../../codec/index.ts';

/*
 * Packs short values that arrive together into pages. A string is a heap object, which the garbage
 * collector copies twice before it reaches the old generation. Pages are off-heap and never copied.
 * Values are a third of the objects that a bulk sync retains, so large syncs cause fewer GC pauses.
 *
 * Any one value keeps its whole page alive, so pages are small and only bulk syncs use them. Updates
 * arrive by gossip and are stored as strings, so they cannot create more mostly empty pages.
 *
 * Invariant: bytes in a page are never modified, and callers only get copies.
 */

const PAGE_BYTES = 4_096;
/**
 * A value's location is its offset times this unit, plus its length. That is one small integer, which needs no
 * allocation. The unit exceeds the length of every value in a page.
 */
const LOCATION_UNIT = 512;

let page = new Uint8Array(0);
let used = 0;

/** Whether a value of this length belongs in a page. Empty and long values are stored separately. */
export function fitsPage(length: number): boolean {
  return length > 0 && length <= MAX_TEXT_BYTES;
}

/** Returns the page that {@link putInPage} last wrote to. */
export function lastPage(): Uint8Array {
  return page;
}

/** Stores a value that passes {@link fitsPage}. @returns its location, for {@link pageText} */
export function putInPage({ bytes, start, end }: ByteRange): number {
  const length = end - start;
  if (used + length > page.length) {
    page = new Uint8Array(PAGE_BYTES);
    used = 0;
  }
  const at = used;
  page.set(bytes.subarray(start, end), at);
  used += length;
  return at * LOCATION_UNIT + length;
}

/** Reads a value from a page as a string with one character per byte. */
export function pageText(of: Uint8Array, location: number): string {
  const at = Math.floor(location / LOCATION_UNIT);
  return textAt(of, at, at + lengthAt(location));
}

/** The length of the value at a location in a page. */
export function lengthAt(location: number): number {
  return location % LOCATION_UNIT;
}
