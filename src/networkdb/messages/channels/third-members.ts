import { GOSSIP_TYPE, wrapGossip } from '../../../codec/index.ts';
import { sample } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';

const THIRD_MEMBERS = 3;

/** A few members that can stand between this node and one with which it cannot talk. */
export function thirdMembers(
  state: Uses<'localName' | 'nodes' | 'random'>,
  other: string,
): string[] {
  const canHelp = (name: string): boolean =>
    name !== state.localName && name !== other && isCurrent(state, name);
  return sample(state.random, state.nodes.names('active').filter(canHelp), THIRD_MEMBERS);
}

export function sendNodeEvent(
  { membership }: Uses<'membership'>,
  members: readonly string[],
  event: Uint8Array,
): void {
  membership.sender.sendToMembers(members, wrapGossip(GOSSIP_TYPE.nodeEvent, event));
}
