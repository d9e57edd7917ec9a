import type { Space, TableEventReader } from '../../../codec/index.ts';
import { GOSSIP_TYPE, wrapGossip } from '../../../codec/index.ts';
import type { Address, Timer } from '../../../runtime/index.ts';
import { randomBelow, Ticker } from '../../../runtime/index.ts';
import type { LateJoiners } from '../../older/index.ts';
import { GoPacing, isGo } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';
import { PACKET_WINDOW_MS } from '../../replica/peers/pacing.ts';
import type { EntryPlace } from '../../store/entry.ts';
import { networkOf, spacesOf } from '../../store/spaces.ts';
import type { Links } from '../../links/links.ts';
import { Outboxes } from '../outboxes/outboxes.ts';
import type { OnUndeliverable } from '../without-links/one-way-streams.ts';
import { currentWrite, messageOf } from '../../replica/write.ts';
import type { FreshList, RepeatList, WaitingEvent } from './broadcasts.ts';
import { Broadcasts, EVENT_OVERHEAD_BYTES } from './broadcasts.ts';
import { HeavyWrites, writeOf } from './heavy-writes.ts';
import { SIDES } from './name-order.ts';

/*
 * Sends table events to members of their network.
 *
 *   fresh      batched and sent within 4 ms to both circle neighbours and to random members, so that a
 *              few short hops reach every member
 *   ticker     retransmits local writes to random members, and relayed events to any neighbour that
 *              has not sent them back. Each tick covers the whole queue as pacing allows. The ticker
 *              sleeps while there is nothing to retransmit.
 *   heavy      large values, writes to a busy space, and more than 64 KiB of fresh events, which as packets
 *              would be slow and overrun buffers, go over connections (`heavy-writes.ts`)
 *
 * Relaying stops once both neighbours have sent us the event. They are then responsible for their other
 * neighbours. Without loss, each member sends an event once, to three peers. Local writes are always
 * retransmitted, because members may not all know each other yet.
 *
 * Events that arrive by stream are relayed in a batch after the whole message is applied. Relaying them
 * slice by slice would trickle them out as packets. Nothing is drained while there are no peers,
 * because each event has a limited number of sends.
 */

type Context = ConstructorParameters<typeof Outboxes>[0] &
  ConstructorParameters<typeof Broadcasts>[0] &
  Uses<'random' | 'slices'>;

const PROMPT_DELAY_MS = 4;
/** The first local write after a pause waits less, since it is rarely followed by others to batch it with. */
const FIRST_DELAY_MS = 1;
const STREAM_ABOVE_BYTES = 65_536;
const MIN_STREAM_BYTES = 16_384;
const BATCH_BYTES = 262_144;

/** A backlog is handed to connections in steps of this size. */
const SPREAD_BYTES = 524_288;

/** Yield to the event loop after this many packets, since there may be thousands of networks. */
const TRIES_PER_TURN = 128;

/** Above this relay queue length, bulk-synced events are not relayed. Later syncs spread them. */
const MAX_RELAYED_ON_SYNC = 16_384;

/**
 * How an event arrived: gossip by packet or stream, over a link from its writer or from a relay, a bulk sync,
 * a repair after a table comparison, or a push/pull. What came from its writer by link or in a repair is relayed
 * only if some member cannot compare tables. The copy in a packet is then stale here, and would go no further.
 */
export type EventPath =
  'gossip' | 'stream' | 'link' | 'relay-link' | 'bulk-sync' | 'repair' | 'push-pull';

/** The sending side of table gossip. */
export class TableGossip {
  /** The queue of each space, from its first event on. */
  readonly queues: Map<string, Broadcasts> = new Map();
  readonly outboxes: Outboxes;
  /** Received stream messages that are still being applied. */
  incomingStreams = 0;
  readonly #state: Context;
  readonly #lateJoiners: LateJoiners;
  /** The queues with events, so that idle ones are never scanned. Emptied ones are removed lazily. */
  readonly #busy = new Set<Broadcasts>();
  /** The queues that wait for their turn to send fresh events, and to retransmit. */
  readonly #due = { fresh: new Set<Broadcasts>(), repeats: new Set<Broadcasts>() };
  readonly #ticker: Ticker;
  readonly #goPacing: GoPacing;
  #prompt: Timer | null = null;
  /** Continues the retransmission round that the last tick started. */
  #restOfRound: Timer | null = null;
  /** The round retransmits events last sent at or before this time. */
  #sentUntil = 0;
  /** Packets attempted in this event loop turn. */
  #tries = 0;
  #sentPackets = 0;
  #isStarted = false;

