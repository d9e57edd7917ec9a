import type { Uses } from '../../replica/context.ts';
import { isLatest, isWhole } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { BulkSync, Confirmation, Confirmations, Router } from '../../replication/index.ts';
import { sayComplete } from './completion.ts';

interface Parts {
  readonly state: Uses<'attachments' | 'clock' | 'life' | 'localName' | 'nodes'> &
    Parameters<typeof sayComplete>[0];
  readonly confirmations: Confirmations;
  readonly bulkSync: Pick<BulkSync, 'isAnswering'>;
  readonly router: Pick<Router, 'outboxes'>;
}

/** A joining member fetches the entries itself. If it has not begun to after this long, it may be unable to dial. */
const FETCH_MS = 1_000;

/** Sends two holders what they lack, when a member has become a keeper. It may end before a repair would do that. */
export function passOnLastWrites(
  { bulkSync, confirmations, router, state }: Parts,
  { copy, network }: OwnAttachment,
): void {
  const { attachments, clock, life } = state;
  const isReady = (holder: string): boolean => attachments.isReady(network, holder);
  const heirs = (): string[] =>
    otherHolders(state, network)
      .filter((it) => isCurrent(state, it))
      .sort((a, b) => Number(isReady(b)) - Number(isReady(a)))
      .slice(0, 2);
  if (heirs().length === 0 || life.hasLeft) return;
  const fetchesUntil = clock.now() + FETCH_MS;
  const isStuck = (holder: string): boolean =>
    clock.now() >= fetchesUntil &&
    attachments.isMember(network, holder) &&
    !bulkSync.isAnswering(holder);
  const passing: Confirmation = confirmations.create({
    network,
    scope: 'lasting',
    members: () => heirs().filter((it) => isReady(it) || (!heirs().some(isReady) && isStuck(it))),
    onProgress: () => {
      const joiner = heirs().find((it) => !isReady(it) && passing.outcomes.has(it));
      if (
        joiner === undefined &&
        !heirs().every((it) => passing.outcomes.has(it) || passing.hasExpiredAt(it))
      )
        return;
      passing.stop();
      if (joiner !== undefined && isWhole(copy))
        void sayComplete(state, router.outboxes.of(network, joiner), !isLatest(copy));
    },
    onLeft: () => undefined,
  });
  passing.start();
  if (!heirs().some(isReady)) life.after(FETCH_MS, () => confirmations.reconsider(network));
}
