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
 */

interface Space {
  /** Time of the newest evicted tombstone. */
  forgotten: number;
  /** Up to this time we had every entry that our peers had. */
  agreed: number;
  /** The next value of `agreed`. */
  next: number;
}

/** Summarizes the evicted tombstones of each network-owned space. */
export class ForgottenDeletes {
  readonly #spaces = new Map<string, Space>();

  /** The time up to which any entry that we lack was deleted, or 0 if there is no record. */
  recordOf(space: string): number {
    const { forgotten, agreed } = this.#spaces.get(space) ?? { forgotten: 0, agreed: 0 };
    return Math.min(forgotten, agreed);
  }

  /** All records, by space. */
  *records(): Generator<readonly [space: string, record: number], void> {
    for (const space of this.#spaces.keys()) {
      const record = this.recordOf(space);
      if (record > 0) yield [space, record];
    }
  }

  /** The time of the newest evicted tombstone, or 0. A new write must be later. */
  cutoffOf(space: string): number {
    return this.#spaces.get(space)?.forgotten ?? 0;
  }

  /** Whether tombstones up to this time have been evicted. */
  isForgotten(space: string, time: number): boolean {
    return time <= this.cutoffOf(space);
  }

  /** Restores a record from the file. */
  restore(space: string, record: number): void {
    this.forget(space, record);
    const known = this.#spaces.get(space) as Space;
    known.agreed = Math.max(known.agreed, record);
  }

  /** Records the eviction of a tombstone. */
  forget(space: string, time: number): void {
    const known = this.#spaces.get(space);
    if (known === undefined) this.#spaces.set(space, { forgotten: time, agreed: 0, next: 0 });
    else known.forgotten = Math.max(known.forgotten, time);
  }

  /** Voids the record after we reject an entry or leave the network. Absence then proves nothing. */
  drop(space: string): void {
    this.#spaces.delete(space);
  }

  /** Advances `agreed` after a full retention period of syncs. @param time - no later write is stamped below this */
  settle(space: string, time: number): void {
    const known = this.#spaces.get(space);
    if (known === undefined) return;
    known.agreed = Math.max(known.agreed, known.next);
    known.next = time;
  }
}
