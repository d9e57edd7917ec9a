import type { Clock, Random, Timer } from '../../runtime/index.ts';
import { Ticker } from '../../runtime/index.ts';
import type { Broadcasts, Drained, NewsList, RepeatList } from './broadcasts.ts';
import type { Membership } from '../config/ports.ts';
import type { TablePacing } from './table-pacing.ts';
import { PACKET_WINDOW_MS } from './table-pacing.ts';
import type { Ring } from './ring.ts';
import { SIDES } from './ring.ts';
import type { StreamSpread } from './stream-gossip.ts';
import { BATCH_BYTES } from './stream-gossip.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Sends table events to members of their network.
 *
 *   news       batched and sent within 4 ms to both ring neighbours and to random members, so that a
 *              few short hops reach every member
 *   ticker     retransmits local writes to random members, and relayed events to any neighbour that
 *              has not sent them back. Each tick covers the whole queue as pacing allows. The ticker
 *              sleeps while there is nothing to retransmit.
 *   streams    used for more than 64 KiB of news, which as packets would be slow and overrun buffers
 *
 * Relaying stops once both neighbours have sent us the event. They are then responsible for their other
 * neighbours. Without loss, each member sends an event once, to three peers. Local writes are always
 * retransmitted, because members may not all know each other yet.
 *
 * Events that arrive by stream are relayed by stream after the whole message is applied. Relaying them
 * slice by slice would trickle them out as packets. Nothing is drained while there are no peers,
 * because each event has a limited number of sends.
 */

const PROMPT_DELAY_MS = 4;
const STREAM_ABOVE_BYTES = 65_536;
const MIN_STREAM_BYTES = 16_384;

/** Yield to the event loop after this many packets, since there may be thousands of networks. */
const TRIES_PER_TURN = 128;

/** Collaborators of {@link TableGossip}. */
export interface GossipParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly membership: Membership;
  readonly state: TableState;
  readonly broadcasts: Broadcasts;
  readonly pacer: TablePacing;
  readonly ring: Ring;
  readonly streams: StreamSpread;
  /** Whether a stream message is still being applied. */
  readonly isApplyingStream: () => boolean;
}

/** The sending side of table gossip. */
export class TableGossip {
  readonly #parts: GossipParts;
  readonly #ticker: Ticker;
  #prompt: Timer | null = null;
  /** Continues the retransmission round that the last tick started. */
  #restOfRound: Timer | null = null;
  /** The round retransmits events last sent at or before this time. */
  #sentUntil = 0;
  /** Networks remaining in the round, and the index of the last one handled. */
  #networksLeft = 0;
  #repeatAt = -1;
  /** Packets attempted in this event loop turn. */
  #tries = 0;
  #isStarted = false;
  #turn = 0;

