import { compareKept } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { EntryLocation, EntryVersion } from '../../store/entry.ts';
import { networkOf } from '../../store/keyspaces.ts';

/*
 * A member that starts alone sees empty or outdated tables. A default that it writes then is later than the operator's
 * setting, and replaces it everywhere once the member finds its cluster. Such a write is blind. It must still win,
 * because it cannot be told apart from a deliberate change, but the operator gets a warning.
 *
 * The writer may never receive the value that it replaced. So the write says how much its writer had seen,
 * and any member that holds both versions warns. Expiring tables are exempt: replacing is their normal use.
 *
 * Nobody warns if the key had been deleted, or if the writer had synced with another new member before it wrote.
 */

/** Warns if a blind write beats a different value that its writer had not seen. */
export function reportIfBlind(
  { counters, warn }: Uses<'counters' | 'warn'>,
  { keyspace, table, key }: EntryLocation,
  winner: EntryVersion,
  loser: EntryVersion,
): void {
  const { history, owner } = winner;
  const { seenBefore, blindSince } = history;
  if (seenBefore === 0 || loser.time < seenBefore || loser.isDeleted) return;
  // No warning is due if the loser is one of the writer's own blind writes, since the writer has seen those. That does
  // not hold for the writes of an earlier process with its name, which are older than `blindSince`.
  if (blindSince > 0 && loser.owner === owner && loser.time >= blindSince) return;
  if (!winner.isDeleted && compareKept(winner.value, loser.value) === 0) return;
  counters.add('tables.blindOverwrites');
  const location = { network: networkOf(keyspace), table, key };
  warn.blindOverwrite({ ...location, writer: owner, replacedWriter: loser.owner });
}
