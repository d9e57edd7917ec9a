import type { Keyspace } from '../../../../codec/index.ts';
import { MAX_PACKET_IDS, NO_BYTES } from '../../../../codec/index.ts';
import type { PerNetwork } from '../../../network-states.ts';
import type { Uses } from '../../../replica/context.ts';
import { networkOf } from '../../../store/keyspaces.ts';

/** A packet with writes that this node has sent or received. */
export interface RecentPacket {
  readonly id: number;
  readonly keyspace: Keyspace;
  readonly writer: string;
  readonly at: number;
  /** The message without its envelope. Empty once the packet is forgotten. */
  body: Uint8Array;
  /** How often members other than its writer have named it to all. */
  namedCount: number;
  /** How often this node has sent it on request. */
  answerCount: number;
}

/** What this node has lately seen of one keyspace. */
export interface Traffic {
  /** The packets that this node may name, oldest first. */
  readonly latest: RecentPacket[];
  /** When nobody had named one of our packets in the end. Reset by the next one that is named. */
  unheardAt: number;
}

/**
 * A packet is named for this many gossip intervals, and kept for that many. A member that has forgotten a packet would
 * take it for lost, so the second is far longer.
 */
const NAMED_INTERVALS = 10;
const KEPT_INTERVALS = 50;

const TRIM_EVERY = 32;

/** In all networks together. */
export const MAX_RECENT_PACKETS = 2_048;

/** The packets that members may ask for. Old ones are dropped as new ones come, so that no timer wakes an idle node. */
export class RecentPackets {
  readonly #state: Uses<'clock' | 'options'>;
  readonly #byId = new Map<number, RecentPacket>();
  /** A queue, oldest first, that begins at `#first`. */
  #order: RecentPacket[] = [];
  #first = 0;
  readonly #traffic: PerNetwork<Map<Keyspace, Traffic>>;

  constructor(state: Uses<'clock' | 'networks' | 'options'>) {
    this.#state = state;
    this.#traffic = state.networks.untilLeave(() => new Map<Keyspace, Traffic>());
  }

  /** Whether packets come so fast that some may be forgotten while others still name them. */
  get isCrowded(): boolean {
    return this.#byId.size > MAX_RECENT_PACKETS / 2;
  }

  get(id: number): RecentPacket | undefined {
    return this.#byId.get(id);
  }

  trafficOf(keyspace: Keyspace): Traffic {
    const ofNetwork = this.#traffic.of(networkOf(keyspace));
    return ofNetwork.getOrInsertComputed(keyspace, () => ({ latest: [], unheardAt: -Infinity }));
  }

  /**
   * @param isLate - whether it came on request. It may then be old, so `latestIds` leaves it out
   */
  add(
    { id, keyspace, writer, body }: Pick<RecentPacket, 'body' | 'id' | 'keyspace' | 'writer'>,
    isLate: boolean,
  ): RecentPacket {
    const at = this.#state.clock.now();
    const packet = { id, keyspace, writer, at, body, namedCount: 0, answerCount: 0 };
    this.#forgetBefore(at - KEPT_INTERVALS * this.#state.options.gossipIntervalMs);
    this.#byId.set(id, packet);
    this.#order.push(packet);
    if (isLate) return packet;
    const { latest } = this.trafficOf(keyspace);
    // In batches, because a look at the oldest packet is a cache miss.
    if (latest.push(packet) % TRIM_EVERY === 0)
      latest.splice(0, latest.length - this.latestIds(keyspace, MAX_PACKET_IDS).length);
    return packet;
  }

  /** The ids of the newest packets of a keyspace, newest first. */
  latestIds(keyspace: Keyspace, count: number): number[] {
    const { latest } = this.trafficOf(keyspace);
    const since = this.#state.clock.now() - NAMED_INTERVALS * this.#state.options.gossipIntervalMs;
    const ids: number[] = [];
    for (let at = latest.length - 1; at >= 0 && ids.length < count; at -= 1) {
      const packet = latest[at] as RecentPacket;
      if (packet.at < since || packet.body.length === 0) break;
      ids.push(packet.id);
    }
    return ids;
  }

  clear(): void {
    this.#forgetBefore(Infinity);
  }

  /** Also makes room for one more packet. */
  #forgetBefore(time: number): void {
    for (; this.#first < this.#order.length; this.#first += 1) {
      const oldest = this.#order[this.#first] as RecentPacket;
      if (oldest.at >= time && this.#order.length - this.#first < MAX_RECENT_PACKETS) break;
      this.#byId.delete(oldest.id);
      oldest.body = NO_BYTES;
    }
    if (2 * this.#first <= this.#order.length) return;
    this.#order = this.#order.slice(this.#first);
    this.#first = 0;
  }
}
