import type { ReadinessEvidence } from '../../../cluster/index.ts';
import type { Memberlist } from '../../../cluster/index.ts';
import { encodeCompoundMessage } from '../../../codec/index.ts';
import type {
  Identity,
  MemberSender,
  LongLivedDialler,
  News,
  Pings,
  Suspicions,
  WarningCode,
  WarningTraits,
} from '../../../memberlist/index.ts';
import type { Address, Clock, LogFields } from '../../../runtime/index.ts';
import { StateError } from '../../../runtime/index.ts';
import { LONE_MEMBER } from './lone-member.ts';

/** Calls from the tables to the membership layer. Tests use a small fake. */
export type Membership = Omit<MembershipBridge, 'attach'>;

/**
 * Connects the tables to a `Memberlist`. The tables must be created first, because the `Memberlist` already reports the
 * local node to them while it starts. Until `attach()` is called, the bridge behaves as a single-node cluster that
 * cannot send.
 *
 * Nothing is sent while another process holds this node's name, because peers would think that it came from that
 * process.
 */
export class MembershipBridge {
  readonly localName: string;
  /** The memberlist's own packet sender. */
  sender: MemberSender = { packetRoomBytes: 0, sendToMembers: () => undefined };
  identity: Identity = LONE_MEMBER.identity;
  news: News = LONE_MEMBER.news;
  pings: Pings = LONE_MEMBER.pings;
  readiness: ReadinessEvidence = LONE_MEMBER.readiness;
  suspicions: Suspicions = LONE_MEMBER.suspicions;
  readonly #clock: Clock;
  #memberlist: Memberlist | null = null;

  constructor(localName: string, clock: Clock) {
    this.localName = localName;
    this.#clock = clock;
  }

  /** Forwards all later calls to the running memberlist. */
  attach(memberlist: Memberlist): void {
    this.#memberlist = memberlist;
    const { identity, news, pings, readiness, sender, suspicions } = memberlist.internals;
    this.identity = identity;
    this.news = news;
    this.pings = pings;
    this.readiness = readiness;
    this.suspicions = suspicions;
    this.sender = {
      get packetRoomBytes() {
        return sender.packetRoomBytes;
      },
      sendToMembers: (...packet) => {
        if (!isNameHeld(this)) sender.sendToMembers(...packet);
      },
    };
  }

  isSuspect(node: string): boolean {
    return this.#memberlist?.member(node)?.state === 'suspect';
  }

  /** Sends one message over a stream. `done` reports whether it was fully written. */
  sendStream(
    node: string | Address,
    message: Uint8Array,
    done: (error: Error | null) => void,
    readsBrotli = false,
  ): void {
    const memberlist = this.#memberlist;
    const to = typeof node === 'string' ? this.#endpointOf(node) : node;
    try {
      if (memberlist === null || to === null || isNameHeld(this)) {
        throw new StateError('ERR_MEMBER_UNKNOWN', 'the recipient is unknown', { node });
      }
      memberlist.internals.sendStream(to, message, done, readsBrotli);
    } catch (error) {
      this.#clock.schedule(0, () => {
        done(error as Error);
      });
    }
  }

  /** Prepares streams for the next calls of `sendStream`. */
  dialAhead(node: string): void {
    const to = isNameHeld(this) ? null : this.#endpointOf(node);
    if (to !== null) this.#memberlist?.internals.streams.dialAhead(to, encodeCompoundMessage([]));
  }

  get maxStreamMessageBytes(): number {
    return this.#memberlist?.internals.longLived.maxMessageBytes ?? 0;
  }

  /** The time within which a round trip to a healthy member ends. */
  get probeTimeoutMs(): number {
    return this.#memberlist?.internals.longLived.probeTimeoutMs ?? Infinity;
  }

  /**
   * How long a member's silence must be tolerated, as derived from the probe and suspicion options.
   */
  get toleratedSilenceMs(): number {
    return this.#memberlist?.internals.longLived.toleratedSilenceMs ?? 0;
  }

  /** While a stream's records are being delivered: whether no further bytes of that stream are waiting behind them. */
  get hasReadAll(): boolean {
    return this.#memberlist?.internals.longLived.hasReadAll ?? false;
  }

  /** The average round trip of the latest probes, or 0 before the first. */
  get roundTripMs(): number {
    return this.#memberlist?.internals.longLived.roundTripMs ?? 0;
  }

  /** Opens a persistent stream to a node. @returns a function that cancels a pending attempt */
  openStream(node: string, greeting: Uint8Array, dialler: LongLivedDialler): () => void {
    const endpoint = this.#endpointOf(node);
    if (this.#memberlist !== null && endpoint !== null && !isNameHeld(this)) {
      return this.#memberlist.internals.longLived.dial({ node, endpoint }, greeting, dialler);
    }
    const timer = this.#clock.schedule(0, () => {
      dialler.onFailed(new StateError('ERR_MEMBER_UNKNOWN', 'the recipient is unknown', { node }));
    });
    return () => {
      timer.cancel();
    };
  }

  /** Runs a push/pull with a member now. `done` is told whether the member's state has been merged. */
  pushPull(member: string, done: (hasSucceeded: boolean) => void): void {
    if (this.#memberlist === null) done(false);
    else this.#memberlist.internals.pushPull(member, done);
  }

  /** Signals new broadcasts, so that gossip runs within 5 ms instead of at the next tick. */
  nudge(): void {
    this.#memberlist?.internals.nudge();
  }

  warn(code: WarningCode, message: string, fields: LogFields, traits?: WarningTraits): void {
    this.#memberlist?.internals.warn(code, message, fields, traits);
  }

  /** Records an event for `networkdb events`, as `LocalNode.recordEvent` describes. */
  recordEvent(kind: string, text: string, subject?: string): void {
    this.#memberlist?.internals.recordEvent(kind, text, subject);
  }

  #endpointOf(node: string): Address | null {
    const member = this.#memberlist?.member(node);
    return member === undefined ? null : { host: member.host, port: member.port };
  }
}

/** Whether the cluster lists another process under this node's name. */
export function isNameHeld({ identity }: Pick<Membership, 'identity'>): boolean {
  return identity.nameHolder() !== null;
}

/**
 * Whether this node suspects a member, even if it has not gossiped the suspicion. Routing uses `isSuspect` instead,
 * which counts only gossiped suspicions.
 */
export function isSuspectedHere(membership: Membership, member: string): boolean {
  return membership.suspicions.reasonFor(member) !== null;
}
