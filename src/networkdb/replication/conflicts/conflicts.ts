import type { EntryAddress } from '../../replica/watch/change.ts';
import type { EntryLocation, EntryVersion } from '../../store/entry.ts';
import { locationKey, tupleKey } from '../../store/map-keys.ts';
import { networkOf } from '../../store/keyspaces.ts';

/*
 * Two nodes can write the same key at the same Lamport time. All nodes pick the same winner. The other
 * write is lost, which the operator may want to know. So is a `create()` that a later write replaces unseen
 * (`creators.ts`). Converging with Go nodes takes extra work: see
 * `reassertions.ts`.
 */

/** Two concurrent writes to one key. */
export interface WriteConflict extends EntryAddress {
  /** The Lamport time of the write that stays. */
  readonly time: number;
  /** The node whose write stays. */
  readonly winner: string;
  /** The node whose write is lost. */
  readonly loser: string;
}

type Stamp = Pick<EntryVersion, 'owner' | 'time'>;

/** Number of conflicts remembered. An evicted conflict is reported again if it recurs. */
const REMEMBERED = 1024;

/** Reports each conflict once. */
export class Conflicts {
  readonly #report: (conflict: WriteConflict) => void;
  readonly #seen = new Set<string>();

  constructor(report: (conflict: WriteConflict) => void) {
    this.#report = report;
  }

  /** Records that two owners wrote a key without knowing of each other. */
  note(address: EntryLocation, winner: Stamp, loser: Stamp): void {
    const { table, key } = address;
    const id = `${loser.time}:${tupleKey(locationKey(address), tupleKey(winner.owner, loser.owner))}`;
    // Refresh a recurring conflict so that it is not evicted.
    const isKnown = this.#seen.delete(id);
    const [oldest = id] = this.#seen.add(id);
    if (this.#seen.size > REMEMBERED) this.#seen.delete(oldest);
    if (isKnown) return;
    const { time } = winner;
    const location = { network: networkOf(address.keyspace), table, key };
    this.#report(Object.freeze({ ...location, time, winner: winner.owner, loser: loser.owner }));
  }
}
