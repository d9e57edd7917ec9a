import type { Keyspace } from '../../../../codec/index.ts';
import { retransmitLimit } from '../../../../memberlist/index.ts';
import type { Address } from '../../../../runtime/index.ts';
import { sameAddress } from '../../../../runtime/index.ts';
import type { Uses } from '../../../replica/context.ts';
import type { EntryLocation } from '../../../store/entry.ts';
import { networkOf } from '../../../store/keyspaces.ts';
import type { GossipRing, GossipRings, Side } from '../gossip-ring.ts';
import { SIDES } from '../gossip-ring.ts';

/*
 * The table events that wait to be gossiped to the members of one keyspace. Each member has two neighbours in the
 * gossip ring (`spread/gossip-ring.ts`). There are six lists:
 *
 *   direct           local writes for a small network: sent to each member, and retransmitted by `gossip/direct.ts`
 *   own              other local writes: sent to both neighbours and random members, then always
 *                    retransmitted to random members up to the limit
 *   relay            peers' events that arrived by packet and have not been relayed yet
 *   streamed         peers' events that arrived by link, stream or sync, and will be relayed in a batch
 *   next, previous   events that a neighbour may lack: retransmitted until it sends them to us or
 *                    the limit is reached
 *
 * The periodic comparison of tables (`repair/`) also finds missed events, but is too slow to replace the last two
 * lists: under packet loss, some events would take seconds.
 *
 * Invariant: an event is in one of the first four lists until its first send, and only the newest
 * event of each key is queued.
 */

type Context = Uses<'clock' | 'counters' | 'limits' | 'membership' | 'nodes' | 'options'>;

/** Maximum overhead per part of a compound. Exact for parts of 128 bytes to 16 KiB. */
const PART_OVERHEAD_BYTES = 6;

/** Maximum overhead per part of any size, for streams. */
const LARGE_PART_OVERHEAD_BYTES = 12;

/** Overhead of the compound itself, including a packet-sized length prefix. */
const COMPOUND_OVERHEAD_BYTES = 5;

/** Overhead of a table event that is alone in its packet. */
export const EVENT_OVERHEAD_BYTES: number = PART_OVERHEAD_BYTES + COMPOUND_OVERHEAD_BYTES;

/**
 * Until the ring is stable (`STABLE_AFTER_MS`), an event is sent at least this many times to a neighbour that does not
 * send it back. At 25% loss, all these sends fail for 1 event in 65,000.
 */
const NEIGHBOUR_SENDS = 8;

/** After this long without a new member, the ring counts as stable: all members are assumed to see the same one. */
const STABLE_AFTER_MS = 5_000;

/** In a stable ring, an event gets only this share of its sends. For example, a neighbour gets 5 instead of 8. */
const STABLE_SHARE = 0.6;

/** How many events may be skipped because they do not fit in the rest of a packet. */
const LOOKAHEAD = 16;

/** Lists of unsent events: local writes, and peers' writes by how they arrived. */
export type FreshList = 'direct' | 'own' | 'relay' | 'streamed';

/** Lists of events to retransmit. */
export type RepeatList = 'own' | Side;

type TableKey = Pick<EntryLocation, 'table' | 'key'>;

/** A queued event. */
export interface WaitingEvent extends TableKey {
  /** The encoded event, including its envelope. */
  readonly message: Uint8Array;
  readonly sends: number;
  /** Time of the last send. Meaningless while `sends` is 0. */
  readonly sentAt: number;
  /** The neighbours that sent it to us before our first send. */
  ackedBy: Side | 'both' | null;
}

/** The gossip queue of one keyspace. */
export class Broadcasts {
  readonly keyspace: Keyspace;
  readonly lists: Readonly<Record<FreshList | Side, EventList>>;
  readonly #all: readonly EventList[];
  readonly #state: Context;
  readonly #rings: GossipRings;
  /** When a neighbour last needed a retransmission. */
  #lossSeenAt = -Infinity;

  constructor(state: Context, keyspace: Keyspace, rings: GossipRings) {
    this.#state = state;
    this.#rings = rings;
    this.keyspace = keyspace;
    const onFull = (): void =>
      state.limits.reached('maxQueuedEvents', { network: networkOf(keyspace) });
    const list = (): EventList => new EventList(state.options.limits.maxQueuedEvents, onFull);
    const fresh = { direct: list(), own: list(), relay: list(), streamed: list() };
    this.lists = { ...fresh, next: list(), previous: list() };
    this.#all = Object.values(this.lists);
  }

  /** The members to which this queue's events go. */
  get ring(): GossipRing {
    return this.#rings.of(this.keyspace);
  }

  /** Length of the longest list. */
  get longest(): number {
    return this.#all.reduce((most, { length }) => Math.max(most, length), 0);
  }

  /** Events that wait to be relayed. An event queued for both neighbours counts once. */
  get relayLength(): number {
    const { relay, streamed, next, previous } = this.lists;
    return relay.length + streamed.length + Math.max(next.length, previous.length);
  }

  /** Whether any events await retransmission. */
  get hasRepeats(): boolean {
    const { own, next, previous } = this.lists;
    return own.repeatBytes > 0 || next.length > 0 || previous.length > 0;
  }

