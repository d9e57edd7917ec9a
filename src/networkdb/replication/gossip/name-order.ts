import type { Space } from '../../../codec/index.ts';
import { compares, hasLinks, holds } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * The members of a network form a circle in name order, so nodes with the same member list see the same
 * circle. Events go to both neighbours and to random members. A node may stop sending an event once both
 * neighbours have sent it. Random gossip alone needs about 14 copies per member to miss only one in a
 * million. With the circle, a member is missed only if both neighbours fail to reach it.
 *
 * Each space (`spaces.ts`) has its own circle of the members that hold it.
 */

type Context = Uses<'clock' | 'localName' | 'nodes'>;

/** One of the two neighbours. */
export type Side = 'next' | 'previous';

/** Both sides, in sending order. */
export const SIDES: readonly Side[] = ['next', 'previous'];

/** The circle of one space, as this node sees it. */
export interface Circle {
  /** The network's member list that the circle was built from. */
  readonly participants: readonly string[];
  /** The other members in circle order, from `next` to `previous`. */
  readonly peers: readonly string[];
  /** Undefined if we are alone or have left the network. */
  readonly next: string | undefined;
  /** Also undefined in a circle of two, where it would equal `next`. */
  readonly previous: string | undefined;
  /** Whether all members compare tables, and so fetch missing entries themselves. */
  readonly allCompare: boolean;
  readonly allHaveLinks: boolean;
  readonly builtAt: number;
}

/** @param participants - the members of the space's network, in name order */
export function buildCircle(state: Context, space: Space, participants: readonly string[]): Circle {
  const { clock, localName } = state;
  const at = participants.indexOf(localName);
  const isMember = at >= 0;
  const others = isMember
    ? participants.slice(at + 1).concat(participants.slice(0, at))
    : participants;
  const peers = others.filter((name) => holds(state, name, space));
  return {
    participants,
    peers,
    next: isMember ? peers[0] : undefined,
    previous: isMember && peers.length > 1 ? peers.at(-1) : undefined,
    allCompare: peers.every((name) => compares(state, name)),
    allHaveLinks: peers.every((name) => hasLinks(state, name)),
    builtAt: clock.now(),
  };
}