  constructor(parts: GossipParts) {
    this.#parts = parts;
    this.#ticker = new Ticker(parts, {
      intervalMs: () => parts.state.options.gossipIntervalMs,
      onTick: () => {
        // Skip recent sends, which may still be confirmed. This also limits each event to one send per round.
        this.#sentUntil = parts.clock.now() - parts.state.options.gossipIntervalMs / 2;
        this.#networksLeft = Infinity;
        if (this.#restOfRound === null) this.#repeat();
      },
      isIdle: () => !parts.broadcasts.hasRepeats,
    });
    parts.broadcasts.ticker = this.#ticker;
  }

  start(): void {
    this.#isStarted = true;
    this.#ticker.start();
    this.newsQueued();
  }

  stop(): void {
    this.#isStarted = false;
    this.#ticker.stop();
    this.#prompt?.cancel();
    this.#prompt = null;
    this.#restOfRound?.cancel();
    this.#restOfRound = null;
    this.#parts.streams.stop();
  }

  /** Schedules a send, after a new event was queued or a new peer appeared. */
  newsQueued(): void {
    this.#promptIn(PROMPT_DELAY_MS);
  }

  #promptIn(delayMs: number): void {
    if (this.#prompt !== null || !this.#isStarted) return;
    this.#prompt = this.#parts.clock.schedule(delayMs, () => {
      this.#prompt = null;
      this.#sendNews();
    });
  }

  #sendNews(): void {
    const { broadcasts, pacer } = this.#parts;
    const networks = broadcasts.busyNetworks();
    let isMore = false;
    this.#tries = 0;
    for (let left = networks.length; left > 0; left -= 1) {
      if (this.#tries >= TRIES_PER_TURN) {
        isMore = true;
        break;
      }
      // Networks take turns at being first, so that a busy one does not use up all credit.
      this.#turn = (this.#turn + 1) % networks.length;
      isMore = this.#sendNewsOf(networks[this.#turn] as string) || isMore;
    }
    if (isMore) this.#promptIn(Math.max(PACKET_WINDOW_MS, pacer.msUntilCredit()));
  }

  /** @returns whether any events were deferred */
  #sendNewsOf(network: string): boolean {
    const { broadcasts, ring, pacer } = this.#parts;
    if (ring.peerCount(network) === 0) return false;
    const isOut = (): boolean => !pacer.hasCredit();
    // Local writes always go first.
    this.#spread(network, 'own', STREAM_ABOVE_BYTES);
    while (broadcasts.freshBytes(network, 'own') > 0) {
      if (isOut() || !this.#sendNewsPacket(network)) return true;
    }
    this.#spread(network, 'relay', STREAM_ABOVE_BYTES);
    this.#spreadStreamed(network);
    while (broadcasts.freshBytes(network, 'relay') > 0) {
      if (isOut() || !this.#sendNewsPacket(network)) return true;
    }
    return isOut() && broadcasts.freshBytes(network, 'streamed') > 0;
  }

  #spreadStreamed(network: string): void {
    const { broadcasts, isApplyingStream } = this.#parts;
    if (isApplyingStream()) {
      this.#spread(network, 'streamed', BATCH_BYTES);
      return;
    }
    this.#spread(network, 'streamed', MIN_STREAM_BYTES);
    const leftBytes = broadcasts.freshBytes(network, 'streamed');
    if (leftBytes > 0 && leftBytes <= MIN_STREAM_BYTES) broadcasts.demoteStreamed(network);
  }

  /** Sends batches while there is more than `aboveBytes` and the pace allows. */
  #spread(network: string, list: NewsList, aboveBytes: number): void {
    const { broadcasts, pacer, streams } = this.#parts;
    while (broadcasts.freshBytes(network, list) > aboveBytes && pacer.hasCredit()) {
      if (!streams.spread(network, list)) return;
    }
  }

  /** @returns false if a recipient is at its packet limit or nothing could be drained */
  #sendNewsPacket(network: string): boolean {
    const { broadcasts, clock, membership, pacer, random, ring, state } = this.#parts;
    this.#tries += 1;
    const neighbours = ring.neighbours(network);
    const served = SIDES.filter((side) => neighbours[side] !== null).length;
    const others = ring.random(
      random,
      network,
      Math.max(0, state.options.gossipNodes - served),
      'neighbours',
    );
    const all = [...SIDES.flatMap((side) => neighbours[side] ?? []), ...others];
    if (!pacer.hasRoomFor(all)) return false;
    const room = membership.packetRoomBytes();
    const drained = broadcasts.drainNews(network, room, neighbours, clock.now());
    if (drained === null) return false;
    // Also send to a neighbour that has the event. That acts as our acknowledgement.
    this.#send(all, drained);
    return true;
  }

  /** Retransmits queued events, least often sent first, over several event loop turns if needed. */
  #repeat(): void {
    const { broadcasts, clock } = this.#parts;
    this.#restOfRound = null;
    this.#tries = 0;
    const networks = broadcasts.busyNetworks();
    let left = Math.min(this.#networksLeft, networks.length);
    let isMore = false;
    for (; left > 0 && this.#tries < TRIES_PER_TURN; left -= 1) {
      this.#repeatAt = (this.#repeatAt + 1) % networks.length;
      isMore = this.#repeatOf(networks[this.#repeatAt] as string) || isMore;
    }
    this.#networksLeft = isMore ? networks.length : left;
    if (this.#networksLeft === 0) return;
    this.#restOfRound = clock.schedule(PACKET_WINDOW_MS, () => {
      this.#repeat();
    });
  }

  /** @returns whether any events were deferred */
  #repeatOf(network: string): boolean {
    const { broadcasts, random, ring, state } = this.#parts;
    const neighbours = ring.neighbours(network);
    if (neighbours.next !== null && neighbours.previous === null) broadcasts.joinSides(network);
    let isMore = false;
    // Neighbours go first, because the ring guarantees that every member is reached.
    for (const side of SIDES) {
      const name = neighbours[side];
      if (name !== null) isMore = this.#repeatList(network, side, () => [name]) || isMore;
    }
    const randomPeers = (): readonly string[] =>
      ring.random(random, network, state.options.gossipNodes, 'all');
    return this.#repeatList(network, 'own', randomPeers) || isMore;
  }

  /** @returns whether any events were deferred */
  #repeatList(network: string, list: RepeatList, choosePeers: () => readonly string[]): boolean {
    const { broadcasts, clock, membership, pacer } = this.#parts;
    const room = Math.max(1, membership.packetRoomBytes());
    while (broadcasts.repeatBytes(network, list) > 0) {
      this.#tries += 1;
      const peers = choosePeers();
      if (peers.length === 0) return false;
      if (!pacer.hasSpareCredit() || !pacer.hasRoomFor(peers)) return true;
      const times = { now: clock.now(), sentUntil: this.#sentUntil };
      const drained = broadcasts.drainRepeats(network, list, room, times);
      if (drained === null) return false;
      this.#send(peers, drained);
    }
    return false;
  }

  #send(peers: readonly string[], { message, events }: Drained): void {
    const { membership, pacer, state } = this.#parts;
    membership.sendPackets(peers, message);
    for (const peer of peers) pacer.notePacket(peer);
    pacer.spend(message.length * peers.length);
    state.counters.add('tables.sent.packets', peers.length);
    state.counters.add('tables.sent.events', events.length * peers.length);
    state.counters.add('tables.sent.bytes', message.length * peers.length);
  }
}
