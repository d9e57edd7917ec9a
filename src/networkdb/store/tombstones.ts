import { countLeading } from './entry-pages.ts';
import type { Tombstone } from './entry.ts';

/*
 * Indexes tombstones by expiry, so that the reaper visits only expired ones and a full store can evict
 * the next one to expire.
 *
 * Tombstones with one expiry share an unordered list. Each stores its index, and removal moves the last
 * into the gap. A large `Set` would pause for many milliseconds each time it grows.
 */

/** A store's expiring tombstones. They leave the sums shortly before expiry, since members reap at different times. */
export class Tombstones {
  /** Earliest first. Few, because times are whole seconds, and far ones are rounded further. */
  readonly #buckets: { readonly expiresAt: number; readonly list: Tombstone[] }[] = [];
  /** Tombstones that expire by this time are excluded from the sums. */
  #lateUntil = 0;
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
    if (expiresAt <= this.#lateUntil) tombstone.leaveSums();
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

  /** Advances the cutoff and yields the tombstones that it newly covers. Others may come and go meanwhile. */
  *nearExpiry(lateUntil: number): Generator<Tombstone, void> {
    const covered = this.#buckets.filter(
      ({ expiresAt }) => expiresAt > this.#lateUntil && expiresAt <= lateUntil,
    );
    this.#lateUntil = Math.max(this.#lateUntil, lateUntil);
    for (const { list } of covered) {
      // Go backwards, so that a removal moves no tombstone to where we have been.
      for (let at = list.length - 1; at >= 0; at = Math.min(at, list.length) - 1) {
        yield list[at] as Tombstone;
      }
    }
  }
}

/** A store's permanent tombstones, in an order that all members share, so that they evict the same ones. */
export class LastingTombstones {
  /** A binary heap. Each tombstone stores its index. */
  readonly #heap: Tombstone[] = [];

  get size(): number {
    return this.#heap.length;
  }

  /** The oldest. */
  get first(): Tombstone | undefined {
    return this.#heap[0];
  }

  add(tombstone: Tombstone): void {
    this.#settle(tombstone, this.#heap.length);
  }

  delete(tombstone: Tombstone): void {
    if (this.#heap[tombstone.index] !== tombstone) return;
    const last = this.#heap.pop() as Tombstone;
    if (last !== tombstone) this.#settle(last, tombstone.index);
  }

  /** Puts a tombstone into a gap, after moving the gap up or down to where it belongs. */
  #settle(tombstone: Tombstone, gap: number): void {
    const heap = this.#heap;
    let at = gap;
    const moveGap = (to: number): void => {
      const moved = heap[to] as Tombstone;
      heap[at] = moved;
      moved.index = at;
      heap[to] = tombstone;
      at = to;
    };
    while (at > 0 && isOlder(tombstone, heap[(at - 1) >> 1])) moveGap((at - 1) >> 1);
    for (;;) {
      const child = isOlder(heap[2 * at + 2], heap[2 * at + 1]) ? 2 * at + 2 : 2 * at + 1;
      if (!isOlder(heap[child], tombstone)) break;
      moveGap(child);
    }
    heap[at] = tombstone;
    tombstone.index = at;
  }
}

function isOlder(a: Tombstone | undefined, b: Tombstone | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  if (a.time !== b.time) return a.time < b.time;
  return a.key === b.key ? a.table < b.table : a.key < b.key;
}
