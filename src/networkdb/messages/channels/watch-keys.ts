import type { LaneId } from '../../../codec/index.ts';
import { LANE, laneId } from '../../../codec/index.ts';
import { tupleKey } from '../../store/map-keys.ts';

/* The keys in a member's list of what it watches in a network, and the lane that carries such lists. */

/** Listed by every watch of the channel. */
export function channelKey(channel: string): string {
  return tupleKey(channel, '');
}

/** Listed by a watch that names no topics. */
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
