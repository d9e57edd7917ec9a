import { countLeading } from './entry-pages.ts';
import type { Tombstone } from './entry.ts';

/*
 * Indexes tombstones by expiry, so that the reaper visits only expired ones and a full store can evict
 * the next one to expire.
 *
 * Tombstones with the same expiry share an unordered list. Each tombstone stores its index, and a removal moves the
 * list's last tombstone into the gap. A `Set` is not used, because a large one would pause for many milliseconds each
 * time it grows.
 */

/** The expiring tombstones of one table. */
export class ExpiringTombstones {
  /**
   * One list for each expiry time, earliest first. There are few lists, because the times are whole seconds, and
   * distant times are rounded further.
   */
  readonly #buckets: { readonly expiresAt: number; readonly list: Tombstone[] }[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The next tombstone to expire. */
  get first(): Tombstone | undefined {
    return this.#buckets[0]?.list.at(-1);
  }

  add(tombstone: Tombstone): void {
    const { expiresAt } = tombstone;
    const at = countLeading(this.#buckets, (bucket) => bucket.expiresAt < expiresAt);
    let bucket = this.#buckets[at];
    if (bucket?.expiresAt !== expiresAt) {
      bucket = { expiresAt, list: [] };
      this.#buckets.splice(at, 0, bucket);
    }
    tombstone.index = bucket.list.push(tombstone) - 1;
    this.#size += 1;
  }

  delete(tombstone: Tombstone): void {
    const { expiresAt, index } = tombstone;
    const at = countLeading(this.#buckets, (bucket) => bucket.expiresAt < expiresAt);
    const list = this.#buckets[at]?.list;
    if (list?.[index] !== tombstone) return;
    const last = list.pop() as Tombstone;
    if (last !== tombstone) list[index] = last;
    last.index = index;
    this.#size -= 1;
    if (list.length === 0) this.#buckets.splice(at, 1);
  }

  /**
   * Yields the tombstones that expire later than `after` and no later than `upTo`. Tombstones may be added and removed
   * during the iteration.
   */
  *between(after: number, upTo: number): Generator<Tombstone, void> {
    const covered = this.#buckets.filter(({ expiresAt }) => expiresAt > after && expiresAt <= upTo);
    for (const { list } of covered) {
      // Go backwards, so that a removal cannot move an unvisited tombstone to a position that we have passed.
      for (let at = list.length - 1; at >= 0; at = Math.min(at, list.length) - 1) {
        yield list[at] as Tombstone;
      }
    }
  }
}
