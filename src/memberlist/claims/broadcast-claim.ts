import type { AliveMessage, PacketMessage } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { aliveClaim } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { usesRingRelay } from '../members/neighbours.ts';
import type { PacketSender } from '../gossip/packet-sender.ts';

export type SpreadContext = MemberContext & { readonly sender: PacketSender };

/**
 * Queues a claim about a node for gossip; it replaces any older one about the same node.
 *
 * A claim too large for a packet would stay queued forever, so it is left to push/pull.
 */
export function spreadClaim(
  context: SpreadContext,
  claim: PacketMessage & { node: string },
  finished?: () => void,
): void {
  const message = encodeClaim(context, claim);
  context.newcomers.drop(claim.node);
  if (message === null) {
    context.queue.drop(claim.node);
    finished?.();
    return;
  }
  const { queue } = context;
  const droppedBefore = queue.droppedCount;
  queue.queue({ message, key: claim.node, ...(finished === undefined ? {} : { finished }) });
  noteDropped(context, queue.droppedCount - droppedBefore);
  keepWithinCap(context);
}

/**
 * Queues a newcomer announcement to be passed around the ring, replacing any older claim about that node.
 * Our own announcement also stays in the gossip queue, because a newcomer's member list is the least reliable.
 */
export function spreadNewcomer(context: SpreadContext, claim: AliveMessage): void {
  const message = encodeClaim(context, claim);
  if (claim.node !== context.local.name) context.queue.drop(claim.node);
  if (message === null) return context.newcomers.drop(claim.node);
  context.newcomers.add(claim.node, message);
  keepWithinCap(context);
}

/**
 * Echoes a duplicate claim to its sender, once, if it could be a newcomer announcement. The sender
 * repeats an announcement until it receives the same one from us.
 *
 * @returns whether an echo was queued
 */
export function echoNewcomer(context: SpreadContext, record: MemberRecord, from: Address): boolean {
  const { config, newcomers, ports } = context;
  const { intervalMs } = config.gossip;
  if (intervalMs === false || !usesRingRelay(config) || record.state !== 'alive') return false;
  const now = ports.clock.now();
  if (now - record.stateChangedAt > ANSWERED_INTERVALS * intervalMs) return false;
  const hasAnswer = newcomers.echo(record.name, from, now, () =>
    encodeClaim(context, aliveClaim(record)),
  );
  if (hasAnswer) keepWithinCap(context);
  return hasAnswer;
}

/** Encodes a claim. Returns null if it does not fit in a packet. */
function encodeClaim(
  context: SpreadContext,
  claim: PacketMessage & { node: string },
): Uint8Array | null {
  const message = context.wire.encodePacketMessage(claim);
  const limitBytes = context.sender.maxBroadcastBytes;
  if (message.length <= limitBytes) return message;
  context.counters.add('claims.notGossiped');
  context.warn.oversizeRecord(claim.node, message.length, limitBytes);
  return null;
}

/** Both queues share one cap. Newcomer announcements are dropped first, since other nodes relay them too. */
function keepWithinCap(context: SpreadContext): void {
  const { config, newcomers, queue } = context;
  const excess = newcomers.length + queue.length - config.limits.maxQueuedBroadcasts;
  if (excess <= 0) return;
  newcomers.dropSome(excess);
  noteDropped(context, excess);
}

function noteDropped(context: SpreadContext, dropped: number): void {
  if (dropped === 0) return;
  context.counters.add('claims.dropped', dropped);
  context.warn.claimsDropped();
}

/** Number of gossip intervals after a join during which a peer may still repeat the announcement. */
const ANSWERED_INTERVALS = 40;
