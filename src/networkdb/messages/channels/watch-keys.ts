import type { LaneId } from '../../../codec/index.ts';
import { LANE, laneId } from '../../../codec/index.ts';
import { tupleKey } from '../../store/map-keys.ts';

/* The keys in a member's list of what it watches in a network, and the lane that carries such lists. */

/**
 * The key that every watch of the channel adds to the list. A message without topics goes to the members that list it.
 */
export function channelKey(channel: string): string {
  return tupleKey(channel, '');
}

/** The key that a watch adds if it names no topics, and so reads all of them. */
export function allTopicsKey(channel: string): string {
  return tupleKey(channel, '*');
}

export function topicKey(channel: string, topic: string): string {
  return tupleKey(channel, `#${topic}`);
}

export const LIST_LANE_NAME = 'watches';

export function listLane(network: string): LaneId {
  return laneId(LANE.notices, network, LIST_LANE_NAME);
}
