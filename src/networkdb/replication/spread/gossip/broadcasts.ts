import type { Keyspace } from '../../../../codec/index.ts';
import { retransmitLimit } from '../../../../memberlist/index.ts';
import type { Uses } from '../../../replica/context.ts';
import type { EntryLocation } from '../../../store/entry.ts';
import { networkOf } from '../../../store/keyspaces.ts';
import type { Audience, Audiences } from '../audience.ts';

/*
 * The table events that wait for a packet to the members of one keyspace. There are four lists:
 *
 *   straight   local writes that go to each member (`straight/straight.ts`)
 *   own        other local writes, which are gossiped
 *   relay      peers' events that arrived by gossip, and are gossiped on
 *   streamed   peers' events that arrived by link, stream or sync, and will be relayed in a batch
 *
 * A gossiped event stays in its list until it has been sent as often as the size of the network demands.
 *
 * Invariant: only the newest event of each key is queued.
 */

type Context = Uses<'clock' | 'limits' | 'membership' | 'options'>;

/** Maximum overhead per part of a compound. Exact for parts of 128 bytes to 16 KiB. */
const PART_OVERHEAD_BYTES = 6;

/** Maximum overhead per part of any size, for streams. */
const LARGE_PART_OVERHEAD_BYTES = 12;

/** Overhead of the compound itself, including a packet-sized length prefix. */
const COMPOUND_OVERHEAD_BYTES = 5;

/** Overhead of a table event that is alone in its packet. */
export const EVENT_OVERHEAD_BYTES: number = PART_OVERHEAD_BYTES + COMPOUND_OVERHEAD_BYTES;

/** How many events may be skipped because they do not fit in the rest of a packet. */
const LOOKAHEAD = 16;

/** Lists of unsent events: local writes, and peers' writes by how they arrived. */
export type FreshList = 'straight' | 'own' | 'relay' | 'streamed';

/** Lists of events to retransmit. */
export type RepeatList = 'own' | 'relay';

type TableKey = Pick<EntryLocation, 'table' | 'key'>;

/** A queued event. */
export interface WaitingEvent extends TableKey {
  /** The encoded event, including its envelope. */
  readonly message: Uint8Array;
  readonly sends: number;
  /** Time of the last send. Meaningless while `sends` is 0. */
  readonly sentAt: number;
}

/** The packet queue of one keyspace. */
export class Broadcasts {
  readonly keyspace: Keyspace;
  readonly lists: Readonly<Record<FreshList, EventList>>;
  readonly #all: readonly EventList[];
  readonly #state: Context;
  readonly #audiences: Audiences;

  constructor(state: Context, keyspace: Keyspace, audiences: Audiences) {
    this.#state = state;
    this.#audiences = audiences;
    this.keyspace = keyspace;
    const onFull = (): void =>
      state.limits.reached('maxQueuedEvents', { network: networkOf(keyspace) });
    const list = (): EventList => new EventList(state.options.limits.maxQueuedEvents, onFull);
    this.lists = { straight: list(), own: list(), relay: list(), streamed: list() };
    this.#all = Object.values(this.lists);
  }

  /** The members to which this queue's events go. */
  get audience(): Audience {
    return this.#audiences.of(this.keyspace);
  }

  /** Length of the longest list. */
  get longest(): number {
    return this.#all.reduce((most, { length }) => Math.max(most, length), 0);
  }

  /** Events that wait to be relayed. */
  get relayLength(): number {
    return this.lists.relay.length + this.lists.streamed.length;
  }

  /** Whether any events await retransmission. */
  get hasRepeats(): boolean {
    return this.lists.own.repeatBytes > 0 || this.lists.relay.repeatBytes > 0;
  }

  /** Queues an event, replacing older ones for its key. */
  add(list: FreshList, { table, key, message }: Queued): void {
    const event = { table, key, message, sends: 0, sentAt: 0 };
    this.forget(event);
    this.lists[list].put(event);
  }

