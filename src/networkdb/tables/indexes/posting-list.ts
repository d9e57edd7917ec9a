import { countLeading } from '../../store/entry-pages.ts';
import type { Keyed } from '../../store/hash-index.ts';
import { compareText } from '../../store/text-order.ts';

/*
 * One term's entries, in key order. A long list is cut into pages, so that a change moves the items of one page only.
 * The array that readers get is made by joining the pages, which copies memory and visits no entry.
 */

/** A page is split when it has more items than this. */
const MAX_PAGE = 512;
/** A page with fewer items is merged with a neighbour, which bounds the number of pages. */
const MIN_PAGE = MAX_PAGE / 4;

/** The items that have one term. Their keys differ. */
export class PostingList<Item extends Keyed> {
  readonly term: string;
  /** An empty list has one empty page. Otherwise no page is empty. */
  readonly #pages: Item[][];
  #frozen: readonly Item[] | null = null;

  constructor(term: string, first: Item) {
    this.term = term;
    this.#pages = [[first]];
  }

  get isEmpty(): boolean {
    return this.#pages[0]?.length === 0;
  }

  /** All items, as a frozen array. It is the same one until the next change. */
  get items(): readonly Item[] {
    return (this.#frozen ??= Object.freeze(([] as Item[]).concat(...this.#pages)));
  }

  /** Adds an item whose key comes after all others. */
  append(item: Item): void {
    const at = this.#pages.length - 1;
    if ((this.#pages[at] as Item[]).push(item) > MAX_PAGE) this.#repack(at, 1);
    this.#frozen = null;
  }

  /** Adds an item whose key the list lacks. */
  insert(item: Item): void {
    const at = this.#pageOf(item.key);
    const page = this.#pages[at] as Item[];
    page.splice(positionIn(page, item.key), 0, item);
    if (page.length > MAX_PAGE) this.#repack(at, 1);
    this.#frozen = null;
  }

  /** Removes an item that the list has. */
  delete(item: Item): void {
    const pages = this.#pages;
    const at = this.#pageOf(item.key);
    const page = pages[at] as Item[];
    page.splice(page.indexOf(item), 1);
    if (page.length < MIN_PAGE && pages.length > 1) this.#repack(Math.max(0, at - 1), 2);
    this.#frozen = null;
  }

  /** The number of the page in which a key belongs. */
  #pageOf(key: string): number {
    return countLeading(this.#pages, (page) => endsBefore(page, key), this.#pages.length - 1);
  }

  /** Replaces `count` pages with one, or with two halves if that would be too long. */
  #repack(at: number, count: 1 | 2): void {
    const all = ([] as Item[]).concat(...this.#pages.slice(at, at + count));
    const half = all.length >> 1;
    const pages = all.length > MAX_PAGE ? [all.slice(0, half), all.slice(half)] : [all];
    this.#pages.splice(at, count, ...pages);
  }
}

function endsBefore(page: readonly Keyed[], key: string): boolean {
  return compareText((page[page.length - 1] as Keyed).key, key) < 0;
}

function positionIn(page: readonly Keyed[], key: string): number {
  return countLeading(page, (item) => compareText(item.key, key) < 0);
}
