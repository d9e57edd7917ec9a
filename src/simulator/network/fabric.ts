import type { Address, Clock, Random } from '../../runtime/index.ts';
import { Counters, randomFraction } from '../../runtime/index.ts';
import { VirtualClock } from '../time/clock.ts';
import { QueuedEvent } from '../time/event-queue.ts';
import { Links } from './paths.ts';

/*
 * Carries copies of bytes between hosts, with delay, duplication and loss.
 *
 * Each random decision draws from one seeded generator at send time, in a fixed order, and only if
 * its rate is above 0. Cuts are checked on both send and arrival, so packets in flight are lost too.
 */

/** Observes every datagram as it is sent. Must not modify the bytes. */
export type PacketObserver = (from: Address, to: Address, bytes: Uint8Array) => void;

/** Called for every datagram as it is sent. Return true to drop it. */
export type PacketFilter = (from: Address, to: Address, bytes: Uint8Array) => boolean;

/**
 * Filters incoming connections like a firewall. Return true to drop the attempt silently, or
 * `refuse` to act like a closed port.
 */
export type DialFilter = (fromHost: string, to: Address) => boolean | 'refuse';

/** Send queue size of a host with limited bandwidth. Further packets are dropped. */
const UPLINK_QUEUE_BYTES = 1024 * 1024;

/** Packet copies share slabs of this size. Packets over `MAX_PIECE_BYTES` get their own array. */
const SLAB_BYTES = 65_536;
const MAX_PIECE_BYTES = 4_096;

/** Source ports of outgoing streams, below the range that listeners pick from. */
const FIRST_STREAM_PORT = 32_768;
const STREAM_PORT_COUNT = 16_384;

/** Receives a copy of a packet on arrival. */
export type PacketDelivery = (from: Address, to: Address, bytes: Uint8Array) => void;

/** A packet in flight. It is its own arrival event, which saves thousands of allocations per second. */
class InFlightPacket extends QueuedEvent {
  readonly #fabric: Fabric;
  readonly #from: Address;
  readonly #to: Address;
  readonly #bytes: Uint8Array;
  readonly #deliver: PacketDelivery;

  constructor(
    ...[fabric, from, to, bytes, deliver]: readonly [
      fabric: Fabric,
      from: Address,
      to: Address,
      bytes: Uint8Array,
      deliver: PacketDelivery,
    ]
  ) {
    super();
    this.#fabric = fabric;
    this.#from = from;
    this.#to = to;
    this.#bytes = bytes;
    this.#deliver = deliver;
  }

