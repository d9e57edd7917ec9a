import type { Uses } from '../context.ts';

/*
 * The short waits for a member are chosen for a local network. At a greater distance they would end before the answer
 * can arrive, and the member would be taken for silent every time. So they grow with its measured round trip.
 */

type Context = Uses<'membership'>;

/** The round trip that the fixed waits allow for. */
const LOCAL_MS = 50;

/** Round trips vary, and the estimate is among the shorter ones. */
const ANSWER_MARGIN = 1.5;

/** One direction takes at most this share of a round trip. */
const ONE_WAY_SHARE = 0.6;

/** What to add to a wait for each round trip to a member. It is 0 on a local network. */
export function distanceMs({ membership }: Context, member: string): number {
  const roundTripMs = membership.readinessEvidence?.roundTripMsTo(member) ?? 0;
  return Math.round(ANSWER_MARGIN * Math.max(0, roundTripMs - LOCAL_MS));
}

/** The time in which something that is sent now reaches a member, or comes from it. At least `usualMs`. */
export function oneWayMs({ membership }: Context, member: string, usualMs: number): number {
  const roundTripMs = membership.readinessEvidence?.roundTripMsTo(member) ?? 0;
  return Math.max(usualMs, Math.round(ONE_WAY_SHARE * roundTripMs));
}
