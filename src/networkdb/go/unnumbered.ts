import type { BulkSync as BulkSyncMessage } from '../../codec/index.ts';
import type { Uses } from '../replica/context.ts';

/*
 * Bulk syncs with Go, whose answers do not name their requests.
 *
 * Go's rule is that any message from the peer with a Lamport time above the request's is the answer. We also require
 * that it has the scope that we asked for, and omits no requested network that the peer is on. Even so, a late part of
 * an earlier answer can be mistaken for the new one.
 *
 * A joiner also asks nodes that may not be on the network. Go omits such networks from its answer, so we
 * cannot be sure which request the answer belongs to.
 */

type Context = Uses<'attachments'>;

/** How long to wait for a better answer after `endsRequest` has returned `may`. */
export const SECOND_ANSWER_MS = 250;

/** What is known of a request once it has been sent. */
interface SentRequest {
  readonly networks: readonly string[];
  readonly scope: 'all' | 'own';
  readonly time: number;
  /** Whether the peer was known to be on any of the networks. */
  readonly isToMember: boolean;
}

/** Guesses whether a message is the answer to a request, for a peer that does not number its answers. */
export function endsRequest(
  state: Context,
  { node, networks, ownOnly, isRequest, time }: BulkSyncMessage,
  request: SentRequest,
): 'yes' | 'no' | 'may' {
  if (time <= request.time || (ownOnly === true && request.scope === 'all')) return 'no';
  const omitted = request.networks.filter((name) => !networks.includes(name));
  if (request.isToMember || omitted.length === 0)
    return omitted.some((name) => state.attachments.isParticipant(name, node)) ? 'no' : 'yes';
  return isRequest ? 'no' : 'may';
}
