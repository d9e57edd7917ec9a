import type { Uses } from '../../replica/context.ts';
import type { Router } from '../../replication/index.ts';
import { isLasting, keyspacesFor } from '../../store/keyspaces.ts';

/** Whether a ready member has confirmed all lasting writes of this node, as in a flush, or there are none. */
export function isInformed(
  { attachments, localName, store }: Uses<'attachments' | 'localName' | 'store'>,
  router: Router,
  network: string,
  member: string,
): boolean {
  if (!attachments.isReady(network, member)) return false;
  const upTo = router.numbers.latest(network);
  const hasWritten = keyspacesFor(network, 'network').some(
    (keyspace) => store.findGroup(keyspace, localName) !== undefined,
  );
  if (upTo === 0 || !hasWritten) return true;
  const outbox = router.outboxes.find(network, member);
  if (outbox === undefined) return false;
  const { lanes, progress } = outbox;
  return (
    !progress.isGap(progress.lastGap(upTo)) &&
    (progress.reconciliations.get('')?.waiting ?? null) === null &&
    ![...lanes.values()].some((lane) => isLasting(lane.kind.keyspace) && lane.needsBarrier)
  );
}
