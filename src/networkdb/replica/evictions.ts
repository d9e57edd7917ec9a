import type { ReaperClock } from '../store/clocks.ts';
import { startOfClocks } from '../store/clocks.ts';
import type { StoredEntry } from '../store/entry.ts';
import { Tombstone } from '../store/entry.ts';
import type { VersionVectors } from '../store/version-vectors.ts';
import { isLasting, networkOf } from '../store/keyspaces.ts';
import type { EntryStore } from '../store/store.ts';
import { REMOVAL_BYTES } from '../store/store.ts';
import { dateOfTime } from '../store/table-clock.ts';
import type { IsNeeded } from '../store/tombstone-budget.ts';
import { TombstoneBudget } from '../store/tombstone-budget.ts';
import type { BatchRecords } from './batch-records.ts';
import type { NodeServices } from './node-services.ts';
import type { Attachments } from './peers/attachments.ts';

/*
 * Limits the tombstones and the expired stubs (what remains of expired entries; see `store/expired-stubs.ts`). Their
 * number stays within `limits.maxTombstones`. Their bytes stay within a budget as large as `limits.maxBytes`, which is
 * counted separately from the bytes of live entries.
 *
 * A small budget can be used up faster than a delete spreads. A member that had evicted the tombstone would then get
 * the deleted entry back from a member that still has it. So the tombstones of the latest deletes may exceed the
 * budget, unless this node is alone on the network.
 */

type Context = Pick<NodeServices, 'clock' | 'limits' | 'options'> & {
  readonly attachments: Attachments;
  readonly batches: BatchRecords;
  readonly countdown: ReaperClock;
  readonly versionVectors: VersionVectors;
  readonly store: EntryStore;
};

/** A delete has reached every healthy member after this time. */
const SPREAD_MS = 10_000;

/**
 * The most tombstones that one write evicts to meet the budget. The reaper, which sweeps periodically, evicts the rest.
 */
const MAX_AT_ONCE = 128;

/** Evicts the tombstones that exceed a limit. */
export class Evictions {
  readonly #state: Context;
  readonly #onEvicted: (tombstone: StoredEntry) => void;

  /** @param onEvicted - called for each evicted tombstone that was keeping an older write from returning */
  constructor(state: Context, onEvicted: (tombstone: StoredEntry) => void) {
    this.#state = state;
    this.#onEvicted = onEvicted;
    const maxBytes = state.options.limits.maxBytes ?? null;
    if (maxBytes !== null)
      state.store.tombstones.budget = new TombstoneBudget(maxBytes, (one) =>
        this.#isSpreading(one),
      );
  }

  /** Call this after a tombstone was stored. @param added - that tombstone, if it comes from a write */
  makeRoom(added?: StoredEntry): void {
    const { limits, options, store } = this.#state;
    const { maxTombstones } = options.limits;
    if (store.tombstoneCount > maxTombstones) limits.reached('maxTombstones');
    const surplus = store.tombstones.surplus(maxTombstones);
    if (surplus !== undefined) this.evict(surplus);
    // A tombstone that cannot stay must not push out others first. Repairs would fetch them all again, without end.
    if (
      added instanceof Tombstone &&
      store.tombstones.budget?.wouldEvict(added, MAX_AT_ONCE) === true
    )
      this.#evictForBytes(added);
    for (let count = 0; count < MAX_AT_ONCE; count += 1) if (!this.#evictForBytes()) return;
  }

  /** Evicts, one per step, the tombstones that were allowed to exceed the budget while their deletes were spreading. */
  *trim(): Generator<number, void> {
    while (this.#evictForBytes()) yield REMOVAL_BYTES;
  }

  #evictForBytes(next = this.#state.store.tombstones.budget?.surplus): boolean {
    const { clock, limits } = this.#state;
    if (next === undefined) return false;
    // Warn only if the eviction could let an entry return. Once the deadlines of all of a key's writes have passed,
    // none of them can return, so its expired stub is no loss.
    if (next.isDeleted || next.history.outlasts > (clock.wallTime?.() ?? clock.now()))
      limits.tombstoneBytesReached();
    this.evict(next);
    return true;
  }

  /** Removes a tombstone, unless the record of a batch could bring its entry back. */
  evict(tombstone: Tombstone): void {
    const { batches, versionVectors, store } = this.#state;
    // An expired stub with `outlasts` replaced an older write that had a later deadline. Like a tombstone, it keeps
    // that write from returning, so its eviction must be recorded too.
    const hasEndedOthers = tombstone.isDeleted || tombstone.history.outlasts > 0;
    if (hasEndedOthers && batches.writes(tombstone)) return batches.spare(tombstone);
    store.remove(tombstone);
    if (!hasEndedOthers) return;
    if (isLasting(tombstone.keyspace)) versionVectors.noteEvicted(tombstone, tombstone.time);
    this.#onEvicted(tombstone);
  }

  #isSpreading({ keyspace, time, expiresAt, isDeleted }: Parameters<IsNeeded>[0]): boolean {
    const { attachments, clock, countdown, options } = this.#state;
    if (isDeleted === false || attachments.holderCount(networkOf(keyspace)) < 2) return false;
    // In a lasting table, the Lamport time of a tombstone is the date of the delete, which gives its age. In other
    // tables, the age is how much of the tombstone's retention time has passed.
    const ageMs = isLasting(keyspace)
      ? startOfClocks(clock) - dateOfTime(time)
      : options.reapEntryMs - countdown.leftMs(expiresAt);
    return Math.abs(ageMs) < SPREAD_MS;
  }
}
