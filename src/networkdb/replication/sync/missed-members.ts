import type { Uses } from '../../replica/context.ts';
import { memberOrigin } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isNameHeld, isSuspectedHere } from '../../replica/peers/membership.ts';

type Context = Uses<'attachments' | 'life' | 'membership' | 'nodes' | 'warn'>;

/** Whether a joiner can do without a keeper that nobody reaches, because it was a live keeper itself. */
export function isNeedless(
  { attachments, membership }: Uses<'attachments' | 'membership'>,
  network: string,
  holder: string,
): boolean {
  return (
    wasLiveKeeper(attachments.held(network)) &&
    attachments.isKeeper(network, holder) &&
    isSuspectedHere(membership, holder)
  );
}

export function wasLiveKeeper(own: OwnAttachment | undefined): boolean {
  return own !== undefined && memberOrigin(own.copy).keptAs !== undefined;
}

/**
 * Warns that some holders have not sent a joiner their tables. One that was a live keeper until its join
 * lacks only the owned entries of members that still run.
 */
export function warnOfMissed(state: Context, network: string, missed: readonly string[]): void {
  const { attachments, life, membership, nodes, warn } = state;
  const own = attachments.held(network);
  if (own === undefined || missed.length === 0 || isNameHeld(membership)) return;
  if (!wasLiveKeeper(own)) return warn.joinedWithoutTables(network, missed);
  const records = missed.flatMap(
    (it) => (attachments.isMember(network, it) && nodes.get(it)) || [],
  );
  const running: string[] = [];
  let left = records.length;
  for (const record of records)
    membership.readiness.checkPort(record, (isClosed) => {
      if (!isClosed && attachments.isMember(network, record.name)) running.push(record.name);
      if ((left -= 1) > 0 || running.length === 0 || own.isLeaving || life.isClosed) return;
      warn.joinedWithoutTables(network, running.sort());
    });
}
