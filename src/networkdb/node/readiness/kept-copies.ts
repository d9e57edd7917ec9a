import type { Uses } from '../../replica/context.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';

/**
 * What remains open if a member becomes ready with a copy that only keepers without a witness vouch for
 * (`keepers/freshness.ts`).
 */
export function doubtOfKeepers(
  state: Uses<'attachments' | 'localName' | 'nodes'>,
  own: OwnAttachment,
): string | undefined {
  const { attachments } = state;
  const { network } = own;
  const live = otherHolders(state, network).filter((it) => attachments.isReady(network, it));
  const isDoubtful =
    live.length === 0
      ? own.isUnwitnessed === true
      : live.every((it) => attachments.peer(it, network)?.keeps === 'unwitnessed');
  if (!isDoubtful || own.hasBeenReady === true) return undefined;
  return 'its copy is from a keeper that reached nobody when the last other holder failed, which may have had newer entries';
}
