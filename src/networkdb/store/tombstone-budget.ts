import type { Tombstone } from './entry.ts';
import { Heap } from './heap.ts';
import { TableMap } from './map-keys.ts';
import { entryBytes } from './table-bytes.ts';

/*
 * Decides which tombstone or expired stub is evicted when tombstones and stubs together take too many bytes. It picks
 * the one that has the most bytes of later ones in its table, which is the earliest of a table with many.
 *
 * Its own bytes do not count. So a tombstone that stays always ranks before all that it pushes out or back, and repairs
 * that offer the same ones again and again come to an end. Otherwise those of unequal sizes would take turns.
 *
 * That order is the same on every member. An order by expiry is not, because each member counts down by its own clock.
 * Members would then keep different ones, and repair the difference until all had expired.
 */

/** A tombstone that is stored, or that a peer offers. */
export type Ranked = Pick<
  Tombstone,
  'keyspace' | 'table' | 'key' | 'time' | 'expiresAt' | 'valueBytes'
>;

/** Whether a tombstone must stay for now, even above the budget. */
export type IsNeeded = (tombstone: Ranked & { readonly isDeleted?: boolean }) => boolean;

/** The tombstones of one table. A share exists only while it has at least one. */
interface Share {
  index: number;
  bytes: number;
  readonly queue: Heap<Tombstone, 'budgetIndex'>;
}

/** The bytes of a store's tombstones, and their limit. */
export class TombstoneBudget {
  readonly #maxBytes: number;
  readonly #isNeeded: IsNeeded;
  readonly #byTable = new TableMap<Share>();
  readonly #byBytes = new Heap<Share>((it) => -laterBytes(it), 'index', hasEarlier);
  #bytes = 0;

  constructor(maxBytes: number, isNeeded: IsNeeded) {
    this.#maxBytes = maxBytes;
    this.#isNeeded = isNeeded;
  }

  /** The tombstone to evict. Undefined if the tombstones fit the budget, or if the next in line must stay for now. */
  get surplus(): Tombstone | undefined {
    const first = this.#bytes > this.#maxBytes ? this.#byBytes.first?.queue.first : undefined;
    return first !== undefined && this.#isNeeded(first) ? undefined : first;
  }

  add(tombstone: Tombstone): void {
    const known = this.#byTable.get(tombstone);
    const share = known ?? {
      index: -1,
      bytes: 0,
      queue: new Heap<Tombstone, 'budgetIndex'>((it) => it.time, 'budgetIndex', isEarlier),
    };
    share.queue.add(tombstone);
    this.#count(share, bytesOf(tombstone));
    if (known !== undefined) return this.#byBytes.update(share);
    this.#byTable.set(tombstone, share);
    this.#byBytes.add(share);
  }

  /** Removes a tombstone that was added. */
  delete(tombstone: Tombstone): void {
    const share = this.#byTable.get(tombstone) as Share;
    share.queue.delete(tombstone);
    this.#count(share, -bytesOf(tombstone));
    if (share.queue.size > 0) return this.#byBytes.update(share);
    this.#byTable.delete(tombstone);
    this.#byBytes.delete(share);
  }

  /** Whether a stored tombstone cannot stay, even if up to `count` others are evicted before it. */
  wouldEvict(tombstone: Tombstone, count: number): boolean {
    const before: Tombstone[] = [];
    let next = this.surplus;
    while (next !== undefined && next !== tombstone && before.length < count) {
      this.delete(next);
      before.push(next);
      next = this.surplus;
    }
    for (const each of before) this.add(each);
    return next !== undefined && !this.#isNeeded(tombstone);
  }

  /** Whether a new tombstone fits, or another would be evicted before it. */
  hasRoomFor(offered: Ranked): boolean {
    const bytes = bytesOf(offered);
    const heaviest = this.#byBytes.first;
    if (heaviest === undefined || this.#bytes + bytes <= this.#maxBytes) return true;
    if (this.#isNeeded(offered)) return true;
    const own = this.#byTable.get(offered);
    if (own !== undefined && isEarlier(firstOf(own), offered)) return true;
    const lead = (own?.bytes ?? 0) - laterBytes(heaviest);
    return lead < 0 || (lead === 0 && isEarlier(firstOf(heaviest), offered));
  }

  #count(share: Share, bytes: number): void {
    this.#bytes += bytes;
    share.bytes += bytes;
  }
}

/** Orders writes by their Lamport time, and those with the same time by key, table and keyspace. */
export function isEarlier(a: Ranked, b: Ranked): boolean {
  if (a.time !== b.time) return a.time < b.time;
  if (a.key !== b.key) return a.key < b.key;
  return a.table === b.table ? a.keyspace < b.keyspace : a.table < b.table;
}

function hasEarlier(a: Share, b: Share): boolean {
  return isEarlier(firstOf(a), firstOf(b));
}

/** The bytes of all but the earliest tombstone of a table. */
function laterBytes(share: Share): number {
  return share.bytes - bytesOf(firstOf(share));
}

function firstOf({ queue }: Share): Tombstone {
  return queue.first as Tombstone;
}

function bytesOf({ key, valueBytes }: Ranked): number {
  return entryBytes(key, valueBytes);
}
