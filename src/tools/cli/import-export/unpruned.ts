import type { Survey } from '../../survey/index.ts';
import { answeredOf, countTables, named } from '../../survey/index.ts';
import type { Backup } from './backup.ts';
import type { Cluster } from '../connect.ts';

/**
 * A file names a table only through its entries, so `--prune` cannot delete a table's last key. This names the lasting
 * tables that it leaves alone: on the file's networks, or on all if the file is empty.
 */
export async function unprunedNotes(
  { client }: Cluster,
  survey: Survey,
  tables: Backup['tables'],
): Promise<string[]> {
  const { rows } = await countTables(client, answeredOf(survey));
  const kept = rows.flatMap(({ network, table, entries, isLasting }) => {
    if (table === null || isLasting !== true || entries === 0) return [];
    return tables.size === 0 || tables.get(network)?.has(table) === false
      ? `${network}/${table}`
      : [];
  });
  if (kept.length === 0) return [];
  return [
    `--prune keeps the tables that the file does not name (${named(kept)}): remove a table's last key with networkdb delete`,
  ];
}
