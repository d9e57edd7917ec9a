import type { Uses } from '../../../replica/context.ts';
import { runsRelease3 } from '../../../replica/peers/kinds.ts';

/**
 * Whether a network has a holder of 3.0. It would show a batch's record as an entry, and not unpack it, so the writes
 * are then sent singly. A failed holder does not count: it may never return, and if it does, a repair brings the writes.
 */
export function hasHolderOf3(state: Uses<'attachments' | 'nodes'>, network: string): boolean {
  return state.attachments.holders(network).some((holder) => runsRelease3(state, holder));
}
