import { encodeCompoundMessage } from '../../codec/index.ts';
import type { Broadcast } from '../../memberlist/index.ts';
import { BroadcastQueue, retransmitLimit } from '../../memberlist/index.ts';
import type { Ticker } from '../../runtime/index.ts';
import type { EntryAddress } from '../store/entries/entry.ts';
import type { TakeBudget, WaitingEvent } from './event-list.ts';
import { EventList } from './event-list.ts';
import type { Neighbours, Side } from './ring.ts';
import { SIDES } from './ring.ts';
import { networkOf, spacesOf } from '../store/names.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * The gossip queues. Node and network events go to the whole cluster in membership packets. Table
 * events go only to the members of their network, through these lists:
 *
 *   own              local writes: sent to both neighbours and random members, then always
 *                    retransmitted to random members up to the limit
 *   relay            peers' events that arrived by packet and have not been relayed yet
 *   streamed         peers' events that arrived by stream and will be relayed by stream
 *   next, previous   events that a neighbour may lack: retransmitted until it sends them to us or
 *                    the limit is reached
 *
 * Table comparison is too slow to replace the last two lists. Without them, 16 of 1,000 events had not
 * reached every member after 5 s at 10% loss, and 273 at 25%. With them, all arrive within 0.8 s
 * (`npm run sim -- delivery --nodes 25 --loss 10,25 --rows default`).
 *
 * Invariant: an event is in one of the first three lists until its first send, and only the newest
 * event of each key is queued.
 */

/** Maximum overhead per part of a compound. Exact for parts of 128 bytes to 16 KiB. */
const PART_OVERHEAD_BYTES = 6;

/** Maximum overhead per part of any size, for streams. */
const LARGE_PART_OVERHEAD_BYTES = 12;

/** Overhead of the compound itself, including a packet-sized length prefix. */
const COMPOUND_OVERHEAD_BYTES = 5;

/** Overhead of a table event that is alone in its packet. */
export const EVENT_OVERHEAD_BYTES: number = PART_OVERHEAD_BYTES + COMPOUND_OVERHEAD_BYTES;

/** Minimum sends to a silent neighbour. At 25% loss, 1 event in 65,000 is missed. */
const NEIGHBOUR_SENDS = 8;

/** Lists of unsent events: local writes, and peers' writes by how they arrived. */
export type NewsList = 'own' | 'relay' | 'streamed';

/** Lists of events to retransmit. */
export type RepeatList = 'own' | Side;

/** Events that were drained together, and the message that carries them. */
export interface Drained {
  readonly message: Uint8Array;
  readonly events: readonly WaitingEvent[];
}

interface TableNews {
  readonly own: EventList;
  readonly relay: EventList;
  readonly streamed: EventList;
  readonly next: EventList;
  readonly previous: EventList;
}

/** All gossip queues of a node. */
export class Broadcasts {
  /** Woken whenever a table event is queued for retransmission. */
  ticker: Ticker | null = null;
  readonly #state: TableState;
  readonly #networkEvents: BroadcastQueue;
  readonly #nodeEvents: BroadcastQueue;
  readonly #tables = new Map<string, TableNews>();
  /** Networks with queued events. Emptied ones are removed lazily. */
  readonly #busy = new Set<string>();

  constructor(state: TableState) {
    this.#state = state;
    this.#networkEvents = this.#newQueue();
    this.#nodeEvents = this.#newQueue();
  }

  /** Queues a network event, replacing any older one for the same node and network. */
  queueNetworkEvent(network: string, node: string, message: Uint8Array): void {
    this.#queueCluster(this.#networkEvents, { message, key: tupleKey(network, node) });
  }

  /** Queues a node event. `finished` is called after its last transmission. */
  queueNodeEvent(message: Uint8Array, finished?: () => void): void {
    const broadcast = { message, key: null, ...(finished === undefined ? {} : { finished }) };
    this.#queueCluster(this.#nodeEvents, broadcast);
  }

