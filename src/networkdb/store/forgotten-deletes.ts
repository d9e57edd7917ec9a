import type { Space } from '../../codec/index.ts';
import { isLasting } from './spaces.ts';

/*
 * Deletes of network-owned entries must be remembered forever, because a member or file that was offline
 * for a year may still have the entry. Only the newest tombstones fit. The older ones are replaced by a
 * record, a Lamport time that means:
 *
 *   up to this time we had every entry that our peers had, and we have evicted tombstones
 *
 * So an older entry that only a peer has must have been deleted. We assume that we had every entry once
 * syncs have run for one tombstone retention (half an hour), the interval at which `settle` is called.
 * Rejecting an entry at a limit voids the record.
 *
 * A process may stop before that. Its file then keeps the cutoff, and says up to where the process was sure
 * to have every entry (`tables-file/saved-cutoffs.ts`). That part enters the record as it becomes one retention
 * old by the date, so time without a process counts like time in which it ran.
 */

/** What a file keeps of a space's evicted tombstones, besides the record. */
export interface Cutoff {
  /** Time of the newest evicted tombstone. */
  readonly forgotten: number;
  /** Up to this time its writer knew of no entry that it lacked. */
  readonly sure: number;
}

interface Cutoffs {
  /** Time of the newest evicted tombstone. */
  forgotten: number;
  /** Up to this time we had every entry that our peers had. */
  agreed: number;
  /** The next value of `agreed`. */
  next: number;
  /** From the file: see {@link Cutoff}. */
  sure: number;
}

/** Summarizes the evicted tombstones of each network-owned space. */
export class ForgottenDeletes {
  readonly #spaces = new Map<Space, Cutoffs>();
  /** Set by the tables file. `onVoid` is called by `drop`, and `onTick` at each reaper tick. */
  watcher: { onVoid(): void; onTick(): void } | null = null;

  /** The time up to which any entry that we lack was deleted, or 0 if there is no record. */
  recordOf(space: Space): number {
    const { forgotten, agreed } = this.#spaces.get(space) ?? { forgotten: 0, agreed: 0 };
    return Math.min(forgotten, agreed);
  }

  /** All cutoffs, by space. */
  cutoffs(): ReadonlyMap<Space, Cutoff> {
    return this.#spaces;
  }

  /** The time of the newest evicted tombstone, or 0. A new write must be later. */
  cutoffOf(space: Space): number {
    return this.#spaces.get(space)?.forgotten ?? 0;
  }

  /** Whether tombstones up to this time have been evicted. */
  isForgotten(space: Space, time: number): boolean {
    return time <= this.cutoffOf(space);
  }

  /** Restores a record from the file. */
  restore(space: Space, record: number): void {
    if (record === 0) return;
    this.forget(space, record);
    const known = this.#spaces.get(space) as Cutoffs;
    known.agreed = Math.max(known.agreed, record);
  }

  /** Restores a cutoff from the file. */
  restoreCutoff(space: Space, { forgotten, sure }: Cutoff): void {
    if (forgotten === 0) return;
    this.forget(space, forgotten);
    const known = this.#spaces.get(space) as Cutoffs;
    known.sure = Math.max(known.sure, sure);
  }

  /** Lets restored cutoffs count for entries up to a time. @param time - the date one retention ago */
  ripen(time: number): void {
    for (const known of this.#spaces.values())
      known.agreed = Math.max(known.agreed, Math.min(known.sure, time));
  }

  /** Records the eviction of a tombstone. */
  forget(space: Space, time: number): void {
    const known = this.#spaces.get(space);
    if (known === undefined)
      this.#spaces.set(space, { forgotten: time, agreed: 0, next: 0, sure: 0 });
    else known.forgotten = Math.max(known.forgotten, time);
  }

  /** Voids the record after we reject an entry or leave the network. Absence then proves nothing. */
  drop(space: Space): void {
    this.#spaces.delete(space);
    if (isLasting(space)) this.watcher?.onVoid();
  }

  /** Advances `agreed` after a full retention period of syncs. @param time - no later write is stamped below this */
  settle(space: Space, time: number): void {
    const known = this.#spaces.get(space);
    if (known === undefined) return;
    known.agreed = Math.max(known.agreed, known.next);
    known.next = time;
  }
}
