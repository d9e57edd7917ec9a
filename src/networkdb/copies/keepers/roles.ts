import { attachmentRetentionMs } from '../../config.ts';
import type { CopyState } from '../../replica/copy-state.ts';
import { keeperOrigin } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import type { Replication } from '../../replication/index.ts';
import { lastingChecksum } from '../lasting.ts';
import type { Holdings } from '../readiness/holdings.ts';
import { noteWipe } from './wipes.ts';

/*
 * The changes of this node's role on a network. A change between member and keeper is a leave and a join, of which only
 * the join is announced. The lasting entries are hidden in between.
 */

export type RoleParts = Pick<Replication, 'clusterGossip' | 'confirmations' | 'state'> & {
  readonly holdings: Pick<Holdings, 'atJoin'>;
};

/** Ends this node's time as a holder, without a word. @param keepsLasting - whether to hide the lasting entries */
export function detach(
  { confirmations, state }: RoleParts,
  own: OwnAttachment,
  keepsLasting: boolean,
): void {
  const { attachments, countdown, networkClock, options, replica, slices, tableClock } = state;
  confirmations.leaveNetwork(own.network);
  own.endedUpTo = tableClock.increment();
  attachments.changeCopy(own, { name: 'leave' });
  own.expiresAt = countdown.after(attachmentRetentionMs(options));
  attachments.stampOwn(own, networkClock.increment(), true);
  slices.start(replica.leaveNetwork(own.network, keepsLasting));
}

/** Makes this node a keeper, with the lasting entries that are hidden here. */
export function beginKeeping(
  { clusterGossip, holdings, state }: RoleParts,
  network: string,
  copy: CopyState,
): OwnAttachment {
  const { attachments, membership, networkClock, options, replica, tableClock } = state;
  const time = networkClock.increment();
  const own: OwnAttachment = {
    ...holdings.atJoin(network),
    network,
    copy,
    time,
    joinTime: time,
    endedUpTo: tableClock.increment(),
    isLeaving: false,
    expiresAt: 0,
    isSynced: true,
    hasFetched: true,
    hasMetPeers: true,
  };
  attachments.setOwn(own);
  replica.joinNetwork(network);
  membership.readiness.enterNetwork(network);
  const isSaved = keeperOrigin(copy)?.kind === 'leave' && options.file !== null;
  clusterGossip.announceNetwork('join', network, time, {
    keptChecksum: isSaved ? lastingChecksum(state, network) : undefined,
  });
  return own;
}

/** Tells the cluster that this node's attachment has changed. */
export function announce({ clusterGossip, state }: RoleParts, own: OwnAttachment): void {
  state.attachments.stampOwn(own, state.networkClock.increment());
  clusterGossip.announceNetwork(own.isLeaving ? 'leave' : 'join', own.network, own.time);
}

/** Ends this node's time as a keeper, and drops its copy. */
export function dropCopy(parts: RoleParts, own: OwnAttachment): void {
  parts.state.membership.readiness.leaveNetwork(own.network);
  detach(parts, own, false);
  own.holdsLasting = false;
  own.file = undefined;
  parts.clusterGossip.announceNetwork('leave', own.network, own.time);
}

/**
 * Leaves a network without becoming an ordinary keeper: with `forget`, or without lasting entries.
 *
 * @param keepsLasting - whether the lasting entries, or the version vectors of a file, stay hidden here
 */
export function leave(
  parts: RoleParts,
  own: OwnAttachment,
  keepsLasting: boolean,
  wipes = false,
): void {
  const { clusterGossip, state } = parts;
  const { network } = own;
  const isSaved = keepsLasting && own.forgets !== true;
  const keptChecksum = isSaved ? lastingChecksum(state, network) : undefined;
  state.membership.readiness.leaveNetwork(network);
  own.holdsLasting = false;
  own.file = undefined;
  detach(parts, own, keepsLasting);
  if (wipes) noteWipe(state, own, own.endedUpTo as number);
  clusterGossip.announceNetwork('leave', network, own.time, { keptChecksum });
}
