import { isClosedPort, isRejection } from '../../memberlist/index.ts';
import type { Peer, Pinger, StreamOutcome } from '../../memberlist/index.ts';

/** What an operator's ping over a stream found. `foreign` is a process with another key or label. */
export type Presence = StreamOutcome | 'foreign';

/** Finds out whether a member runs at its address. */
export async function presenceAt(pinger: Pinger, peer: Peer, timeoutMs: number): Promise<Presence> {
  return new Promise((resolve) => {
    pinger.streamPing(peer, timeoutMs, (outcome, error) => {
      if (error === null) resolve(outcome);
      else resolve(isRejection(error) ? 'foreign' : isClosedPort(error) ? 'refused' : outcome);
    });
  });
}
