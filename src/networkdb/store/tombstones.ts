import type { Keyspace } from '../../codec/index.ts';
import type { Tombstone } from './entry.ts';
import { ExpiringTombstones } from './expiring-tombstones.ts';
import { Heap } from './heap.ts';
import { TableMap } from './map-keys.ts';
import { isLasting, NEVER } from './keyspaces.ts';
import type { Ranked, TombstoneBudget } from './tombstone-budget.ts';
import { isEarlier } from './tombstone-budget.ts';

/*
 * Indexes tombstones by table, and decides which one a full store evicts: the oldest of the table that has
 * the most. So a table with many deletes cannot push out the few of another.
 *
 * Tombstones of lasting entries never expire, and have a cap of their own. Their order is the same on every
 * member, so members that have received the same deletes keep the same ones, in whatever order they came.
 */

/** Cap on the tombstones of lasting entries. When one is evicted, `version-vectors.ts` keeps its entry deleted. */
const MAX_LASTING_TOMBSTONES = 100_000;

type Queue = Pick<ExpiringTombstones, 'size' | 'first' | 'add' | 'delete'>;

/** The tombstones of one table. A share exists only while it has at least one. */
interface Share<Kind extends Queue = Queue> {
  index: number;
  readonly queue: Kind;
}

/** Either the expiring or the permanent tombstones, by table. */
class Shares<Kind extends Queue> {
  size = 0;
  readonly byTable: TableMap<Share<Kind>> = new TableMap();
  readonly bySize = new Heap<Share<Kind>>((it) => -it.queue.size, 'index', givesWayBefore);
  readonly #newQueue: () => Kind;

  constructor(newQueue: () => Kind) {
    this.#newQueue = newQueue;
  }

  add(tombstone: Tombstone): void {
    const known = this.byTable.get(tombstone);
    const share = known ?? { index: -1, queue: this.#newQueue() };
    share.queue.add(tombstone);
    this.size += 1;
    if (known !== undefined) return this.bySize.update(share);
    this.byTable.set(tombstone, share);
    this.bySize.add(share);
  }

  delete(tombstone: Tombstone): void {
    const share = this.byTable.get(tombstone) as Share<Kind>;
    share.queue.delete(tombstone);
    this.size -= 1;
    if (share.queue.size > 0) return this.bySize.update(share);
    this.byTable.delete(tombstone);
    this.bySize.delete(share);
  }
}

/** A store's tombstones, including the stubs of expired entries. */
export class Tombstones {
  /** The limit on the tombstones' bytes, or null if there is none. Set it before the first tombstone is added. */
  budget: TombstoneBudget | null = null;
  readonly #expiring = new Shares(() => new ExpiringTombstones());
  readonly #lasting = new Shares(() => new Heap<Tombstone>((it) => it.time, 'index', isEarlier));
  /** Tombstones that expire by this time are excluded from the checksums, since members reap at different times. */
  #lateUntil = 0;
  readonly #exempt = new Set<Tombstone>();

  get size(): number {
    return this.#expiring.size + this.#lasting.size;
  }

  add(tombstone: Tombstone): void {
    if (tombstone.expiresAt <= this.#lateUntil && !isPermanent(tombstone))
      tombstone.leaveChecksums();
    (isPermanent(tombstone) ? this.#lasting : this.#expiring).add(tombstone);
    this.budget?.add(tombstone);
  }

  /** Removes a tombstone that was added. */
  delete(tombstone: Tombstone): void {
    if (this.#exempt.size > 0 && this.#exempt.delete(tombstone)) return;
    (isPermanent(tombstone) ? this.#lasting : this.#expiring).delete(tombstone);
    this.budget?.delete(tombstone);
  }

  /** Takes a stored tombstone out of the limits and the reaper's reach. The caller must see to its removal. */
  exempt(tombstone: Tombstone): void {
    this.delete(tombstone);
    this.#exempt.add(tombstone);
  }

  /** The tombstone to evict, if there are too many. */
  surplus(maxTombstones: number): Tombstone | undefined {
    return this.#givingWay(maxTombstones, 0, true)?.queue.first;
  }

  /**
   * Whether a new delete's tombstone would stay, rather than be evicted at once. If not, it must be refused, or peers
   * would pass it around forever.
   */
  hasRoomFor(offered: Ranked, maxTombstones: number): boolean {
    if (this.budget?.hasRoomFor(offered) === false) return false;
    const lasts = isLasting(offered.keyspace);
    const largest = this.#givingWay(maxTombstones, 1, lasts)?.queue;
    if (largest === undefined) return true;
    const own = (lasts ? this.#lasting : this.#expiring).byTable.get(offered)?.queue;
    const lead = (own?.size ?? 0) + 1 - largest.size;
    if (lead < 0 || isOlder(own?.first, offered)) return true;
    return lead === 0 && isOlder(largest.first, offered);
  }

  /** Yields the tombstones that expire by a reaper time. The caller must remove each. */
  *expiringBy(time: number): Generator<Tombstone, void> {
    for (const { queue } of [...this.#expiring.bySize.items])
      while (queue.first !== undefined && queue.first.expiresAt <= time) yield queue.first;
  }

  /** Advances the time up to which tombstones leave the checksums, and yields those that it newly covers. */
  *nearExpiry(lateUntil: number): Generator<Tombstone, void> {
    const before = this.#lateUntil;
    this.#lateUntil = Math.max(before, lateUntil);
    for (const { queue } of [...this.#expiring.bySize.items])
      yield* queue.between(before, lateUntil);
  }

  /**
   * Returns the table that must lose a tombstone once `added` more are stored, or undefined if they fit. `mayLast` says
   * whether the cap on lasting tombstones applies too.
   */
  #givingWay(maxTombstones: number, added: number, mayLast: boolean): Share | undefined {
    const isOverCap = mayLast && this.#lasting.size + added > MAX_LASTING_TOMBSTONES;
    if (!isOverCap && this.size + added <= maxTombstones) return undefined;
    const [expiring, lasting] = [this.#expiring.bySize.first, this.#lasting.bySize.first];
    return isOverCap || !expiring || (lasting && givesWayBefore(lasting, expiring))
      ? lasting
      : expiring;
  }
}

function isPermanent({ isDeleted, keyspace }: { isDeleted: boolean; keyspace: Keyspace }): boolean {
  return isDeleted && isLasting(keyspace);
}

function givesWayBefore(a: Share, b: Share): boolean {
  return a.queue.size === b.queue.size
    ? isOlder(a.queue.first, b.queue.first as Tombstone)
    : a.queue.size > b.queue.size;
}

/** Expiring tombstones are ordered by their expiry alone, and come before all permanent ones. */
function isOlder(a: Ranked | undefined, b: Ranked): boolean {
  if (a === undefined) return false;
  if (a.expiresAt !== NEVER || b.expiresAt !== NEVER) return a.expiresAt < b.expiresAt;
  return isEarlier(a, b);
}
