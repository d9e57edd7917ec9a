import type { Address } from '../../runtime/index.ts';
import { sharedAddress, TokenBucket } from '../../runtime/index.ts';
import { minPacketBytes } from '../config/config.ts';
import type { MemberContext } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';
import { SAFE_PACKET_BYTES, USER_TYPE_BYTES } from '../gossip/packet-sender.ts';
import type { PingContext } from './pinger.ts';

/** A measurement of the path to one member. */
interface Search {
  readonly record: MemberRecord;
  readonly address: Address;
  /** Indexes of the first size tried and of the current size. */
  readonly first: number;
  at: number;
  /** Consecutive losses at the current size. */
  lost: number;
}

/**
 * Discovers the path MTU to members and keeps packets within it.
 *
 * A path can silently drop large packets, such as a VPN with an MTU of 1280 that filters ICMP errors.
 * Small probes still pass, so every member looks alive, but updates wait for the next push/pull.
 * To detect this, an occasional ping is padded to full size:
 *
 *   us                       member
 *   ping, padded ───────────▶│          answered: the path carries this size
 *   ping, padded ───────╳               not answered: is it the size, or the member?
 *   ping ───────────────────▶│          answered: it may be the size
 *
 * If ten padded pings are lost while ten small ones pass, the next smaller size is tried. At any loss rate,
 * the odds of that happening by chance are below one in a million. All packets use the size of the narrowest
 * path, since gossip is sealed once for all recipients. Going from 1400 to 1232 bytes costs an eighth.
 *
 * A member sends one padded ping a minute. That would be 24 of an idle member's 83 bytes per second, so it waits
 * three minutes if all its packets were small. A peer is also measured after it pads to less than our packet size,
 * or misses a direct probe. Piggybacked gossip may have caused that miss, so pings and acks to the peer stay small
 * until the measurement ends. A member that finds a narrow path sends each peer one padded ping, which prompts the
 * peer to measure the return path.
 *
 * The padding is an unsolicited ack, which Go nodes and members of every version ignore. Go nodes and
 * older members do not measure their own outgoing paths.
 */
export class PathSize {
  readonly #context: PingContext;
  readonly #sizes: readonly number[];
  /** Addresses due for measurement. Address objects are interned, so identity works as a key. */
  readonly #due = new WeakSet<Address>();
  /** Members that we have notified of a narrow path. */
  readonly #notified = new WeakSet<Address>();
  /** Members on a narrow path, each with the largest size that reaches it. */
  readonly #narrow = new Map<MemberRecord, number>();
  readonly #doubts: TokenBucket;
  #search: Search | null = null;
  #measuredAt = -Infinity;

  constructor(context: PingContext) {
    this.#context = context;
    this.#sizes = packetSizes(context.config);
    this.#doubts = new TokenBucket(context.ports.clock, DOUBTS);
  }

  /** Called when a member acks a direct probe. Starts a measurement if one is due. */
  answered(record: MemberRecord): void {
    if (this.#search !== null || this.#sizes.length === 1) return;
    const { ports, sender } = this.#context;
    const { address } = record;
    const now = ports.clock.now();
    const isIdle = !sender.hasSentLarge && this.#narrow.size === 0;
    const pauseMs = isIdle ? IDLE_MEASURE_EVERY_MS : MEASURE_EVERY_MS;
    const isDoubted =
      sender.doubtfulPaths.has(address) && (this.#narrow.size > 0 || this.#doubts.tryTake());
    if (!isDoubted) sender.doubtfulPaths.delete(address);
    const isDue = this.#due.delete(address) || isDoubted || now >= this.#measuredAt + pauseMs;
    const first = isDue ? 0 : this.#sizes.indexOf(sender.packetBytes);
    if (!isDue && (first === 0 || this.#notified.has(address))) return;
    if (isDue) this.#measuredAt = now;
    else this.#notified.add(address);
    this.#search = { record, address, first, at: first, lost: 0 };
    this.#try(this.#search);
  }

  /** Called when a member misses a direct probe, which may have been too large. */
  unanswered({ address }: MemberRecord): void {
    if (this.#sizes.length === 1) return;
    this.#context.sender.doubtfulPaths.add(address);
  }

  /** Called when a peer measures its path to us with `paddingBytes` of padding. */
  onPadding(paddingBytes: number, { host, port }: Address): void {
    if (paddingBytes + PING_BYTES < this.#context.sender.packetBytes) {
      this.#due.add(sharedAddress(host, port));
    }
  }

  #try(search: Search): void {
    const size = this.#sizes[search.at];
    if (size === undefined) return this.#end(search.address);
    this.#ping(search.record, size, (answered) => {
      if (answered) return this.#found(search, size);
      this.#ping(search.record, null, (answersSmall) => {
        if (!answersSmall || search.record.address !== search.address)
          return this.#end(search.address);
        search.lost += 1;
        if (search.lost === LOST_IN_A_ROW) {
          search.at += 1;
          search.lost = 0;
        }
        this.#try(search);
      });
    });
  }

  #ping(record: MemberRecord, packetBytes: number | null, done: (answered: boolean) => void): void {
    const { config, pinger } = this.#context;
    pinger.ping(record, config.probe.timeoutMs, (ms) => done(ms !== null), packetBytes);
  }

  #end(address: Address): void {
    this.#context.sender.doubtfulPaths.delete(address);
    this.#context.sender.hasSentLarge = false;
    this.#search = null;
  }

  #found({ record, address, first, at }: Search, size: number): void {
    this.#end(address);
    if (at === 0) this.#narrow.delete(record);
    else if (at > first) this.#narrow.set(record, size);
    const { config, queue, sender, userQueue } = this.#context;
    for (const known of this.#narrow.keys()) if (!isMember(known)) this.#narrow.delete(known);
    const former = sender.packetBytes;
    sender.resize(Math.min(config.maxPacketBytes, ...this.#narrow.values()));
    if (sender.packetBytes >= former) return;
    const roomBytes = sender.maxBroadcastBytes;
    queue.dropLongerThan(roomBytes);
    userQueue.dropLongerThan(roomBytes - USER_TYPE_BYTES);
    this.#context.warn.pathMtu(record, former, sender.packetBytes);
  }
}

/** Returns the packet sizes to try on a path, largest first. */
export function packetSizes(config: MemberContext['config']): readonly number[] {
  const minBytes = minPacketBytes(config);
  const smaller = PATH_BYTES.filter((size) => size >= minBytes && size < config.maxPacketBytes);
  return [config.maxPacketBytes, ...smaller];
}

/**
 * Payload sizes to try: jumbo frames, tunnelled Ethernet, the IPv6 minimum (MTU 1280) and our own minimum.
 */
const PATH_BYTES = [8_900, 1_400, 1_232, SAFE_PACKET_BYTES];
const LOST_IN_A_ROW = 10;
const MEASURE_EVERY_MS = 60_000;
const IDLE_MEASURE_EVERY_MS = 180_000;
/**
 * Measurements after missed probes, while no narrow path is known. Most misses are random loss, and measuring
 * after each one triples a member's background traffic at 10% loss.
 */
const DOUBTS = { perSecond: 1 / 60, burst: 3 };
/** Upper bound on the size of a ping and its envelope without padding, unless names are long. */
const PING_BYTES = 150;
