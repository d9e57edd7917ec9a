import type { TableEventReader } from '../../codec/index.ts';
import type { Clock, Timer } from '../../runtime/index.ts';
import { compareVersions } from '../store/entries/entry.ts';
import type { FrozenTable } from '../store/store.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * When a node restarts, its previous process's entries are dropped, but the last writes are still in
 * flight. Gossip repeats them for a second or two, and peers that missed the restart include them in
 * bulk syncs. So a snapshot of the dropped entries is kept briefly. A write in the snapshot is accepted
 * only from the new process, whose own writes may have arrived before the news of the restart.
 */

/** How long the snapshot is kept. */
const SNAPSHOT_MS = 10_000;

interface DroppedEntries {
  readonly tables: readonly FrozenTable[];
  readonly timer: Timer;
}

/** Recognizes late writes from a node's previous process. */
export class RestartFilter {
  readonly #clock: Clock;
  readonly #state: TableState;
  readonly #byOwner = new Map<string, DroppedEntries>();

  constructor(clock: Clock, state: TableState) {
    this.#clock = clock;
    this.#state = state;
  }

  /** Drops the entries of a restarted node's previous process. */
  dropEntries(owner: string): void {
    const { store } = this.#state;
    const tables = store.groupsOfOwner(owner).flatMap((group) => store.snapshot(group));
    this.#state.forgetEntries(owner);
    if (tables.length === 0) return;
    this.#byOwner.get(owner)?.timer.cancel();
    const timer = this.#clock.schedule(SNAPSHOT_MS, () => this.#byOwner.delete(owner));
    this.#byOwner.set(owner, { tables, timer });
  }

  /** Whether a write is one of those that were dropped. */
  isStale(event: TableEventReader): boolean {
    const { network, table, key, owner, isDeleted } = event;
    const former = this.#byOwner.get(owner)?.tables;
    const frozen = former?.find((each) => each.network === network && each.table === table);
    const dropped = frozen?.entries.get(key);
    if (dropped === undefined) return false;
    const version = { time: Number(event.time), owner, isDeleted, value: event.value };
    return compareVersions(version, dropped) === 0;
  }

  /** Discards all snapshots. */
  stop(): void {
    for (const { timer } of this.#byOwner.values()) timer.cancel();
    this.#byOwner.clear();
  }
}
