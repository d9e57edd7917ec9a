import type { TableEventReader } from '../../codec/index.ts';
import { GOSSIP_TYPE, wrapGossip } from '../../codec/index.ts';
import type { Address, Timer } from '../../runtime/index.ts';
import { randomBelow, Ticker } from '../../runtime/index.ts';
import type { Uses } from '../context.ts';
import { PACKET_WINDOW_MS } from '../peers/pacing.ts';
import type { EntryAddress } from '../store/entry.ts';
import { spacesOf } from '../store/spaces.ts';
import type { FreshList, RepeatList, WaitingEvent } from './broadcasts.ts';
import { Broadcasts, EVENT_OVERHEAD_BYTES, messageOf } from './broadcasts.ts';
import type { LargeEventSender } from './large-events.ts';
import { SIDES } from './name-order.ts';
import type { Batch } from './stream-gossip.ts';
import { BATCH_BYTES, StreamGossip } from './stream-gossip.ts';

/*
 * Sends table events to members of their network.
 *
 *   fresh      batched and sent within 4 ms to both circle neighbours and to random members, so that a
 *              few short hops reach every member
 *   ticker     retransmits local writes to random members, and relayed events to any neighbour that
 *              has not sent them back. Each tick covers the whole queue as pacing allows. The ticker
 *              sleeps while there is nothing to retransmit.
 *   streams    used for more than 64 KiB of fresh events, which as packets would be slow and overrun buffers
 *
 * Relaying stops once both neighbours have sent us the event. They are then responsible for their other
 * neighbours. Without loss, each member sends an event once, to three peers. Local writes are always
 * retransmitted, because members may not all know each other yet.
 *
 * Events that arrive by stream are relayed by stream after the whole message is applied. Relaying them
 * slice by slice would trickle them out as packets. Nothing is drained while there are no peers,
 * because each event has a limited number of sends.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'counters'
  | 'life'
  | 'limits'
  | 'localName'
  | 'membership'
  | 'nodes'
  | 'options'
  | 'pacer'
  | 'random'
  | 'slices'
>;

const PROMPT_DELAY_MS = 4;
/** The first local write after a pause waits less, since it is rarely followed by others to batch it with. */
const FIRST_DELAY_MS = 1;
const STREAM_ABOVE_BYTES = 65_536;
const MIN_STREAM_BYTES = 16_384;

/** Yield to the event loop after this many packets, since there may be thousands of networks. */
const TRIES_PER_TURN = 128;

/** Above this relay queue length, bulk-synced events are not relayed. Later syncs spread them. */
const MAX_RELAYED_ON_SYNC = 16_384;

/**
 * How an event arrived: gossip by packet or stream, a bulk sync, a repair after a table comparison, or
 * a push/pull. Gossip and bulk-synced table events are relayed. Repairs are relayed only if some member
 * cannot compare tables.
 */
export type EventPath = 'gossip' | 'stream' | 'bulk-sync' | 'repair' | 'push-pull';

/** The sending side of table gossip. */
export class TableGossip {
  /** The queue of each space, from its first event on. */
  readonly queues: Map<string, Broadcasts> = new Map();
  readonly streams: StreamGossip;
  /** Received stream messages that are still being applied. */
  incomingStreams = 0;
  readonly #state: Context;
  readonly #largeEvents: LargeEventSender;
  /** The queues with events, so that idle ones are never scanned. Emptied ones are removed lazily. */
  readonly #busy = new Set<Broadcasts>();
  /** The queues that wait for their turn to send fresh events, and to retransmit. */
  readonly #due = { fresh: new Set<Broadcasts>(), repeats: new Set<Broadcasts>() };
  readonly #ticker: Ticker;
  #prompt: Timer | null = null;
  /** Continues the retransmission round that the last tick started. */
  #restOfRound: Timer | null = null;
  /** The round retransmits events last sent at or before this time. */
  #sentUntil = 0;
  /** Packets attempted in this event loop turn. */
  #tries = 0;
  #sentPackets = 0;
  #isStarted = false;