  /** Queues an event, replacing older ones for its key. @param from - the source of its packet */
  add(list: FreshList, { table, key }: TableKey, message: Uint8Array, from?: Address): void {
    const ackedBy = from === undefined ? null : this.#sideOf(from);
    const event = { table, key, message, sends: 0, sentAt: 0, ackedBy };
    const target = this.lists[list];
    for (const each of this.#all) if (each !== target) each.delete(event);
    target.put(event);
  }

  /**
   * Drops the events for a key whose newer write travels another way. If an older event were rerouted later, it
   * would replace the newer write in a link's queue, which holds one write per key.
   */
  forget(location: TableKey): void {
    for (const each of this.#all) each.delete(location);
  }

  /** Stops retransmitting an event to a neighbour that has sent us a copy. */
  acknowledge(location: TableKey, from: Address): void {
    const side = this.#sideOf(from);
    if (side === null) return;
    const unsent = this.lists.relay.get(location);
    if (unsent !== undefined) unsent.ackedBy = (unsent.ackedBy ?? side) === side ? side : 'both';
    else if (this.lists[side].delete(location)) this.#state.counters.add('tables.relay.confirmed');
  }

  /** Merges `previous` into `next` when only one neighbour remains. */
  joinSides(): void {
    const { next, previous } = this.lists;
    for (const event of previous.take({ sentUntil: Infinity })) {
      if (next.get(event) === undefined) next.put(event);
    }
  }

  /** Takes one packet of unsent events, local ones first, and queues their retransmissions. */
  takeFresh(): WaitingEvent[] {
    const budget = this.#packetBudget();
    const own = this.lists.own.take(budget);
    for (const { message } of own) budget.limitBytes -= message.length + PART_OVERHEAD_BYTES;
    const events = own.concat(this.lists.relay.take(budget));
    this.#retransmit('own', own);
    const { ring } = this;
    for (const side of SIDES) {
      if (ring[side] === undefined) continue;
      const unacked = events.filter(({ ackedBy }) => ackedBy !== side && ackedBy !== 'both');
      this.#retransmit(side, unacked);
    }
    return events;
  }

  /** Takes unsent events for one direct packet, which takes `overheadBytes` itself. */
  takeDirect(overheadBytes: number): WaitingEvent[] {
    const budget = this.#packetBudget();
    return this.lists.direct.take({ ...budget, limitBytes: budget.limitBytes - overheadBytes });
  }

  /** Given the events just taken from a list, returns those for which this is the last send. */
  lastSends(list: RepeatList, events: readonly WaitingEvent[]): WaitingEvent[] {
    const limit = this.#sendLimit(list);
    return events.filter(({ sends }) => sends + 1 >= limit);
  }

  /** Takes one packet of events that were last sent at or before `sentUntil`. */
  takeRepeats(list: RepeatList, sentUntil: number): WaitingEvent[] {
    const events = this.lists[list].take(this.#packetBudget(sentUntil));
    if (list !== 'own' && events.length > 0) this.#lossSeenAt = this.#state.clock.now();
    this.#retransmit(list, events);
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
  requeue(
    list: 'own' | 'relay',
    { table, key, message }: TableKey & Pick<WaitingEvent, 'message'>,
  ): void {
    const event = { table, key, message, sends: 0, sentAt: 0, ackedBy: null };
    if (this.#all.some((each) => each.get(event) !== undefined)) return;
    for (const target of list === 'own' ? [list] : SIDES) this.#retransmit(target, [event]);
  }

  /** Counts a send of each event, and queues those that have sends left. */
  #retransmit(list: RepeatList, events: readonly WaitingEvent[]): void {
    if (events.length === 0) return;
    const limit = this.#sendLimit(list);
    const sentAt = this.#state.clock.now();
    for (const { table, key, message, sends, ackedBy } of events) {
      if (sends + 1 < limit)
        this.lists[list].put({ table, key, message, sends: sends + 1, sentAt, ackedBy });
    }
  }

  /**
   * Returns how many times an event of this list is sent in all. A stable ring reaches every member whatever its size,
   * and the periodic comparison of tables repairs the rare miss. So the limit is then lower, and does not grow with the
   * number of members. Local writes keep the full limit while packets are being lost, because their extra sends shorten
   * the slowest deliveries.
   */
  #sendLimit(list: RepeatList): number {
    const { clock, options } = this.#state;
    const { allCurrent, grewAt, holders } = this.ring;
    const minSends = list === 'own' ? 0 : NEIGHBOUR_SENDS;
    const stableSince = list === 'own' ? Math.max(grewAt, this.#lossSeenAt) : grewAt;
    return allCurrent && clock.now() - stableSince >= STABLE_AFTER_MS
      ? Math.ceil(STABLE_SHARE * Math.max(minSends, options.retransmitMult))
      : Math.max(minSends, retransmitLimit(options.retransmitMult, holders.length));
  }

  #packetBudget(sentUntil?: number): Required<TakeBudget> {
    const limitBytes = this.#state.membership.sender.packetRoomBytes - COMPOUND_OVERHEAD_BYTES;
    const maxEventBytes = limitBytes - PART_OVERHEAD_BYTES;
    return { overheadBytes: PART_OVERHEAD_BYTES, limitBytes, maxEventBytes, sentUntil };
  }

  #sideOf(from: Address): Side | null {
    const { ring } = this;
    for (const side of SIDES) {
      const name = ring[side];
      const record = name === undefined ? undefined : this.#state.nodes.get(name);
      if (record !== undefined && sameAddress(record.address, from)) return side;
    }
    return null;
  }
}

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
    const cells = this.#cells.get(event.table) ?? new Map<string, Cell>();
    if (cells.size === 0) this.#cells.set(event.table, cells);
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