  /**
   * Drops the events for a key whose newer write travels another way. If an older event were rerouted later, it
   * would replace the newer write in a link's queue, which holds one write per key.
   */
  forget(location: TableKey): void {
    for (const each of this.#all) each.delete(location);
  }

  /** Takes one packet of unsent events, local ones first, and queues their retransmissions. */
  takeFresh(): WaitingEvent[] {
    const budget = this.#packetBudget();
    const own = this.lists.own.take(budget);
    for (const { message } of own) budget.limitBytes -= message.length + PART_OVERHEAD_BYTES;
    const relayed = this.lists.relay.take(budget);
    this.retransmit('own', own);
    this.retransmit('relay', relayed);
    return own.concat(relayed);
  }

  /** Takes events for one straight packet. */
  takeStraight(roomBytes: number): WaitingEvent[] {
    const limitBytes = roomBytes - COMPOUND_OVERHEAD_BYTES;
    return this.lists.straight.take({ overheadBytes: PART_OVERHEAD_BYTES, limitBytes });
  }

  /** Takes one packet of events that were last sent at or before `sentUntil`. */
  takeRepeats(list: RepeatList, sentUntil: number): WaitingEvent[] {
    const events = this.lists[list].take(this.#packetBudget(sentUntil));
    this.retransmit(list, events);
    return events;
  }

  /** Takes unsent events that will go over links or streams. No retransmission is queued for them. */
  takeBatch(list: FreshList, limitBytes: number): WaitingEvent[] {
    return this.lists[list].take({ overheadBytes: LARGE_PART_OVERHEAD_BYTES, limitBytes });
  }

  /**
   * Queues an event for retransmission in packets, because no connection could deliver it. Does nothing if its key is
   * already queued.
   */
  requeue({ table, key, message }: Queued): void {
    const event = { table, key, message, sends: 0, sentAt: 0 };
    if (this.#all.every((each) => each.get(event) === undefined)) this.retransmit('own', [event]);
  }

  /** Counts a send of each event, and queues those that have sends left. */
  retransmit(list: RepeatList, events: readonly WaitingEvent[]): void {
    if (events.length === 0) return;
    const limit = this.#sendLimit(list);
    const sentAt = this.#state.clock.now();
    for (const { table, key, message, sends } of events) {
      if (sends + 1 < limit)
        this.lists[list].put({ table, key, message, sends: sends + 1, sentAt });
    }
  }

  /**
   * Returns in how many rounds an event is sent. A local write gets `retransmitLimit` rounds, because nobody else has it
   * yet. A relayed one gets as many as Go needs for that many packets.
   */
  #sendLimit(list: RepeatList): number {
    const { gossipNodes, retransmitMult } = this.#state.options;
    const { length } = this.audience.peers;
    const limit = retransmitLimit(retransmitMult, length + 1);
    return list === 'own' ? limit : Math.ceil(limit / Math.max(1, Math.min(gossipNodes, length)));
  }

  #packetBudget(sentUntil?: number): Required<TakeBudget> {
    const limitBytes = this.#state.membership.sender.packetRoomBytes - COMPOUND_OVERHEAD_BYTES;
    const maxEventBytes = limitBytes - PART_OVERHEAD_BYTES;
    return { overheadBytes: PART_OVERHEAD_BYTES, limitBytes, maxEventBytes, sentUntil };
  }
}

type Queued = TableKey & Pick<WaitingEvent, 'message'>;

/** Limits for one `take`. By default it takes all events that were never sent. */
export interface TakeBudget {
  /** Overhead per event. */
  overheadBytes?: number;
  /** Cap on the total size, including overhead. */
  limitBytes?: number;
  /** Takes the events that were last sent at this time or before, instead of unsent ones. */
  sentUntil?: number | undefined;
  /** Drops larger events, which no longer fit because the room in a packet has shrunk. */
  maxEventBytes?: number;
}

/** A cell of a circular list. Only the head has no event. */
class Cell {
  readonly event: WaitingEvent | null;
  older: Cell = this;
  newer: Cell = this;