  constructor(state: Context, largeEvents: LargeEventSender) {
    this.#state = state;
    this.#largeEvents = largeEvents;
    this.streams = new StreamGossip(state, (batch) => {
      state.slices.run(this.#requeue(batch));
    });
    this.#ticker = new Ticker(state, {
      intervalMs: () => state.options.gossipIntervalMs,
      onTick: () => {
        // Skip recent sends, which may still be confirmed. This also limits each event to one send per round.
        this.#sentUntil = state.clock.now() - state.options.gossipIntervalMs / 2;
        for (const queue of this.#busyQueues()) this.#due.repeats.add(queue);
        if (this.#restOfRound === null) this.#repeat();
      },
      isIdle: () => !this.#busyQueues().some((queue) => queue.hasRepeats),
    });
  }

  start(): void {
    this.#isStarted = true;
    this.#ticker.start();
    this.sendSoon();
  }

  stop(): void {
    this.#ticker.stop();
    this.streams.stop();
    this.queues.clear();
    for (const queues of [this.#busy, this.#due.fresh, this.#due.repeats]) queues.clear();
  }

  /** Drops the queues of a network. */
  closeNetwork(network: string): void {
    for (const space of spacesOf(network)) this.queues.delete(space);
  }

  /** Size of the largest table event that fits in a packet. */
  get eventRoomBytes(): number {
    return this.#state.membership.sender.packetRoomBytes - EVENT_OVERHEAD_BYTES;
  }

  /** Publishes a local write. */
  publish(address: EntryAddress, message: Uint8Array): void {
    const { counters, options } = this.#state;
    const queue = this.#queueOf(address.network);
    if (message.length <= this.eventRoomBytes) {
      const isFirst = queue.lists.own.length === 0;
      queue.add('own', address, message);
      this.#busy.add(queue);
      this.sendSoon(isFirst ? FIRST_DELAY_MS : PROMPT_DELAY_MS);
    } else if (options.oversize === 'reliable') {
      this.#largeEvents.send(address, message, queue.circle);
    } else counters.add('tables.oversize.bulkOnly');
  }

  /**
   * Relays a peer's write the way it arrived, by packet or by stream. It keeps its original bytes, so that
   * unknown fields survive. For large events, see `large-events.ts`.
   *
   * @param from - the packet's source address
   */
  relay(event: TableEventReader, path: EventPath, from?: Address): void {
    const { counters, nodes, options } = this.#state;
    const queue = this.#queueOf(event.network);
    if (path === 'repair' && queue.circle.allCompare) return;
    const isSynced = path === 'bulk-sync';
    if (isSynced && queue.relayLength > MAX_RELAYED_ON_SYNC) {
      counters.add('tables.relay.skipped');
      return;
    }
    const message = wrapGossip(GOSSIP_TYPE.tableEvent, event.encoded());
    if (message.length <= this.eventRoomBytes) {
      queue.add(path === 'gossip' ? 'relay' : 'streamed', event, message, from);
      counters.add('tables.relayed');
      this.#busy.add(queue);
      this.sendSoon();
    } else if (isSynced && nodes.isForeign(event.owner) && options.oversize === 'reliable') {
      this.#largeEvents.send(event, message, queue.circle, event.owner);
    }
  }

  /** Schedules a send, after a new event was queued or a new peer appeared. */
  sendSoon(delayMs: number = PROMPT_DELAY_MS): void {
    if (this.#prompt !== null || !this.#isStarted || this.#busy.size === 0) return;
    this.#prompt = this.#state.life.after(delayMs, () => this.#sendFresh());
  }

  #queueOf(space: string): Broadcasts {
    let queue = this.queues.get(space);
    if (queue === undefined) {
      queue = new Broadcasts(this.#state, space);
      this.queues.set(space, queue);
    }
    return queue;
  }

  #busyQueues(): readonly Broadcasts[] {
    for (const queue of this.#busy) {
      const isClosed = this.queues.get(queue.space) !== queue;
      if (isClosed || queue.longest === 0) this.#busy.delete(queue);
    }
    return [...this.#busy];
  }

  /**
   * Serves queues for one event loop turn. A queue that defers events goes to the back. Those that sent
   * packets go last, or one busy network would always use up a peer's window.
   *
   * @returns whether all are done
   */
  #takeTurns(due: Set<Broadcasts>, defers: (queue: Broadcasts) => boolean): boolean {
    this.#tries = 0;
    const served: Broadcasts[] = [];
    for (const queue of [...due]) {
      // The queues that got no credit are first next time.
      if (this.#tries >= TRIES_PER_TURN || !this.#state.pacer.hasCredit()) break;
      due.delete(queue);
      const sentBefore = this.#sentPackets;
      if (this.queues.get(queue.space) !== queue || !defers(queue)) continue;
      if (this.#sentPackets > sentBefore) served.push(queue);
      else due.add(queue);
    }
    for (const queue of served) due.add(queue);
    return due.size === 0;
  }

  #sendFresh(): void {
    this.#prompt = null;
    for (const queue of this.#busyQueues()) this.#due.fresh.add(queue);
    if (this.#takeTurns(this.#due.fresh, (queue) => this.#sendFreshOf(queue))) return;
    this.sendSoon(Math.max(PACKET_WINDOW_MS, this.#state.pacer.msUntilCredit()));
  }

  /** @returns whether any events were deferred */
  #sendFreshOf(queue: Broadcasts): boolean {
    if (queue.circle.peers.length === 0) return false;
    const { own, relay, streamed } = queue.lists;
    // Local writes always go first.
    this.#spread(queue, 'own', STREAM_ABOVE_BYTES);
    while (own.freshBytes > 0) if (!this.#sendFreshPacket(queue)) return true;
    this.#spread(queue, 'relay', STREAM_ABOVE_BYTES);
    const isComplete = this.incomingStreams === 0;
    this.#spread(queue, 'streamed', isComplete ? MIN_STREAM_BYTES : BATCH_BYTES);
    // A remainder that does not justify a stream goes by packet.
    if (isComplete && streamed.freshBytes <= MIN_STREAM_BYTES) {
      for (const event of streamed.take()) relay.put(event);
    }
    while (relay.freshBytes > 0) if (!this.#sendFreshPacket(queue)) return true;
    return !this.#state.pacer.hasCredit() && streamed.freshBytes > 0;
  }

  /** Sends batches by stream while there is more than `aboveBytes` and the pace allows. */
  #spread(queue: Broadcasts, list: FreshList, aboveBytes: number): void {
    while (queue.lists[list].freshBytes > aboveBytes && this.#state.pacer.hasCredit()) {
      const events = queue.takeBatch(list, BATCH_BYTES);
      if (events.length === 0) return;
      this.streams.spread({ queue, list, events, message: messageOf(events) });
    }
  }

  /** Falls back to packets, one event per step: a member that is gone leaves many large batches. */
  *#requeue({ queue, list, events }: Batch): Generator<number, void> {
    for (const event of events) {
      queue.requeue(list, event);
      this.#busy.add(queue);
      this.#ticker.wake();
      yield event.message.length;
    }
  }

  /** @returns false if the pace allows no packet or no event fits */
  #sendFreshPacket(queue: Broadcasts): boolean {
    const { pacer } = this.#state;
    if (!pacer.hasCredit()) return false;
    this.#tries += 1;
    const { next, previous, peers } = queue.circle;
    // A neighbour that has the event gets it too. That acts as our acknowledgement.
    const neighbours = [next, previous].filter((name) => name !== undefined);
    const recipients = this.#choose(peers, neighbours);
    if (!pacer.hasRoomFor(recipients) || !this.#send(recipients, queue.takeFresh())) return false;
    if (queue.hasRepeats) this.#ticker.wake();
    return true;
  }

  /** Retransmits queued events, least often sent first, over several event loop turns if needed. */
  #repeat(): void {
    const isDone = this.#takeTurns(this.#due.repeats, (queue) => {
      const { circle } = queue;
      if (circle.next !== undefined && circle.previous === undefined) queue.joinSides();
      // Neighbours go first, because the circle guarantees that every member is reached.
      const lists = [...SIDES.filter((side) => circle[side] !== undefined), 'own' as const];
      return lists.map((list) => this.#repeatList(queue, list)).includes(true);
    });
    this.#restOfRound = isDone
      ? null
      : this.#state.life.after(PACKET_WINDOW_MS, () => this.#repeat());
  }

  /** Retransmits to a neighbour, or else to random members. @returns whether any events were deferred */
  #repeatList(queue: Broadcasts, list: RepeatList): boolean {
    const neighbour = list === 'own' ? undefined : queue.circle[list];
    const { pacer } = this.#state;
    while (queue.lists[list].repeatBytes > 0) {
      this.#tries += 1;
      const recipients =
        neighbour === undefined ? this.#choose(queue.circle.peers, []) : [neighbour];
      if (recipients.length === 0) return false;
      if (!pacer.hasSpareCredit() || !pacer.hasRoomFor(recipients)) return true;
      if (!this.#send(recipients, queue.takeRepeats(list, this.#sentUntil))) return false;
    }
    return false;
  }

  /** Returns the neighbours, which are the ends of `peers`, and random others up to `gossipNodes`. */
  #choose(peers: readonly string[], neighbours: readonly string[]): string[] {
    const { options, random } = this.#state;
    const chosen = [...neighbours];
    const wanted = options.gossipNodes - neighbours.length;
    // The neighbours' neighbours get the event with the next hop anyway. Skip them if enough others remain.
    const skipped = neighbours.length === 2 && peers.length - 4 > wanted ? 4 : neighbours.length;
    const first = Math.ceil(skipped / 2);
    const others = peers.length - skipped;
    // Floyd's sampling algorithm: one draw per result, whatever the size of the circle.
    for (let last = Math.max(0, others - wanted); last < others; last += 1) {
      const drawn = peers[first + randomBelow(random, last + 1)] as string;
      chosen.push(chosen.includes(drawn) ? (peers[first + last] as string) : drawn);
    }
    return chosen;
  }

  /** @returns false if there are no events */
  #send(peers: readonly string[], events: readonly WaitingEvent[]): boolean {
    if (events.length === 0) return false;
    const { counters, membership, pacer } = this.#state;
    const message = messageOf(events);
    membership.sender.sendToMembers(peers, message);
    this.#sentPackets += 1;
    for (const peer of peers) pacer.notePacket(peer);
    pacer.spend(message.length * peers.length);
    counters.add('tables.sent.packets', peers.length);
    counters.add('tables.sent.events', events.length * peers.length);
    counters.add('tables.sent.bytes', message.length * peers.length);
    return true;
  }
}
