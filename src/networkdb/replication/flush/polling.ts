import type { ComparedKeyspace, Comparison, Keyspace } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { EntryLocation, StoredEntry } from '../../store/entry.ts';
import { locationKey } from '../../store/map-keys.ts';
import type { StoreContext, Write } from '../../replica/write.ts';
import { currentWrite } from '../../replica/write.ts';

/*
 * Confirms writes where no link can be opened. A poll sends the member repeated queries. Each asks whether the member
 * has the same checksum as we do for the writes up to the Lamport time at which the poll began.
 *
 * A key that is overwritten meanwhile drops out of that checksum, so a member that has neither of its values would
 * match. Each query therefore carries the new values of such keys in front of it, in the same message.
 *
 * The checksum covers all of this node's entries, whichever tables a flush names. So a poll can keep failing although
 * the member has the flushed writes: if it lacks another entry, if a touch (a move of a deadline) is always on its way,
 * if its clock is so far ahead that it has discarded an expiring entry, or if one side has evicted tombstones at its
 * limit. A member also does not say what it has refused, so one that refuses the write which replaced ours can still
 * match.
 */

type Context = StoreContext & Uses<'clock' | 'nodes' | 'tableClock'>;

/** The writes that a poll confirms. */
export interface Polled {
  /** By keyspace: the owners whose checksums are compared. */
  readonly owners: ReadonlyMap<Keyspace, readonly string[]>;
  /** Keys that the checksums do not cover. A member holds the writes only once queries have brought it their values. */
  readonly required: readonly EntryLocation[];
  /**
   * Whether a member is known to have the value at an index of `required` already. Queries then do not carry that
   * value. `epoch` stands for the member, as in {@link Poll.ask}.
   */
  readonly isHeld?: (epoch: object, index: number) => boolean;
  /** Writes that the checksums cover, but that may still be on their way. They travel with the first queries. */
  readonly latest: readonly EntryLocation[];
}

/** A query carries no further values once it has this size. */
const CARRIED_BYTES = 1_048_576;

/** The most queries to one member that stay open. An answer to an older query is ignored. */
const MAX_OPEN_QUERIES = 8;

/**
 * Only the first few queries carry the latest writes. Those writes can make a query too large for a packet, and it
 * would then never reach a member whose TCP is blocked.
 */
const QUERIES_WITH_LATEST = 3;

/**
 * While earlier queries are still carrying many bytes to a member, a new query is sent only if its values take at most
 * this many bytes.
 */
const LIGHT_BYTES = 1_024;

interface Progress {
  /** Whether the member has answered a query. */
  hasAnswered: boolean;
  /** How many of the carried keys the member has received. */
  delivered: number;
  readonly requests: Query[];
}

/** The queries that confirm one set of writes with the members that have no link. */
export class Poll {
  readonly #state: Context;
  readonly #client: Queries;
  readonly #polled: Polled;
  readonly #time: number;
  /** The latest writes, each key once. */
  readonly #latest: readonly EntryLocation[];
  /** The keys whose values go with the queries: the required ones, and then those that were overwritten. */
  readonly #carried: EntryLocation[];
  readonly #overwrittenKeys = new Set<string>();
  readonly #progress = new Map<object, Progress>();

  constructor(state: Context, client: Queries, polled: Polled) {
    this.#state = state;
    this.#client = client;
    this.#polled = polled;
    this.#time = state.tableClock.time;
    this.#latest = [...new Map(polled.latest.map((it) => [locationKey(it), it])).values()];
    this.#carried = [...polled.required];
  }

  /** Must be called for every entry that is overwritten while the poll runs. */
  overwritten({ keyspace, table, key, owner, time }: StoredEntry): void {
    if (time > this.#time || this.#polled.owners.get(keyspace)?.includes(owner) !== true) return;
    const address = { keyspace, table, key };
    if (this.#overwrittenKeys.has(locationKey(address))) return;
    this.#overwrittenKeys.add(locationKey(address));
    this.#carried.push(address);
  }

  /**
   * Sends one query. Values are not repeated while earlier ones are on their way to the member, because copies would
   * fill a slow uplink, and none would arrive in time.
   *
   * @param epoch - the key under which the member's progress is kept. Pass a new object if the member may have lost
   * what earlier queries have carried
   * @param onAnswer - told whether the answer shows that the member holds the writes
   */
  ask(member: string, epoch: object, onAnswer: (isHeld: boolean) => void): void {
    const state = this.#state;
    const progress = this.#progress.get(epoch) ?? {
      hasAnswered: false,
      delivered: 0,
      requests: [],
    };
    this.#progress.set(epoch, progress);
    const writes: Write[] = [];
    let [upTo, bytes] = [progress.delivered, 0];
    const carry = (address: EntryLocation): void => {
      const write = currentWrite(state, address, state.clock.now());
      if (write === null) return;
      writes.push(write);
      bytes += write.message.length;
    };
    const isBusy = this.#client.isBusy(member);
    if (!isBusy && !progress.hasAnswered && progress.requests.length < QUERIES_WITH_LATEST) {
      for (const address of this.#latest) carry(address);
    }
    for (; upTo < this.#carried.length && bytes < CARRIED_BYTES; upTo += 1) {
      if (this.#polled.isHeld?.(epoch, upTo) !== true) carry(this.#carried[upTo] as EntryLocation);
      if (isBusy && bytes > LIGHT_BYTES) return;
    }
    const isComplete = upTo === this.#carried.length;
    const request = this.#client.open(({ keyspaces }) => {
      progress.hasAnswered = true;
      progress.delivered = Math.max(progress.delivered, upTo);
      onAnswer(isComplete && keyspaces.length === 0);
    });
    if (progress.requests.push(request) > MAX_OPEN_QUERIES) progress.requests.shift()?.cancel();
    const checksums = [...this.#polled.owners].map(([keyspace, owners]) =>
      this.#client.summarize(keyspace, owners, this.#time),
    );
    const events = writes.map(({ message }) => message);
    request.sendBehind(member, events, checksums);
  }

  stop(): void {
    for (const { requests } of this.#progress.values()) {
      for (const request of requests) request.cancel();
    }
  }
}

/** A request to compare checksums. An answer that lists no keyspaces means that they match. */
export interface Query {
  sendBehind(
    peer: string,
    events: readonly Uint8Array[],
    checksums: readonly ComparedKeyspace[],
  ): void;
  cancel(): void;
}

/** Creates the requests that compare checksums with a peer. */
export interface Queries {
  open(onAnswer: (answer: Comparison) => void): Query;
  /** Whether earlier queries are still carrying many bytes to a peer. If so, it should get only small queries. */
  isBusy(peer: string): boolean;
  /** The checksums of some owners' writes up to a Lamport time. */
  summarize(keyspace: Keyspace, owners: readonly string[], time: number): ComparedKeyspace;
}
