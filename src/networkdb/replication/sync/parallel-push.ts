import type { GossipError } from '../../../runtime/index.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import type { Uses } from '../../replica/context.ts';
import type { BulkSync } from './bulk-sync.ts';
import { isWorthDeltaSync } from './delta-sync/delta-sync.ts';
import type { SyncContent } from './sync-content.ts';
import { select } from './sync-selection.ts';

/*
 * A joiner that starts from its tables file has many entries, so both it and the member run a delta sync. If the
 * entries travel in the request, the answer begins only after them, and the round trips of the two delta syncs add up.
 * To avoid that, the joiner sends the request without entries, and pushes the entries in parallel.
 */

type Context = Uses<
  'attachments' | 'versionVectors' | 'localName' | 'membership' | 'nodes' | 'store'
>;

type Request = Pick<SyncContent, 'peer' | 'networks' | 'scope' | 'lasting' | 'minRate'>;

/** Whether a request would carry enough entries for a delta sync, so that it pays to push them separately. */
export function isWorthPushing(state: Context, request: Request): boolean {
  if (!isCurrent(state, request.peer)) return false;
  const selection = select(state, { ...request, isRequest: true });
  return isWorthDeltaSync(selection, state.membership.roundTripMs);
}

/**
 * Sends a request without entries, and pushes the entries at the same time. The push stops if the request fails.
 *
 * @param done - called when both have ended, with the first error and whether the peer has the entries
 */
export function requestAndPush(
  bulkSync: BulkSync,
  { peer, networks, scope, lasting, minRate }: Request,
  done: (error: GossipError | null, isPushed: boolean) => void,
): void {
  const errors: { request?: GossipError | null; push?: GossipError | null } = {};
  const endOf = (part: keyof typeof errors) => (error: GossipError | null) => {
    errors[part] = error;
    const { request, push } = errors;
    if (request !== undefined && push !== undefined) done(request ?? push, push === null);
  };
  bulkSync.request(peer, networks, scope, endOf('request'), { entries: [], lasting, minRate });
  const afterChunk = (): GossipError | null => errors.request ?? null;
  const push = { peer, networks, scope, lasting, afterChunk, isPush: true, wantsOffer: true };
  bulkSync.tell(push, endOf('push'));
}
