import type { BulkSync, NetworkEvent } from '../../codec/index.ts';
import type { Uses } from '../replica/context.ts';
import { isCurrent, isGo } from '../replica/peers/kinds.ts';

/*
 * What a Go node leaves unsaid, or cannot take, in a single message. These rules keep no state.
 */

type Context = Uses<'nodes'>;

/**
 * The level that this node announces in the first byte of its metadata, on the memberlist wire. Go's NetworkDB announces
 * none as of Docker 29.7.2, and this one in later source. At level 1, Go's queue for relaying attachments compares
 * Lamport times, so an older one from a bulk sync cannot evict a newer one. Without the byte, Go would read our first
 * byte as level 247.
 */
export const LOCAL_GO_LEVEL = 1;

/**
 * Whether a bulk sync to the peer may carry attachments, which record who is on which network. They confuse a Go node
 * that announces no level.
 */
export function takesAttachments({ nodes }: Context, peer: string): boolean {
  const record = nodes.get(peer);
  if (record === undefined) return false;
  return record.features !== null || (record.metadata[0] ?? 0) >= LOCAL_GO_LEVEL;
}

/**
 * Whether a Go node's bulk sync is the answer to a request, which it does not name. Go's own rule is that any message
 * with a later Lamport time is. We also require that it omits no requested network that the peer is on. Even so, a late
 * part of an earlier answer can be mistaken for the new one.
 */
export function endsRequest(
  { attachments }: Uses<'attachments'>,
  { node, networks, ownOnly, time }: BulkSync,
  request: { readonly networks: readonly string[]; readonly time: number },
): boolean {
  const isOmitted = (name: string): boolean =>
    !networks.includes(name) && attachments.isMember(name, node);
  return time > request.time && ownOnly !== true && !request.networks.some(isOmitted);
}

/**
 * A lower bound on how long a member has been ready. A Go node is ready from its join, and does not say when that was.
 *
 * @param isJustJoined - true if the event is the member's own announcement of its join, and false if it comes from a
 * list of existing members
 */
export function readyMsOf(
  state: Context,
  { node, readyMs = 0 }: NetworkEvent,
  isJustJoined: boolean,
): number {
  return isJustJoined || !state.nodes.isActive(node) || isCurrent(state, node) ? readyMs : Infinity;
}

/** Whether an owner never rewrites its entry to win a conflict. A Go node does not. */
export function neverRewrites(state: Context, owner: string): boolean {
  return isGo(state, owner);
}

/** Whether a peer's copies of other members' entries are as good as the owner's. Go knows no membership epochs. */
export function speaksForOwners(state: Context, peer: string | undefined): boolean {
  return peer !== undefined && isGo(state, peer);
}

/** Whether the first member that gets an owner's large value must pass it on. Go sends those only in bulk syncs. */
export function leavesLargeValues(state: Context, owner: string): boolean {
  return isGo(state, owner);
}
