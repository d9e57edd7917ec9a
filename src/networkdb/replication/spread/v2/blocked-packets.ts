import type { Uses } from '../../../replica/context.ts';
import { runsRelease2 } from '../../../replica/peers/kinds.ts';
import { otherHolders } from '../../../replica/peers/sharing.ts';
import type { KeptWrites } from '../kept-writes.ts';

/**
 * Call this whenever a probe shows that this node's packets get nowhere. A member of 2.0 names no packet, so beside one
 * a writer has no other sign that its writes are lost. They take the links, as they do for a flush.
 */
export function resendBesideRelease2(
  state: Uses<'attachments' | 'localName' | 'nodes'>,
  kept: Pick<KeptWrites, 'beforeFlush'>,
): void {
  if (!state.attachments.hasRelease2) return;
  for (const network of state.attachments.heldNetworks()) {
    const others = otherHolders(state, network);
    if (others.some((name) => runsRelease2(state, name))) kept.beforeFlush(network, others);
  }
}
