import type { BulkSync as BulkSyncMessage } from '../../codec/index.ts';
import type { Uses } from '../replica/context.ts';
import { isValidName } from '../store/names.ts';
import { compares } from './abilities.ts';

/*
 * Bulk syncs with Go, 0.1 and 0.2, whose answers do not name their requests.
 *
 * Go's rule is that any message from the peer with a Lamport time above the request's is the answer. We also require
 * that it has the scope that we asked for, and omits no requested network that the peer is on. Even so, a late part of
 * an earlier answer can be mistaken for the new one.
 *
 * A joiner also asks nodes that may not be on the network. A node of 0.2 names the requested networks that it is not on
 * in its answer, and expects the same of us. Go and 0.1 omit those networks, so we cannot be sure which request their
 * answer belongs to.
 */

type Context = Uses<'attachments' | 'localName' | 'nodes'>;

/** How long to wait for a better answer after `endsRequest` has returned `may`. */
export const SECOND_ANSWER_MS = 250;

/**
 * Limits on the requested networks that our answer names although we are not on them. The requester chooses those
 * names, so they must be bounded.
 */
const MAX_ABSENT = { names: 1_024, characters: 16_384 };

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
  return isRequest || (request.scope === 'own' && compares(state, node)) ? 'no' : 'may';
}

/** Returns the requested networks that we are not on, and that the answer must name. */
export function absentNetworks({ attachments }: Context, requested: readonly string[]): string[] {
  const absent = new Set<string>();
  let room = MAX_ABSENT.characters;
  for (const name of requested) {
    const fits = absent.size < MAX_ABSENT.names && name.length <= room;
    if (!fits || absent.has(name) || attachments.joined(name) !== undefined) continue;
    if (!isValidName('network', name)) continue;
    absent.add(name);
    room -= name.length;
  }
  return [...absent];
}
