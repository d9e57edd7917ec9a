import type { Keyspace } from '../../../../codec/index.ts';
import { NO_BYTES } from '../../../../codec/index.ts';
import type { Uses } from '../../../replica/context.ts';

/** A packet with writes that this node has sent or received. */
export interface RecentPacket {
  readonly id: number;
  readonly keyspace: Keyspace;
  readonly writer: string;
  readonly at: number;
  /** Whether it came on request. It may then be old, so `latestIds` leaves it out. */
  readonly isLate: boolean;
  /** The packet of its keyspace that `latestIds` names after it. */
  earlier: RecentPacket | undefined;
  /** The message without its envelope. Empty once the packet is forgotten. */
  body: Uint8Array;
  /** How often members other than its writer have named it to all. */
  namedCount: number;
  /** How often this node has sent it on request. */
  answerCount: number;
}

/**
 * A packet is named for this many gossip intervals, and kept for at least that many. A member that has forgotten a
 * packet would take it for lost, so the second is far longer.
 */
const NAMED_INTERVALS = 10;
const KEPT_INTERVALS = 50;

/** In all networks together. When there are this many, the oldest eighth is forgotten. */
export const MAX_RECENT_PACKETS = 2_048;

/**
 * The packets that members may ask for. Old ones are dropped as new ones come, so that no timer wakes an idle node, and
 * in batches, because a look at the oldest is a cache miss.
 */
export class RecentPackets {
  readonly #state: Uses<'clock' | 'options'>;
  readonly #byId = new Map<number, RecentPacket>();
  readonly #latest = new Map<Keyspace, RecentPacket>();
  /** Oldest first. */
  readonly #order: RecentPacket[] = [];
  #sweepAt = -Infinity;
  /** How many of them this node has asked for, or was asked for. */
  #lostCount = 0;

  constructor(state: Uses<'clock' | 'options'>) {
    this.#state = state;
  }

  /** Whether packets come so fast that some may be forgotten while others still name them. */
  get isCrowded(): boolean {
    return this.#order.length > MAX_RECENT_PACKETS / 2;
  }

  /** Estimates the share of packets that are lost. After only a few packets, it errs on the high side. */
  get lostShare(): number {
    return (this.#lostCount + 1) / (this.#order.length + 2);
  }

  countAnswer(packet: RecentPacket): void {
    if (!wasLost(packet)) this.#lostCount += 1;
    packet.answerCount += 1;
  }

  get(id: number): RecentPacket | undefined {
    return this.#byId.get(id);
  }

  add(
    { id, keyspace, writer, body }: Pick<RecentPacket, 'body' | 'id' | 'keyspace' | 'writer'>,
    isLate: boolean,
  ): RecentPacket {
    const at = this.#state.clock.now();
    if (at >= this.#sweepAt) this.#sweep(at);
    if (this.#order.length === MAX_RECENT_PACKETS) this.#forget(MAX_RECENT_PACKETS / 8);
    const earlier = this.#latest.get(keyspace);
    const packet = {
      id,
      keyspace,
      writer,
      at,
      isLate,
      earlier,
      body,
      namedCount: 0,
      answerCount: 0,
    };
    this.#byId.set(id, packet);
    this.#order.push(packet);
    if (isLate) this.#lostCount += 1;
    else this.#latest.set(keyspace, packet);
    return packet;
  }

  /** The ids of the newest packets of a keyspace, newest first. */
  latestIds(keyspace: Keyspace, count: number): number[] {
    const since = this.#state.clock.now() - NAMED_INTERVALS * this.#state.options.gossipIntervalMs;
    const ids: number[] = [];
    let packet = this.#latest.get(keyspace);
    for (; packet?.body.length && packet.at >= since && ids.length < count; packet = packet.earlier)
      ids.push(packet.id);
    return ids;
  }

  clear(): void {
    this.#forget(Infinity);
  }

  #sweep(now: number): void {
    const keptMs = KEPT_INTERVALS * this.#state.options.gossipIntervalMs;
    this.#sweepAt = now + keptMs / 2;
    this.#forget(1 + this.#order.findLastIndex(({ at }) => at < now - keptMs));
  }

  #forget(count: number): void {
    for (const packet of this.#order.splice(0, count)) {
      this.#byId.delete(packet.id);
      if (this.#latest.get(packet.keyspace) === packet) this.#latest.delete(packet.keyspace);
      packet.earlier = undefined;
      packet.body = NO_BYTES;
      if (wasLost(packet)) this.#lostCount -= 1;
    }
  }
}

function wasLost({ answerCount, isLate }: RecentPacket): boolean {
  return isLate || answerCount > 0;
}
