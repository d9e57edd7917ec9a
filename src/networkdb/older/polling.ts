import type { Space } from '../../codec/index.ts';
import type { Uses } from '../replica/context.ts';
import type { EntryPlace, StoredEntry } from '../store/entry.ts';
import { placeKey } from '../store/map-keys.ts';
import type { StoreContext, Write } from '../replica/write.ts';
import { currentWrite } from '../replica/write.ts';
import { knowsSpace } from './abilities.ts';
import type { Queries, Query } from './ports.ts';

/*
 * Confirms writes without a link: with members of 0.2, and where no link can be opened. The member is
 * asked, again and again, whether it has the same sum for the writes up to the time at which the poll began.
 *
 * A key that is overwritten meanwhile leaves that sum, so a member that has neither of its values would
 * match. The query therefore travels behind the new values of such keys, in one message.
 */

type Context = StoreContext & Uses<'clock' | 'nodes' | 'tableClock'>;

/** The writes that a poll confirms. */
export interface Polled {
  readonly spaces: readonly Space[];
  readonly owners: readonly string[];
  /** Writes that may still be on their way. They travel with the query too. */
  readonly latest: readonly EntryPlace[];
}

/** A query carries no further values once it has this size. */
const CARRIED_BYTES = 1_048_576;

/** An answer to an older query is ignored. */
const MAX_OPEN_QUERIES = 8;

interface Progress {
  /** How many of the carried keys the member has received. */
  delivered: number;
  readonly requests: Query[];
}

/** One confirmation's queries to members without a link. */
export class Poll {
  readonly #state: Context;
  readonly #client: Queries;
  readonly #polled: Polled;
  readonly #time: number;
  /** The keys whose values go with the queries. Only ever appended to. */
  readonly #carried = new Map<string, EntryPlace>();
  readonly #progress = new Map<string, Progress>();

  constructor(state: Context, client: Queries, polled: Polled) {
    this.#state = state;
    this.#client = client;
    this.#polled = polled;
    this.#time = state.tableClock.time;
    for (const address of polled.latest) this.#carried.set(placeKey(address), address);
  }

  /** Must be called for every entry that is overwritten while the poll runs. */
  overwritten({ space, table, key, owner, time }: StoredEntry): void {
    const { spaces, owners } = this.#polled;
    if (time > this.#time || !spaces.includes(space) || !owners.includes(owner)) return;
    const address = { space, table, key };
    this.#carried.set(placeKey(address), address);
  }

  /** Sends one query. @param onHeld - called if its answer shows that the member holds the writes */
  ask(member: string, onHeld: () => void): void {
    const state = this.#state;
    const progress = this.#progress.get(member) ?? { delivered: 0, requests: [] };
    this.#progress.set(member, progress);
    const writes: Write[] = [];
    let [upTo, bytes] = [progress.delivered, 0];
    for (const address of [...this.#carried.values()].slice(upTo)) {
      if (bytes >= CARRIED_BYTES) break;
      upTo += 1;
      const write = currentWrite(state, address, state.clock.now());
      if (write === null || !knowsSpace(state, member, address.space)) continue;
      writes.push(write);
      bytes += write.message.length;
    }
    const isComplete = upTo === this.#carried.size;
    const request = this.#client.open(({ spaces }) => {
      progress.delivered = Math.max(progress.delivered, upTo);
      if (isComplete && spaces.length === 0) onHeld();
    });
    if (progress.requests.push(request) > MAX_OPEN_QUERIES) progress.requests.shift()?.cancel();
    const sums = this.#polled.spaces
      .filter((space) => knowsSpace(state, member, space))
      .map((space) => this.#client.summarize(space, this.#polled.owners, this.#time));
    const events = writes.map(({ message }) => message);
    request.sendBehind(member, events, sums);
  }

  stop(): void {
    for (const { requests } of this.#progress.values()) {
      for (const request of requests) request.cancel();
    }
  }
}
