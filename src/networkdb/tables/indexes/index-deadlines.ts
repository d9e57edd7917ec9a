import { DeadlineQueue } from '../../store/deadlines.ts';
import type { StoredEntry } from '../../store/entry.ts';

/*
 * `Table.entries` leaves an entry out from its deadline on, although the node's timer expires it later, and in slices.
 * An index does the same by itself. If it expired the entries instead, one read would do the work of all tables.
 */

interface Item {
  readonly stored: StoredEntry;
  readonly deadline: number;
  index: number;
}

/** The deadlines of the entries that an index has looked at. */
export class IndexDeadlines {
  readonly #items = new Map<StoredEntry, Item>();
  readonly #queue = new DeadlineQueue<Item>();
  /** The entries whose deadline has passed, until the store expires them. */
  readonly #overdue = new Set<StoredEntry>();
  #now = -Infinity;

  /** Whether `advance()` would report an entry at this date. */
  hasNews(now: number): boolean {
    const first = this.#queue.first;
    return (first !== undefined && first.deadline <= now) || this.#isSetBack(now);
  }

  /**
   * Moves to a date, and forgets or sets aside the entries that it reports.
   *
   * @param onOverdue - gets each entry whose deadline has passed
   * @param onRevived - gets each overdue entry if the date was set back, because it may be visible again
   */
  advance(
    now: number,
    onOverdue: (stored: StoredEntry) => void,
    onRevived: (stored: StoredEntry) => void,
  ): void {
    if (this.#isSetBack(now)) {
      for (const stored of this.#overdue) onRevived(stored);
      this.#overdue.clear();
    }
    this.#now = now;
    for (let item = this.#queue.first; item && item.deadline <= now; item = this.#queue.first) {
      this.delete(item.stored);
      this.#overdue.add(item.stored);
      onOverdue(item.stored);
    }
  }

  /** Sets an entry aside if its deadline had passed at the last `advance()`. @returns whether it did */
  setAsideIfOverdue(stored: StoredEntry): boolean {
    const isOverdue = (stored.deadline ?? Infinity) <= this.#now;
    if (isOverdue) this.#overdue.add(stored);
    return isOverdue;
  }

  add(stored: StoredEntry): void {
    const item = { stored, deadline: stored.deadline ?? Infinity, index: -1 };
    this.#items.set(stored, item);
    this.#queue.add(item);
  }

  /** Forgets an entry, if it is known. */
  delete(stored: StoredEntry): void {
    const item = this.#items.get(stored);
    if (item === undefined) return void this.#overdue.delete(stored);
    this.#items.delete(stored);
    this.#queue.delete(item);
  }

  #isSetBack(now: number): boolean {
    return now < this.#now && this.#overdue.size > 0;
  }
}