  override fire(): void {
    const { links, counters } = this.#fabric;
    if (links.isCut(this.#from.host, this.#to.host, 'packets')) counters.add('packets.cut');
    else this.#deliver(this.#from, this.#to, this.#bytes);
  }
}

/** The state shared by all transports of a network. */
export class Fabric {
  readonly clock: Clock;
  readonly links: Links = new Links();
  readonly counters: Counters = new Counters();
  readonly #random: Random;
  readonly #uplinks = new Map<string, Uplink>();
  #slab = new Uint8Array(SLAB_BYTES);
  #slabUsed = 0;
  #streamCount = 0;
  #heldUntil = -Infinity;
  observe: PacketObserver | null = null;
  /** Sees both ends of every stream as it opens. */
  observeStream: ((from: Address, to: Address) => void) | null = null;
  drop: PacketFilter | null = null;
  dropDial: DialFilter | null = null;
  /** Whether a connection is reset as soon as it is meant to stay open. */
  refusesLinks = false;

  constructor(clock: Clock, random: Random) {
    this.clock = clock;
    this.#random = random;
  }

  /** Limits what a host sends, packets and streams together; null lifts the limit. */
  setBandwidth(host: string, bytesPerSecond: number | null): void {
    if (bytesPerSecond === null) this.#uplinks.delete(host);
    else this.#uplinks.set(host, new Uplink(this.clock, bytesPerSecond));
  }

  /** What a host's uplink carries in a time. Infinity if it has no limit. */
  bytesWithin(host: string, durationMs: number): number {
    return Math.floor((this.#uplinks.get(host)?.bytesPerMs ?? Infinity) * durationMs);
  }

  /**
   * Sends a datagram. The bytes are copied here, and again for a duplicate.
   *
   * @param deliver - runs once, twice or never
   */
  carryPacket(from: Address, to: Address, bytes: Uint8Array, deliver: PacketDelivery): void {
    const { counters } = this;
    counters.add('packets.sent');
    counters.add('packets.bytes', bytes.length);
    this.observe?.(from, to, bytes);
    if (this.drop?.(from, to, bytes) === true) {
      counters.add('packets.dropped');
      return;
    }
    const uplink = this.#uplinks.get(from.host);
    if (uplink !== undefined && uplink.backlogBytes() > UPLINK_QUEUE_BYTES) {
      counters.add('packets.overflowed');
      return;
    }
    const queuedMs = uplink?.reserve(bytes.length) ?? 0;
    if (this.links.isCut(from.host, to.host, 'packets')) {
      counters.add('packets.cut');
      return;
    }
    const link = this.links.settings(from.host, to.host);
    if (bytes.length > link.maxPacketBytes) {
      counters.add('packets.tooLarge');
      return;
    }
    if (this.#chance(link.lossRate)) {
      counters.add('packets.lost');
      return;
    }
    const cloggedMs = this.links.clogDelay(from.host, to.host, this.clock.now());
    if (cloggedMs > 0) counters.add('packets.clogged');
    if (link.jitterMs > 0) counters.add('packets.jittered');
    const copies = this.#chance(link.duplicateRate) ? 2 : 1;
    if (copies === 2) counters.add('packets.duplicated');
    for (let copy = 0; copy < copies; copy += 1) {
      const heldMs = this.#chance(link.reorderRate) ? link.reorderMs : 0;
      if (heldMs > 0) counters.add('packets.reordered');
      const travelMs = link.latencyMs + this.#jitter(link.jitterMs) + heldMs;
      const delayMs = queuedMs + cloggedMs + travelMs;
      if (queuedMs + cloggedMs > 0) this.holds(delayMs);
      const packet = new InFlightPacket(this, from, to, this.#copy(bytes), deliver);
      const { clock } = this;
      if (clock instanceof VirtualClock) clock.enqueue(delayMs, 0, packet);
      else clock.schedule(delayMs, () => packet.fire());
    }
  }

  /** The time by which all traffic delayed by clogs, uplinks and lost stream packets so far will have arrived. */
  get heldUntil(): number {
    return this.#heldUntil;
  }

  /** Milliseconds until stream bytes sent now arrive, including the wait for bandwidth. */
  streamDelay(from: string, to: string, sizeBytes: number): number {
    const queuedMs = this.#uplinks.get(from)?.reserve(sizeBytes) ?? 0;
    const cloggedMs = this.links.clogDelay(from, to, this.clock.now());
    const link = this.links.settings(from, to);
    const delayMs = queuedMs + cloggedMs + link.latencyMs + this.#jitter(link.jitterMs);
    if (cloggedMs > 0) this.counters.add('streams.clogged');
    if (queuedMs + cloggedMs > 0) this.holds(delayMs);
    return delayMs;
  }

  /** Draws how many of a stream's packets are lost. */
  lostStreamPackets(from: string, to: string, packets: number): number {
    const { streamLossRate = 0 } = this.links.settings(from, to);
    if (streamLossRate === 0) return 0;
    let lost = 0;
    for (let n = 0; n < packets; n += 1) if (this.#chance(streamLossRate)) lost += 1;
    if (lost > 0) this.counters.add('streams.lost', lost);
    return lost;
  }

  /** The mean time there and back between two hosts. */
  roundTripMs(a: string, b: string): number {
    const [there, back] = [this.links.settings(a, b), this.links.settings(b, a)];
    return there.latencyMs + back.latencyMs + (there.jitterMs + back.jitterMs) / 2;
  }

  /** Records that some traffic will arrive only after this delay. */
  holds(delayMs: number): void {
    this.#heldUntil = Math.max(this.#heldUntil, this.clock.now() + delayMs);
  }

  /** Picks the source port of an outgoing stream. Any port works, since nothing listens on it. */
  nextStreamPort(): number {
    this.#streamCount += 1;
    return FIRST_STREAM_PORT + (this.#streamCount % STREAM_PORT_COUNT);
  }

  /** Copies into a shared slab, as real sockets do. A separate allocation costs more than the copy. */
  #copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > MAX_PIECE_BYTES) return bytes.slice();
    if (this.#slabUsed + bytes.length > SLAB_BYTES) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#slabUsed = 0;
    }
    const copy = this.#slab.subarray(this.#slabUsed, this.#slabUsed + bytes.length);
    this.#slabUsed += bytes.length;
    copy.set(bytes);
    return copy;
  }

  #chance(rate: number): boolean {
    return rate > 0 && randomFraction(this.#random) < rate;
  }

  #jitter(jitterMs: number): number {
    return jitterMs > 0 ? randomFraction(this.#random) * jitterMs : 0;
  }
}

/** Serializes one host's sends at a fixed rate. */
class Uplink {
  readonly #clock: Clock;
  readonly bytesPerMs: number;
  #freeAt = 0;

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.bytesPerMs = bytesPerSecond / 1000;
  }

  backlogBytes(): number {
    return Math.max(0, this.#freeAt - this.#clock.now()) * this.bytesPerMs;
  }

  /** Queues the bytes; milliseconds until the last of them has left. */
  reserve(sizeBytes: number): number {
    const now = this.#clock.now();
    this.#freeAt = Math.max(this.#freeAt, now) + sizeBytes / this.bytesPerMs;
    return this.#freeAt - now;
  }
}
