import { EntryList } from './entry-pages.ts';
import type { Retention, StoredEntry } from './entry.ts';

/*
 * Indexes tombstones by expiry, so that the reaper visits only expired ones and a full store can evict
 * the next one to expire.
 */

/** A store's tombstones. They leave the sums shortly before expiry, since members reap at different times. */
export class Tombstones {
  readonly #byExpiry = new Map<number, EntryList<Retention>>();
  /** Keys of `#byExpiry`, ascending. Bounded because times are whole seconds, at most a day ahead. */
  readonly #expiries: number[] = [];
  /** Tombstones that expire by this time are excluded from the sums. */
  #lateUntil = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The next tombstone to expire. */
  get first(): StoredEntry | undefined {
    const [expiry = 0] = this.#expiries;
    return this.#byExpiry.get(expiry)?.last?.entry;
  }

  add(tombstone: Retention): void {
    const { expiresAt } = tombstone;
    tombstone.isCounted = expiresAt > this.#lateUntil;
    let list = this.#byExpiry.get(expiresAt);
    if (list === undefined) {
      list = new EntryList();
      this.#byExpiry.set(expiresAt, list);
      this.#expiries.splice(this.#placeOf(expiresAt), 0, expiresAt);
    }
    list.add(tombstone);
    this.#size += 1;
  }

  delete(tombstone: Retention): void {
    const { expiresAt } = tombstone;
    const list = this.#byExpiry.get(expiresAt);
    if (list?.delete(tombstone) !== true) return;
    this.#size -= 1;
    if (list.size > 0) return;
    this.#byExpiry.delete(expiresAt);
    this.#expiries.splice(this.#placeOf(expiresAt), 1);
  }

  /** Advances the cutoff and yields the tombstones that it newly covers. */
  *nearExpiry(lateUntil: number): Generator<StoredEntry, void> {
    const covered = this.#expiries.filter((each) => each > this.#lateUntil && each <= lateUntil);
    this.#lateUntil = Math.max(this.#lateUntil, lateUntil);
    for (const expiry of covered) {
      for (const { entry } of this.#byExpiry.get(expiry) ?? []) yield entry;
    }
  }

  /** Returns the index or insertion point of an expiry time. */
  #placeOf(expiresAt: number): number {
    let low = 0;
    let high = this.#expiries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#expiries[middle] as number) < expiresAt) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
