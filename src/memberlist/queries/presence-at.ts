import type { GossipError } from '../../runtime/index.ts';
import { isRefusal } from '../health/refusals.ts';
import type { Peer, Pinger, StreamOutcome } from '../packets/pinger.ts';

/** What an operator's ping over a stream found. `foreign` is a process with another key or label. */
export type Presence = StreamOutcome | 'foreign';

/** Finds out whether a member runs at its address. */
export async function presenceAt(pinger: Pinger, peer: Peer, timeoutMs: number): Promise<Presence> {
  return new Promise((resolve) => {
    pinger.streamPing(peer, timeoutMs, (outcome, error) => {
      if (error === null) resolve(outcome);
      else resolve(isRefusal(error) ? 'foreign' : isClosedPort(error) ? 'refused' : outcome);
    });
  });
}

/**
 * Whether a failed request shows that the member is not there. A proxy in front of an ended process accepts the
 * connection and closes it without a byte, and so does a member that has taken over the address.
 */
export function isClosedPort({ code, fields }: GossipError): boolean {
  if (code === 'ERR_DIAL_FAILED') return fields['reason'] === 'refused';
  return fields['isEmpty'] === true && fields['reason'] !== 'idle';
}