  /** Creates a network's lists unless they exist. */
  openNetwork(network: string): void {
    for (const space of spacesOf(network)) this.#open(space);
  }

  #open(network: string): void {
    if (this.#tables.has(network)) return;
    const { maxQueuedEvents } = this.#state.options.limits;
    const onFull = (): void => {
      this.#state.limits.reached('maxQueuedEvents', { network });
    };
    const newList = (): EventList => new EventList(maxQueuedEvents, onFull);
    this.#tables.set(network, {
      own: newList(),
      relay: newList(),
      streamed: newList(),
      next: newList(),
      previous: newList(),
    });
  }

  /** Drops the lists of a network. */
  closeNetwork(network: string): void {
    for (const space of spacesOf(network)) this.#tables.delete(space);
  }

  /**
   * Queues a table event, replacing older ones for its key.
   *
   * @param ackedBy - the neighbour that it came from, which does not need it
   */
  queueTableEvent(
    list: NewsList,
    address: EntryAddress,
    message: Uint8Array,
    ackedBy: Side | null = null,
  ): void {
    const news = this.#tables.get(address.network);
    if (news === undefined) return;
    const key = tupleKey(address.table, address.key);
    for (const each of allLists(news)) each.delete(key);
    const event: WaitingEvent = { key, message, sends: 0, sentAt: 0, ackedBy: null };
    if (ackedBy !== null) noteAck(event, ackedBy);
    news[list].put(event);
    this.#busy.add(address.network);
  }

  /** Returns the networks with queued table events, without scanning idle ones. */
  busyNetworks(): readonly string[] {
    for (const network of this.#busy) {
      const news = this.#tables.get(network);
      const isBusy = news !== undefined && allLists(news).some(({ length }) => length > 0);
      if (!isBusy) this.#busy.delete(network);
    }
    return [...this.#busy];
  }

  /** Records that a neighbour has an event, because it sent us a copy. */
  acknowledge(address: EntryAddress, from: Side): void {
    const news = this.#tables.get(address.network);
    if (news === undefined) return;
    const key = tupleKey(address.table, address.key);
    const unsent = news.relay.get(key);
    if (unsent !== undefined) noteAck(unsent, from);
    else if (news[from].delete(key)) this.#state.counters.add('tables.relay.confirmed');
  }

  /**
   * Merges the `previous` list into `next` when only one neighbour remains. Events already in `next`
   * take precedence.
   */
  joinSides(network: string): void {
    const news = this.#tables.get(network);
    if (news === undefined || news.previous.length === 0) return;
    const all = {
      overheadBytes: 0,
      limitBytes: Number.MAX_SAFE_INTEGER,
      which: { sentUntil: Infinity },
    };
    for (const event of news.previous.take(all)) {
      if (news.next.get(event.key) === undefined) news.next.put(event);
    }
  }

  /** Moves streamed events to the packet list, when there are too few to justify a stream. */
  demoteStreamed(network: string): void {
    const news = this.#tables.get(network);
    if (news === undefined) return;
    const all = { overheadBytes: 0, limitBytes: Number.MAX_SAFE_INTEGER, which: 'fresh' } as const;
    for (const event of news.streamed.take(all)) news.relay.put(event);
  }

  /** Counts a network's queued events. An event queued for both neighbours counts once. */
  tableLength(network: string, kind: 'own' | 'relay'): number {
    const news = this.#tables.get(network);
    if (news === undefined) return 0;
    if (kind === 'own') return news.own.length;
    const repeats = Math.max(news.next.length, news.previous.length);
    return news.relay.length + news.streamed.length + repeats;
  }

  /** Size of the unsent events in a list. */
  freshBytes(network: string, list: NewsList): number {
    return this.#tables.get(network)?.[list].freshBytes ?? 0;
  }

  /** Size of the events awaiting retransmission. */
  repeatBytes(network: string, list: RepeatList): number {
    const events = this.#tables.get(network)?.[list];
    return events === undefined ? 0 : events.bytes - events.freshBytes;
  }

  /** Whether any table events await retransmission. */
  get hasRepeats(): boolean {
    return this.busyNetworks().some((network) => {
      const { own, next, previous } = this.#tables.get(network) as TableNews;
      return own.bytes > own.freshBytes || next.length > 0 || previous.length > 0;
    });
  }

  /** Whether any node or network events are queued. */
  get hasClusterNews(): boolean {
    return this.#networkEvents.length > 0 || this.#nodeEvents.length > 0;
  }

  /** Takes events for a membership packet: network events first, then node events. */
  drainCluster(overheadBytes: number, limitBytes: number, freshOnly: boolean): Uint8Array[] {
    const taken: Uint8Array[] = [];
    let left = limitBytes;
    for (const queue of [this.#networkEvents, this.#nodeEvents]) {
      if (left <= overheadBytes) break;
      const messages = freshOnly
        ? queue.takeFresh(overheadBytes, left)
        : queue.getBroadcasts(overheadBytes, left);
      for (const message of messages) left -= message.length + overheadBytes;
      taken.push(...messages);
    }
    return taken;
  }

  /**
   * Takes one packet of unsent events, local ones first. Returns null if there are none.
   *
   * @param neighbours - the peers to retransmit to until they send the event back
   */
  drainNews(
    network: string,
    roomBytes: number,
    neighbours: Neighbours,
    now: number,
  ): Drained | null {
    const news = this.#tables.get(network);
    if (news === undefined) return null;
    const budget = packetBudget(roomBytes, 'fresh');
    const own = news.own.take(budget);
    const usedBytes = own.reduce((sum, { message }) => sum + message.length, 0);
    const limitBytes = budget.limitBytes - usedBytes - own.length * PART_OVERHEAD_BYTES;
    const relayed = news.relay.take({ ...budget, limitBytes });
    const limit = this.#sendLimit(network);
    for (const event of own) this.#putBack(news.own, event, now, limit);
    const all = [...own, ...relayed];
    for (const event of all) {
      for (const side of SIDES) {
        if (event.ackedBy?.[side] === true || neighbours[side] === null) continue;
        this.#putBack(news[side], event, now, Math.max(limit, NEIGHBOUR_SENDS));
      }
    }
    return asDrained(all);
  }

  /** Takes one packet of events last sent at or before `sentUntil`, or returns null. */
  drainRepeats(
    network: string,
    list: RepeatList,
    roomBytes: number,
    times: { readonly now: number; readonly sentUntil: number },
  ): Drained | null {
    const news = this.#tables.get(network);
    if (news === undefined) return null;
    const events = news[list].take(packetBudget(roomBytes, { sentUntil: times.sentUntil }));
    const limit = this.#sendLimit(network);
    const sends = list === 'own' ? limit : Math.max(limit, NEIGHBOUR_SENDS);
    for (const event of events) this.#putBack(news[list], event, times.now, sends);
    return asDrained(events);
  }

  /** Takes one stream of unsent events, or returns null. Only `requeue` requeues them. */
  drainStream(network: string, list: NewsList, limitBytes: number): Drained | null {
    const overheadBytes = LARGE_PART_OVERHEAD_BYTES;
    const news = this.#tables.get(network);
    if (news === undefined) return null;
    const events = news[list].take({ overheadBytes, limitBytes, which: 'fresh' });
    return asDrained(events);
  }

  /**
   * Requeues the events of an undeliverable stream for packets, unless newer ones are queued.
   *
   * @param now - returns the current time, which advances between steps
   * @returns a generator that requeues one event per step and yields its size
   */
  *requeue(
    network: string,
    list: NewsList,
    events: readonly WaitingEvent[],
    now: () => number,
  ): Generator<number, void> {
    for (const event of events) {
      const news = this.#tables.get(network);
      if (news === undefined) return;
      if (allLists(news).every((each) => each.get(event.key) === undefined)) {
        const targets = list === 'own' ? [news.own] : [news.next, news.previous];
        const limit = this.#sendLimit(network);
        for (const target of targets) this.#putBack(target, event, now(), limit);
        this.#busy.add(network);
      }
      yield event.message.length;
    }
  }

  /** Length of the longest queue. */
  longest(): number {
    let longest = Math.max(this.#networkEvents.length, this.#nodeEvents.length);
    for (const network of this.#busy) {
      const news = this.#tables.get(network);
      if (news === undefined) continue;
      for (const { length } of allLists(news)) longest = Math.max(longest, length);
    }
    return longest;
  }

  /** Lengths of all lists together. */
  lengths(): { own: number; relay: number; cluster: number } {
    let own = 0;
    let relay = 0;
    for (const network of this.#tables.keys()) {
      own += this.tableLength(network, 'own');
      relay += this.tableLength(network, 'relay');
    }
    return { own, relay, cluster: this.#networkEvents.length + this.#nodeEvents.length };
  }

  /** Events visited or moved in a network's lists. Tests check this instead of elapsed time. */
  work(network: string): number {
    const news = this.#tables.get(network);
    return news === undefined ? 0 : allLists(news).reduce((sum, { work }) => sum + work, 0);
  }

  /** Drops all table queues when the engine stops. */
  clear(): void {
    this.#tables.clear();
    this.#busy.clear();
  }

  #putBack(list: EventList, event: WaitingEvent, now: number, limit: number): void {
    const sends = event.sends + 1;
    if (sends >= limit) return;
    list.put({ ...event, sends, sentAt: now });
    this.ticker?.wake();
  }

  #sendLimit(network: string): number {
    const { attachments, options } = this.#state;
    return retransmitLimit(
      options.retransmitMult,
      attachments.participantCount(networkOf(network)),
    );
  }

  #queueCluster(queue: BroadcastQueue, broadcast: Broadcast): void {
    const { droppedCount } = queue;
    queue.queue(broadcast);
    if (queue.droppedCount > droppedCount) this.#state.limits.reached('maxQueuedEvents');
  }

  #newQueue(): BroadcastQueue {
    const { retransmitMult, limits } = this.#state.options;
    const nodeCount = (): number => this.#state.nodes.activeCount;
    return new BroadcastQueue({ nodeCount, retransmitMult, maxQueued: limits.maxQueuedEvents });
  }
}

function allLists({ own, relay, streamed, next, previous }: TableNews): readonly EventList[] {
  return [own, relay, streamed, next, previous];
}

function noteAck(event: WaitingEvent, from: Side): void {
  event.ackedBy ??= { next: false, previous: false };
  event.ackedBy[from] = true;
}

function packetBudget(roomBytes: number, which: TakeBudget['which']): TakeBudget {
  const limitBytes = roomBytes - COMPOUND_OVERHEAD_BYTES;
  const maxEventBytes = limitBytes - PART_OVERHEAD_BYTES;
  return { overheadBytes: PART_OVERHEAD_BYTES, limitBytes, which, maxEventBytes };
}

function asDrained(events: readonly WaitingEvent[]): Drained | null {
  const [only] = events;
  if (only === undefined) return null;
  // A single event does not need the compound envelope.
  const message =
    events.length === 1 ? only.message : encodeCompoundMessage(events.map((e) => e.message));
  return { message, events };
}

/** Combines network, table and key into one map key. */
export function placeKey({ network, table, key }: EntryAddress): string {
  return tupleKey(network, tupleKey(table, key));
}

/** Combines two strings into a collision-free map key. */
export function tupleKey(first: string, second: string): string {
  return `${first.length}:${first}${second}`;
}
