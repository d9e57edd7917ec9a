import type { AliveMessage, PacketMessage } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { usesRingRelay } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { aliveClaim } from '../members/member.ts';
import type { Gossip } from '../gossip/gossip.ts';
import type { PacketSender } from '../packets/packet-sender.ts';

export interface GossipContext extends Uses<
  'config' | 'counters' | 'local' | 'newcomers' | 'ports' | 'queue' | 'warn' | 'wire'
> {
  readonly sender: PacketSender;
  readonly gossip: Gossip;
}

type Claim = PacketMessage & { readonly node: string };

/**
 * The origin of a claim received by push/pull, which decides how a new member (a newcomer) is announced:
 * - `exchange`: a peer that may be the only one to know the newcomer, so we gossip the claim
 * - `newcomer`: the newcomer itself
 * - `known`: a peer whose neighbours already have the claim, so we do not relay it
 */
type ExchangePath = 'exchange' | 'newcomer' | 'known';

/** Returns the origin of the push/pull record with the given name. */
export type PathOf = (name: string) => ExchangePath;

/** The default, for an exchange with a peer that we know nothing about. */
export const asExchange: PathOf = () => 'exchange';

/** The origin of any claim. For a packet, this is the sender's address. */
export type ClaimPath = Address | ExchangePath;

/**
 * Queues claims (messages which say that a node is alive, suspect or dead) for sending. Most go to random members. The
 * announcement of a newcomer may instead go around the gossip ring, in which the members are sorted by name and each
 * passes it to its two neighbours (`join-announcements.ts`). A claim replaces any older one about the same node.
 */
export class ClaimBroadcaster {
  /** Clock time at which the last claim about the local node was queued. */
  announcedAt: number = -Infinity;
  readonly #context: GossipContext;

  constructor(context: GossipContext) {
    this.#context = context;
  }

  /** Queues a claim for random gossip. */
  spread(claim: Claim, finished?: () => void): void {
    const { gossip, local, newcomers, ports, queue } = this.#context;
    if (claim.node === local.name) this.announcedAt = ports.clock.now();
    const message = this.#encode(claim);
    newcomers.drop(claim.node);
    if (message === null) {
      queue.drop(claim.node);
      finished?.();
    } else {
      const droppedBefore = queue.droppedCount;
      queue.queue({ message, key: claim.node, finished });
      this.#keepWithinCap(queue.droppedCount - droppedBefore);
    }
    gossip.nudge();
  }

  /**
   * Announces a newcomer. The claim goes around the gossip ring only if it came in a packet or from the newcomer
   * itself.
   */
  spreadNewcomer(claim: AliveMessage, path: ClaimPath): void {
    const { config, gossip, local, newcomers, ports, queue } = this.#context;
    const { node } = claim;
    if (!usesRingRelay(config)) {
      return path === 'known' ? gossip.nudgeNewcomers() : this.spread(claim);
    }
    if (path === 'known' || path === 'exchange') {
      newcomers.markUnrelayed(node, ports.clock.now());
      return path === 'known' ? gossip.nudgeNewcomers() : this.spread(claim);
    }
    const message = this.#encode(claim);
    // Our own announcement also stays in the gossip queue, because a newcomer's member list is the least reliable.
    if (node !== local.name) queue.drop(node);
    if (message === null) newcomers.drop(node);
    else newcomers.add(node, message);
    this.#keepWithinCap();
    if (path !== 'newcomer') newcomers.received(node, path);
    gossip.nudgeNewcomers();
  }

  /**
   * Handles an alive claim that repeats what our record already says. The sender no longer needs the claim from us, but
   * other members may, so we relay it if we have not done so yet. A neighbour repeats a newcomer's announcement until
   * we send the same announcement back (an echo). So if the join is recent and has left our queue, we queue one echo.
   */
  onDuplicate(record: MemberRecord, claim: AliveMessage, from: ClaimPath): void {
    const { config, gossip, newcomers, ports } = this.#context;
    if (typeof from === 'string' || claim.incarnation !== record.incarnation) return;
    const { name, state } = record;
    if (state === 'alive' && newcomers.isUnrelayed(name)) return this.spreadNewcomer(claim, from);
    if (newcomers.received(name, from) || state !== 'alive' || !usesRingRelay(config)) return;
    const now = ports.clock.now();
    if (now - record.stateChangedAt > ANSWERED_INTERVALS * (config.gossip.intervalMs || 0)) return;
    if (!newcomers.echo(name, from, now, () => this.#encode(aliveClaim(record)))) return;
    this.#keepWithinCap();
    gossip.nudgeNewcomers();
  }

  /**
   * Encodes a claim for gossip. Returns null if the claim does not fit in a packet. Such a claim would stay queued
   * forever, so only push/pull carries it.
   */
  #encode(claim: Claim): Uint8Array | null {
    const context = this.#context;
    const message = context.wire.encodePacketMessage(claim);
    const limitBytes = context.sender.maxBroadcastBytes;
    if (message.length <= limitBytes) return message;
    context.counters.add('claims.notGossiped');
    context.warn.oversizeRecord(claim.node, message.length, limitBytes);
    return null;
  }

  /**
   * Keeps the gossip queue and the queue of newcomer announcements together within `maxQueuedBroadcasts`. Newcomer
   * announcements are dropped first, since other nodes relay them too.
   */
  #keepWithinCap(alreadyDropped = 0): void {
    const { config, counters, newcomers, queue } = this.#context;
    const excess = Math.max(0, newcomers.length + queue.length - config.limits.maxQueuedBroadcasts);
    if (excess + alreadyDropped === 0) return;
    newcomers.dropSome(excess);
    counters.add('claims.dropped', excess + alreadyDropped);
    this.#context.warn.claimsDropped();
  }
}

/** Number of gossip intervals after a join during which a peer may still repeat the announcement. */
const ANSWERED_INTERVALS = 40;
