import { LANE } from '../../../codec/index.ts';
import type { LaneFilter } from '../../links/lane.ts';
import { handOver, hasJoiner, lastingNetworks } from '../../replication/leave/hand-over.ts';
import type { TableEngine } from '../engine/engine.ts';
import type { LeaveTime, StepLimit } from './leave-time.ts';

/*
 * What a leaving node still sends, most valuable first. Links prefer the lanes of the current step, so that a slow
 * uplink is not spent on a later one.
 *
 *   lasting entries ─▶ a backlog of messages and replies ─▶ announce the leave ─▶ notices of lost messages
 */

type Parts = Pick<
  TableEngine,
  'bulkSync' | 'channels' | 'confirmations' | 'gates' | 'links' | 'state'
>;

/** The fractions of the leave's timeout by which these steps end. The rest is kept for announcing the leave. */
const HAND_OVER_SHARE = 0.8;
const BACKLOG_SHARE = 0.5;
/** The first acknowledgements of a burst can take this long on a slow uplink. */
const BACKLOG_MS = 2_500;
const NOTICES_MS = 250;
/** Even a slow uplink carries this much while the leave is being announced, so the announcement need not wait. */
const SMALL_BACKLOG_BYTES = 32_768;

const carriesWrites: LaneFilter = ({ id }) => id.kind === LANE.writes;
const carriesMessages: LaneFilter = ({ id }) =>
  id.kind === LANE.channel || id.kind === LANE.replies;
/** Skips a lane with a half-sent message. That lane has been reported as lost, so only the notice of the loss matters. */
const carriesLastWords: LaneFilter = ({ id, unfinished }) =>
  id.kind === LANE.notices || (id.kind === LANE.channel && unfinished === null);

/** Until the leave is announced, the flushes of other members wait for this node's acknowledgements. */
function orWriteAcks(isPreferred: LaneFilter): LaneFilter {
  return (lane) => lane.id.kind === LANE.confirmations || isPreferred(lane);
}

/** On each network with lasting entries, starts to wait until a member that stays holds them all (a hand-over). */
export function handOverLasting(parts: Parts, time: LeaveTime): Promise<void>[] {
  const { confirmations, links, state } = parts;
  links.prefer(orWriteAcks(carriesWrites));
  const usualMs = time.within(HAND_OVER_SHARE).timeoutMs;
  const endsAt = Math.max(state.clock.now() + usualMs, time.sendingEndsAt(HAND_OVER_SHARE));
  return lastingNetworks(state).map((network) => {
    // Two kinds of progress do not show in the links' acknowledged bytes. A joining member fetches the tables over
    // streams, perhaps from another member. And comparing checksums takes several round trips, but hardly any bytes.
    const movedAt = (): number =>
      hasJoiner(state, network) ? state.clock.now() : confirmations.narrowedAt;
    const limit = { usualMs, endsAt, movedAt };
    return handOver(parts, network, (what, onEnd) => time.waiter(what, limit, onEnd));
  });
}

/**
 * Sends queued messages and replies before the leave is announced, because members read for only 2 s after they have
 * heard of it, and confirm no more writes for `afterWrites`. Never rejects.
 *
 * @returns null if there is no need to wait
 */
export function deliverBacklog(parts: Parts, time: LeaveTime): Promise<void> | null {
  const { channels, gates, links } = parts;
  channels.senders.closeAll();
  links.prefer(orWriteAcks(carriesMessages));
  if (links.backlogBytes <= SMALL_BACKLOG_BYTES && !gates.isWaiting) return null;
  const limit = { usualMs: BACKLOG_MS, endsAt: time.sendingEndsAt(BACKLOG_SHARE) };
  return untilAcknowledged(parts, carriesMessages, time, limit);
}

/**
 * Gives up the messages that stay unsent for another second. Then waits for the notices of that loss, and for the
 * messages in flight, because closing a connection discards what is still in it. Never rejects.
 */
export async function finishMessages(parts: Parts, time: LeaveTime): Promise<void> {
  const { channels, links, state } = parts;
  await channels.finish();
  links.prefer(carriesLastWords);
  const endsAt = state.clock.now() + Math.max(NOTICES_MS, time.within(1).timeoutMs);
  await untilAcknowledged(parts, carriesLastWords, time, { usualMs: NOTICES_MS, endsAt });
}

async function untilAcknowledged(
  { links }: Parts,
  isAwaited: LaneFilter,
  time: LeaveTime,
  limit: StepLimit,
): Promise<void> {
  const waiter = time.waiter('members to acknowledge', limit);
  void links.drained({}, isAwaited).then(() => waiter.resolve(undefined));
  // The links report what they could not deliver.
  await waiter.promise.catch(() => undefined);
}
