import type { ReaperClock } from '../store/clocks.ts';
import { startOfClocks } from '../store/clocks.ts';
import type { StoredEntry } from '../store/entry.ts';
import type { VersionVectors } from '../store/version-vectors.ts';
import { isLasting, networkOf } from '../store/keyspaces.ts';
import type { EntryStore } from '../store/store.ts';
import { REMOVAL_BYTES } from '../store/store.ts';
import type { IsNeeded } from '../store/tombstone-budget.ts';
import { TombstoneBudget } from '../store/tombstone-budget.ts';
import type { NodeServices } from './node-services.ts';
import type { Attachments } from './peers/attachments.ts';

/*
 * Keeps tombstones and expired stubs within `limits.maxTombstones`, and within a budget of `limits.maxBytes` that is
 * apart from that of the live entries.
 *
 * A small budget can be used up faster than a delete spreads. A member that had evicted the tombstone would then take
 * the entry back from one that still has it. So the budget spares the latest deletes, unless this node is alone.
 */

type Context = Pick<NodeServices, 'clock' | 'limits' | 'options'> & {
  readonly attachments: Attachments;
  readonly countdown: ReaperClock;
  readonly versionVectors: VersionVectors;
  readonly store: EntryStore;
};

/** A delete has reached every healthy member after this time. */
const SPREAD_MS = 10_000;

/** The most that one write evicts. The reaper takes the rest. */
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

  /** Call this after a tombstone was stored. */
  makeRoom(): void {
    const { limits, options, store } = this.#state;
    const { maxTombstones } = options.limits;
    if (store.tombstoneCount > maxTombstones) limits.reached('maxTombstones');
    const surplus = store.tombstones.surplus(maxTombstones);
    if (surplus !== undefined) this.#evict(surplus);
    for (let count = 0; count < MAX_AT_ONCE; count += 1) if (!this.#evictForBytes()) return;
  }

  /** Evicts the tombstones that were kept above the budget while they spread, one tombstone per step. */
  *trim(): Generator<number, void> {
    while (this.#evictForBytes()) yield REMOVAL_BYTES;
  }

  #evictForBytes(): boolean {
    const { clock, limits, store } = this.#state;
    const next = store.tombstones.budget?.surplus;
    if (next === undefined) return false;
    // Once all values of a key have expired, none can return, so its expired stub is no loss.
    if (next.isDeleted || next.outlasts > (clock.wallTime?.() ?? clock.now()))
      limits.tombstoneBytesReached();
    this.#evict(next);
    return true;
  }

  #evict(tombstone: StoredEntry): void {
    const { versionVectors, store } = this.#state;
    store.remove(tombstone);
    // An expired stub with `outlasts` has ended an older write before that one's deadline, as a delete does.
    const hasEndedOthers = tombstone.isDeleted || tombstone.outlasts > 0;
    if (!hasEndedOthers) return;
    if (isLasting(tombstone.keyspace)) versionVectors.forget(tombstone, tombstone.time);
    this.#onEvicted(tombstone);
  }

  #isSpreading({ keyspace, time, expiresAt, isDeleted }: Parameters<IsNeeded>[0]): boolean {
    const { attachments, clock, countdown, options } = this.#state;
    if (isDeleted === false || attachments.participantCount(networkOf(keyspace)) < 2) return false;
    // The Lamport time of a lasting tombstone is the date of the delete. The age of any other is the part of its
    // retention that has passed.
    const ageMs = isLasting(keyspace)
      ? startOfClocks(clock) - time
      : options.reapEntryMs - countdown.leftMs(expiresAt);
    return Math.abs(ageMs) < SPREAD_MS;
  }
}