  constructor(event: WaitingEvent | null) {
    this.event = event;
  }
}

/**
 * One event per key, ordered by send count and then by age. Each send count has a linked list, so nothing is searched
 * or sorted, and an operation costs the same with ten events or 100,000. The membership's `BroadcastQueue` would not do
 * here: it sends the newest first and cannot hold an event back until its retransmission is due.
 */
export class EventList {
  length = 0;
  /** Size of the events that were never sent. */
  freshBytes = 0;
  /** Size of the events that wait to be retransmitted. */
  repeatBytes = 0;
  /** Events added or visited so far. Tests check this instead of elapsed time. */
  work = 0;
  readonly #maxEvents: number;
  readonly #onFull: () => void;
  /** By send count. */
  readonly #heads: Cell[] = [];
  /** By table, then by key. One joined key would have to be built and hashed for every event. */
  readonly #cells = new Map<string, Map<string, Cell>>();

  /** Above `maxEvents`, the list evicts the oldest of the most often sent events and calls `onFull`. */
  constructor(maxEvents: number, onFull: () => void) {
    this.#maxEvents = maxEvents;
    this.#onFull = onFull;
  }

  get({ table, key }: TableKey): WaitingEvent | undefined {
    return this.#cells.get(table)?.get(key)?.event ?? undefined;
  }

  /** Adds an event, replacing any with the same key. */
  put(event: WaitingEvent): void {
    this.delete(event);
    while (this.#heads.length <= event.sends) this.#heads.push(new Cell(null));
    const head = this.#heads[event.sends] as Cell;
    const cell = new Cell(event);
    cell.older = head.older;
    cell.newer = head;
    head.older.newer = cell;
    head.older = cell;
    const cells = this.#cells.getOrInsertComputed(event.table, () => new Map());
    cells.set(event.key, cell);
    this.#count(event, 1);
    this.work += 1;
    if (this.length > this.#maxEvents) this.#dropOne();
  }

  /** @returns whether the key had an event */
  delete({ table, key }: TableKey): boolean {
    const cells = this.length === 0 ? undefined : this.#cells.get(table);
    const cell = cells?.get(key);
    if (cells === undefined || cell === undefined) return false;
    if (cells.size === 1) this.#cells.delete(table);
    else cells.delete(key);
    cell.older.newer = cell.newer;
    cell.newer.older = cell.older;
    this.#count(cell.event as WaitingEvent, -1);
    return true;
  }

  /** Removes and returns events: least often sent first, then oldest first. */
  take(budget: TakeBudget = {}): WaitingEvent[] {
    const {
      overheadBytes = 0,
      limitBytes = Infinity,
      maxEventBytes = Infinity,
      sentUntil,
    } = budget;
    const taken: WaitingEvent[] = [];
    let left = limitBytes - overheadBytes;
    let skips = LOOKAHEAD;
    for (const head of sentUntil === undefined ? this.#heads.slice(0, 1) : this.#heads.slice(1)) {
      for (let cell = head.newer; cell.event !== null && left > 0 && skips > 0; cell = cell.newer) {
        const { event } = cell;
        this.work += 1;
        if (sentUntil !== undefined && event.sentAt > sentUntil) break;
        if (event.message.length <= left) {
          left -= event.message.length + overheadBytes;
          taken.push(event);
          this.delete(event);
        } else if (event.message.length > maxEventBytes) this.delete(event);
        else skips -= 1;
      }
    }
    return taken;
  }

  #dropOne(): void {
    const oldest = this.#heads.findLast((head) => head.newer !== head)?.newer.event as WaitingEvent;
    this.delete(oldest);
    this.#onFull();
  }

  #count({ message, sends }: WaitingEvent, sign: 1 | -1): void {
    this.length += sign;
    if (sends === 0) this.freshBytes += sign * message.length;
    else this.repeatBytes += sign * message.length;
  }
}
