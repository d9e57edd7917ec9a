/*
 * A network has two spaces of entries. Entries in the first belong to their writers and disappear with
 * them. Entries in the second belong to the network and last until deleted (`lifetime: 'network'`).
 *
 * The second space's name is the network name plus a zero byte, both here and on the wire. Users cannot
 * join a network with such a name. So everything keyed by network name (index, gossip, streams) works for
 * both spaces. A member is in the second space if it is on the network and announces
 * `FEATURE.lastingEntries`. No other member receives those entries.
 */

const LASTING_END = '\0';

/** How long an entry lives: as long as its owner, or as long as its network. */
export type TableLifetime = 'owner' | 'network';

/** Base reaper time for permanent tombstones. One is added per 65,536 events, to order them by age. */
const NEVER = 2 ** 52;
const EVENTS_PER_STEP = 65_536;

/** Returns the name of a network's space for the given lifetime. */
export function spaceOf(network: string, lifetime: TableLifetime): string {
  return lifetime === 'network' ? network + LASTING_END : network;
}

/** Both spaces of a network. */
export function spacesOf(network: string): readonly string[] {
  return [network, network + LASTING_END];
}

/** Whether the entries of a space belong to the network. */
export function isLasting(space: string): boolean {
  return space.charCodeAt(space.length - 1) === 0;
}

/** Returns the name of the network that a space belongs to. */
export function networkOf(space: string): string {
  return isLasting(space) ? space.slice(0, -LASTING_END.length) : space;
}

/**
 * Returns the expiry of a network-owned tombstone. This time is never reached, because a member or file
 * may return with the deleted entry at any point. Only a full store evicts these, oldest first.
 *
 * @param time - Lamport time of the delete
 */
export function lastingExpiry(time: number): number {
  return NEVER + Math.floor(time / EVENTS_PER_STEP);
}
