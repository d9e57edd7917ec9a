import type { PerNetwork } from '../../network-states.ts';
import type { Uses } from '../../replica/context.ts';
import { startOfClocks } from '../../store/clocks.ts';
import type { EntryLocation, StoredEntry } from '../../store/entry.ts';
import { networkOf } from '../../store/keyspaces.ts';
import { tupleKey } from '../../store/map-keys.ts';
import { REMOVAL_BYTES } from '../../store/store.ts';
import { dateOfTime, isInMicroseconds } from '../../store/table-clock.ts';
import { knowsCluster } from './time-unit.ts';

/*
 * A node that writes before it knows its cluster must assume members of 2.0, and count milliseconds (`time-unit.ts`).
 * Such an early write would lose to every write in microseconds, however old. So once the node counts microseconds, it
 * makes its early writes again, with their own dates in that unit.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'life'
  | 'localName'
  | 'networks'
  | 'nodes'
  | 'slices'
  | 'store'
  | 'tableClock'
>;

/** Stores and publishes an entry or tombstone of this node again, with a later time. */
export type Restamp = (entry: StoredEntry, held: StoredEntry, time: number) => void;

interface EarlyWrite {
  readonly entry: StoredEntry;
  readonly date: number;
}

/** The latest early write to each key. */
export class EarlyWrites {
  readonly #state: Context;
  readonly #restamp: Restamp;
  /** In the order of the writes. */
  readonly #writes: PerNetwork<Map<string, EarlyWrite>>;

  constructor(state: Context, restamp: Restamp) {
    this.#state = state;
    this.#restamp = restamp;
    this.#writes = state.networks.untilLeave(() => new Map<string, EarlyWrite>());
    // The unit changes in the middle of a write or a merge, which must end first.
    state.tableClock.onMicroseconds = () =>
      void Promise.resolve().then(() => state.slices.start(this.#writeAgain()));
  }

  /** Call this after each local write. */
  note({ keyspace, table, key }: EntryLocation): void {
    const { clock, store, tableClock } = this.#state;
    if (tableClock.countsMicroseconds || knowsCluster(this.#state, networkOf(keyspace))) return;
    const entry = store.get(keyspace, table, key);
    if (entry === undefined) return;
    const writes = this.#writes.of(networkOf(keyspace));
    const id = tupleKey(keyspace, tupleKey(table, key));
    writes.delete(id);
    writes.set(id, { entry, date: startOfClocks(clock) });
  }

  *#writeAgain(): Generator<number, void> {
    const { life, store, tableClock } = this.#state;
    let time = 0;
    for (const [network, writes] of [...this.#writes.entries()]) {
      for (const [id, { date, entry }] of writes) {
        const hasEnded = life.hasLeft || life.isClosed || life.death !== null;
        if (hasEnded || this.#writes.get(network) !== writes) break;
        writes.delete(id);
        time = Math.max(time + 1, tableClock.timeOf(date));
        const held = store.get(entry.keyspace, entry.table, entry.key);
        if (held?.time === entry.time && held.owner === entry.owner)
          this.#restamp(held, held, time);
        else if (held !== undefined && isEarlier(held, date)) this.#restamp(entry, held, time);
        yield REMOVAL_BYTES + entry.valueBytes;
      }
      time = 0;
    }
  }
}

/** Whether a write was made before a date, and has won only by its unit. */
function isEarlier({ time }: StoredEntry, date: number): boolean {
  return isInMicroseconds(time) && dateOfTime(time) < date;
}
