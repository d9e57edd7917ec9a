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

/** The deadlines of an index's listed entries. */
export class IndexDeadlines {
  readonly #items = new Map<StoredEntry, Item>();
  readonly #queue = new DeadlineQueue<Item>();
  /** The latest deadline for which an entry was left out. */
  #leftOutUpTo = -Infinity;

  /** Whether the date is before the deadline of an entry that was left out, so that it may be visible again. */
  isSetBack(now: number): boolean {
    return now < this.#leftOutUpTo;
  }

  /** Counts the listed entries whose deadline has passed. */
  countOverdue(now: number): number {
    return this.#queue.countUpTo(now);
  }

  /** Returns a listed entry whose deadline has passed, if there is one. */
  firstOverdue(now: number): StoredEntry | undefined {
    const { first } = this.#queue;
    return first !== undefined && this.leavesOut(first, now) ? first.stored : undefined;
  }

  /** Whether an entry's deadline has passed. If so, the caller must leave it out. */
  leavesOut({ deadline = Infinity }: Pick<StoredEntry, 'deadline'>, now: number): boolean {
    if (deadline > now) return false;
    this.#leftOutUpTo = Math.max(this.#leftOutUpTo, deadline);
    return true;
  }

  add(stored: StoredEntry): void {
    const item = { stored, deadline: stored.deadline ?? Infinity, index: -1 };
    this.#items.set(stored, item);
    this.#queue.add(item);
  }

  /** Forgets an entry, if it is known. */
  delete(stored: StoredEntry): void {
    const item = this.#items.get(stored);
    if (item === undefined) return;
    this.#items.delete(stored);
    this.#queue.delete(item);
  }
}
