import { compareKept } from '../../codec/index.ts';
import type { Uses } from '../context.ts';
import type { EntryAddress, EntryVersion, StoredEntry } from '../store/entry.ts';
import { isExpiring, isLasting, networkOf } from '../store/spaces.ts';

/*
 * A member that starts alone sees empty or outdated tables. A default that it writes then is later than the
 * operator's setting, and replaces it everywhere once the member finds its cluster. Such a write is blind.
 * It must still win, because nothing tells it from a deliberate change, but somebody has to be told.
 *
 * The writer may never receive the value that it replaced. So the write says how much its writer had seen,
 * and any member that holds both versions warns. Expiring tables are exempt: replacing is their normal use.
 */

/** The `seenBefore` of a local write: 0, unless it is blind. */
export function seenBeforeOf(
  { attachments }: Uses<'attachments'>,
  space: string,
  held: StoredEntry | undefined,
): number {
  if (!isLasting(space) || isExpiring(space)) return 0;
  if (attachments.joined(networkOf(space))?.hasMetPeers !== false) return 0;
  // A second blind write has seen no more of the cluster than the first.
  return held === undefined ? 1 : held.seenBefore || held.time + 1;
}

/** Warns if a blind write beats a different value that its writer had not seen. */
export function reportIfBlind(
  { counters, warn }: Uses<'counters' | 'warn'>,
  { network, table, key }: EntryAddress,
  winner: EntryVersion,
  loser: EntryVersion,
): void {
  const { seenBefore = 0, owner } = winner;
  if (seenBefore === 0 || loser.time < seenBefore || loser.isDeleted) return;
  const isSameRun = loser.owner === owner && loser.seenBefore === seenBefore;
  if (isSameRun || (!winner.isDeleted && compareKept(winner.value, loser.value) === 0)) return;
  counters.add('tables.blindOverwrites');
  const place = { network: networkOf(network), table, key };
  warn.blindOverwrite({ ...place, writer: owner, replacedWriter: loser.owner });
}
