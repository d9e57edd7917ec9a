import type { Space } from '../../codec/index.ts';
import { asSpace } from '../../codec/index.ts';

/*
 * A network's entries are kept in four spaces. Entries belong to their writers and disappear with them, or
 * belong to the network and last until deleted (`lifetime: 'network'`). Either kind may also expire (`ttlMs`).
 *
 *   zero bytes after the network's name    0         1           2                   3
 *   entries                                owned     lasting     lasting, expiring   owned, expiring
 *
 * These names are used here and on the wire. Users cannot join a network whose name ends with a zero byte,
 * so everything keyed by network name (index, gossip, streams) works for all spaces. A member of the network
 * receives only the spaces whose features it announces: see `NodeTable.holds`.
 */

/** How long an entry lives: as long as its owner, or as long as its network. */
export type TableLifetime = 'owner' | 'network';

export const SPACES_PER_NETWORK = 4;

/**
 * A reaper time that is never reached. The tombstones of lasting entries have it, because a member or file may
 * return with the deleted entry at any point. Only a full store evicts them.
 */
export const NEVER: number = 2 ** 52;

/** Returns the name of a network's space for a kind of table. */
export function spaceOf(network: string, lifetime: TableLifetime, expires = false): Space {
  if (lifetime === 'network') return asSpace(network + (expires ? '\0\0' : '\0'));
  return asSpace(expires ? `${network}\0\0\0` : network);
}

/** All spaces of a network. */
export function spacesOf(network: string): readonly Space[] {
  return [network, `${network}\0`, `${network}\0\0`, `${network}\0\0\0`] as Space[];
}

/** The spaces of a network whose entries have a lifetime. */
export function spacesFor(network: string, lifetime: TableLifetime): readonly Space[] {
  return [spaceOf(network, lifetime), spaceOf(network, lifetime, true)];
}

/** Whether the entries of a space belong to the network. */
export function isLasting(space: Space): boolean {
  return space.endsWith('\0') && !space.endsWith('\0\0\0');
}

/** Whether the entries of a space have deadlines. */
export function isExpiring(space: Space): boolean {
  return space.endsWith('\0\0');
}

/** Returns the name of the network that a space belongs to. */
export function networkOf(space: Space): string {
  let end = space.length;
  while (space[end - 1] === '\0' && space.length - end < SPACES_PER_NETWORK - 1) end -= 1;
  return space.slice(0, end);
}