  constructor(state: Context, links: Links, lateJoiners: LateJoiners) {
    this.#state = state;
    this.#lateJoiners = lateJoiners;
    this.#goPacing = new GoPacing(state);
    this.outboxes = new Outboxes(state, links, (writes, way) => {
      state.slices.run(this.#takeBack(writes, way));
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
    this.outboxes.stop();
    this.#lateJoiners.stop();
    this.queues.clear();
    for (const queues of [this.#busy, this.#due.fresh, this.#due.repeats]) queues.clear();
  }

  participantAdded(network: string, node: string): void {
    this.sendSoon();
    this.outboxes.participantAdded(network, node);
    this.#lateJoiners.participantAdded(network, node);
  }

  /** Drops the queues of a network. */
  closeNetwork(network: string): void {
    for (const space of spacesOf(network)) this.queues.delete(space);
    this.outboxes.closeNetwork(network);
  }

  /** Size of the largest table event that fits in a packet. */
  get eventRoomBytes(): number {
    return this.#state.membership.sender.packetRoomBytes - EVENT_OVERHEAD_BYTES;
  }

  /** Publishes a local write. */
  publish(address: EntryPlace, message: Uint8Array): void {
    const { counters, options } = this.#state;
    const queue = this.#queueOf(address.space);
    const { circle, heavy } = queue;
    if (message.length <= this.eventRoomBytes) {
      heavy.count();
      if (heavy.sendIfBusy(address, message, circle)) return queue.forget(address);
      const isFirst = queue.lists.own.length === 0;
      queue.add('own', address, message);
      this.outboxes.noteGossiped(address);
      this.#busy.add(queue);
      this.sendSoon(isFirst ? FIRST_DELAY_MS : PROMPT_DELAY_MS);
    } else if (options.oversize === 'reliable') {
      this.#lateJoiners.noteLargeWrite();
      if (circle.peers.length > 0) counters.add('tables.oversize.events');
      queue.forget(address);
      heavy.sendLarge(address, message, circle);
    } else {
      counters.add('tables.oversize.bulkOnly');
      this.outboxes.noteBypassed(networkOf(address.space));
    }
  }

  /**
   * Relays a peer's write the way it arrived. It keeps its original bytes, so that unknown fields survive.
   * A Go node sends large values only in bulk syncs, so the first member that gets one passes it on.
   *
   * @param from - the packet's source address
   */
  relay(event: TableEventReader, path: EventPath, from?: Address): void {
    const { clock, counters, options } = this.#state;
    const queue = this.#queueOf(event.space);
    const isSynced = path === 'bulk-sync';
    if (!isSynced && path !== 'repair') queue.heavy.count();
    if ((path === 'repair' || path === 'link') && queue.circle.allCompare) return;
    if (isSynced && queue.relayLength > MAX_RELAYED_ON_SYNC) {
      counters.add('tables.relay.skipped');
      return;
    }
    const message = wrapGossip(GOSSIP_TYPE.tableEvent, event.encoded());
    if (path === 'relay-link' && queue.heavy.canRelay(queue.circle)) {
      counters.add('tables.relayed');
      queue.forget(event);
      queue.heavy.send([writeOf(event, message, clock.now())], queue.circle, false);
    } else if (message.length <= this.eventRoomBytes) {
      queue.add(path === 'gossip' ? 'relay' : 'streamed', event, message, from);
      counters.add('tables.relayed');
      this.#busy.add(queue);
      this.sendSoon();
    } else if (isSynced && isGo(this.#state, event.owner) && options.oversize === 'reliable') {
      counters.add('tables.oversize.events');
      queue.heavy.sendLarge(event, message, queue.circle, event.owner);
    }
  }

  /** Schedules a send, after a new event was queued or a new peer appeared. */
  sendSoon(delayMs: number = PROMPT_DELAY_MS): void {
    if (this.#prompt !== null || !this.#isStarted || this.#busy.size === 0) return;
    this.#prompt = this.#state.life.after(delayMs, () => this.#sendFresh());
  }

  #queueOf(space: Space): Broadcasts {
    let queue = this.queues.get(space);
    if (queue === undefined) {
      queue = new Broadcasts(
        this.#state,
        space,
        new HeavyWrites(this.#state, this.outboxes, space),
      );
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
    if (this.#spread(queue, 'own', STREAM_ABOVE_BYTES)) return true;
    while (own.freshBytes > 0) if (!this.#sendFreshPacket(queue)) return true;
    if (this.#spread(queue, 'relay', STREAM_ABOVE_BYTES)) return true;
    const isComplete = this.incomingStreams === 0;
    if (this.#spread(queue, 'streamed', isComplete ? MIN_STREAM_BYTES : BATCH_BYTES)) return true;
    // A remainder that does not justify a connection, or that none can be had for, goes by packet.
    if (isComplete) {
      for (const event of streamed.take()) relay.put(event);
    }
    while (relay.freshBytes > 0) if (!this.#sendFreshPacket(queue)) return true;
    return false;
  }

  /**
   * Hands a batch of fresh events to connections, if a list has more than `aboveBytes`.
   *
   * @returns whether enough remains for another batch, which waits for the next turn
   */
  #spread(queue: Broadcasts, list: FreshList, aboveBytes: number): boolean {
    if (queue.lists[list].freshBytes <= aboveBytes) return false;
    const { circle, heavy, space } = queue;
    const isDirect = list === 'own' && heavy.isDirect(circle);
    if (!isDirect && !heavy.canRelay(circle)) return false;
    const at = this.#state.clock.now();
    const events = queue.takeBatch(list, SPREAD_BYTES);
    const writes = events.map(({ table, key, message }) => ({ space, table, key, message, at }));
    heavy.send(writes, circle, isDirect);
    return queue.lists[list].freshBytes > aboveBytes;
  }

  /** Takes back writes that a member did not get, one per step: there may be many. */
  *#takeBack(...[writes, way]: Parameters<OnUndeliverable>): Generator<number, void> {
    const state = this.#state;
    for (const queued of writes) {
      const queue = this.queues.get(queued.space);
      const write = currentWrite(state, queued, state.clock.now());
      yield queued.message.length;
      if (queue === undefined || write === null) continue;
      if (way === 'next-relay' && queue.heavy.reroute(write, queue.circle)) continue;
      if (write.message.length > this.eventRoomBytes) {
        state.counters.add('tables.oversize.failed');
        continue;
      }
      queue.requeue(way === 'own' ? 'own' : 'relay', write);
      this.#busy.add(queue);
      this.#ticker.wake();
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
    if (!this.#hasRoomFor(recipients) || !this.#send(recipients, queue.takeFresh())) return false;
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
      if (!pacer.hasSpareCredit() || !this.#hasRoomFor(recipients)) return true;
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

  #hasRoomFor(peers: readonly string[]): boolean {
    return this.#state.pacer.hasRoomFor(peers) && this.#goPacing.hasRoomFor(peers);
  }

  /** @returns false if there are no events */
  #send(peers: readonly string[], events: readonly WaitingEvent[]): boolean {
    if (events.length === 0) return false;
    const { counters, membership, pacer } = this.#state;
    const message = messageOf(events);
    membership.sender.sendToMembers(peers, message);
    this.#sentPackets += 1;
    for (const peer of peers) {
      pacer.notePacket(peer);
      this.#goPacing.notePacket(peer);
    }
    pacer.spend(message.length * peers.length);
    counters.add('tables.sent.packets', peers.length);
    counters.add('tables.sent.events', events.length * peers.length);
    counters.add('tables.sent.bytes', message.length * peers.length);
    return true;
  }
}
