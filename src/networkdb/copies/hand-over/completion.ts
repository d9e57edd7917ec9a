import { NO_BYTES, WRITES_KIND } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Outbox } from '../../replication/index.ts';

/**
 * Tells a recipient that is still joining that it now has a whole copy, for which it may be waiting
 * (`copies/readiness/existing-network.ts`). It cannot see that by itself: a hand-over ends as soon as any member has
 * confirmed it, or when the stop runs out of time.
 *
 * Call this only if this node has a copy itself, and the recipient has confirmed all of it.
 *
 * @param isOld - whether the copy comes from a tables file, so that members may have changed the entries since
 * @returns a promise that resolves when the recipient has answered, or the link has failed. A stop waits for it, because
 * a slow uplink may still have a long queue
 */
export async function sayComplete(
  state: Uses<'attachments'>,
  outbox: Outbox,
  isOld: boolean,
): Promise<void> {
  const { member, network } = outbox;
  const isJoining = outbox.isJoining || !state.attachments.isReady(network, member);
  const body = isOld ? Uint8Array.of(1) : NO_BYTES;
  if (isJoining)
    await new Promise((done) => outbox.ask('', WRITES_KIND.handOverComplete, body, done));
}
