import type { NumberedEntry } from '../../../networkdb/index.ts';
import { checkSameKind, ExportReader } from '../../../networkdb/index.ts';
import { isRegistryTable } from '../registry-tables.ts';
import type { Scratch } from '../spool.ts';
import { compareNames, Spool } from '../spool.ts';

/** What the members are asked about a table before its entries are compared. */
export interface BackupTable {
  /** Its first entry, without the value. Only an empty file of settings has a table without one. */
  readonly first?: NumberedEntry;
}

/** The entries that one note is about. */
export interface Tally {
  readonly first: NumberedEntry;
  readonly count: number;
}

/** A backup that was read to its end, and is well-formed. */
export interface Backup {
  /** By network, table and key. */
  readonly entries: Spool<NumberedEntry>;
  /** By network and name. */
  readonly tables: ReadonlyMap<string, ReadonlyMap<string, BackupTable>>;
  /** The file says nothing about the keys that do not start with this. */
  readonly prefix: string;
  /** The stray entries of the registry's tables, which must not be restored. */
  readonly skipped: Tally | null;
  /** The entries whose keys start or end with a space. */
  readonly padded: Tally | null;
}

/** Unlike the entries, the list of tables stays in memory. */
const MAX_TABLES = 100_000;

/**
 * Reads a backup in UTF-8 or UTF-16, with any line endings.
 *
 * @param only - the one network to read
 * @throws SyntaxError that names a bad line
 */
export async function readBackup(
  chunks: AsyncIterable<Uint8Array>,
  scratch: Scratch,
  only?: string,
): Promise<Backup> {
  const entries = new Spool(scratch, byPlace);
  const tables = new Map<string, Map<string, BackupTable>>();
  const reader = new ExportReader();
  let last: NumberedEntry | undefined;
  let isAscending = true;
  let skipped: Tally | null = null;
  let padded: Tally | null = null;
  let tableCount = 0;
  try {
    for await (const some of reader.entries(chunks)) {
      for (const entry of some) {
        if ((only ?? entry.network) !== entry.network) continue;
        if (isRegistryTable(entry.table)) {
          skipped = tallied(skipped, entry);
          continue;
        }
        if (noteTable(tables, entry) && (tableCount += 1) > MAX_TABLES)
          throw new SyntaxError(
            `line ${entry.line}: a file may have ${MAX_TABLES} tables, so split this one`,
          );
        entries.add(entry);
        if (isPadded(entry.key)) padded = tallied(padded, entry);
        isAscending &&= last === undefined || byPlace(last, entry) < 0;
        last = entry;
      }
    }
    if (!isAscending) refuseRepeats(entries);
  } catch (error) {
    entries.close();
    throw error;
  }
  return { entries, tables, prefix: reader.prefix, skipped, padded };
}

/** Whether a key starts or ends with a space, which is easy to type and hard to see. */
export function isPadded(key: string): boolean {
  return key.trim() !== key;
}

/** Counts one more entry. */
export function tallied(tally: Tally | null, entry: NumberedEntry): Tally {
  const first = tally === null || entry.line < tally.first.line ? entry : tally.first;
  return { first, count: (tally?.count ?? 0) + 1 };
}

/** @returns whether the table is new */
function noteTable(tables: Map<string, Map<string, BackupTable>>, entry: NumberedEntry): boolean {
  const named = tables.getOrInsertComputed(entry.network, () => new Map());
  const first = named.get(entry.table)?.first;
  if (first === undefined) named.set(entry.table, { first: { ...entry, value: '' } });
  else checkSameKind(first, entry);
  return first === undefined;
}

function refuseRepeats(entries: Iterable<NumberedEntry>): void {
  let last: NumberedEntry | undefined;
  for (const entry of entries) {
    if (last !== undefined && byPlace(last, entry) === 0)
      throw new SyntaxError(`line ${entry.line}: line ${last.line} has the same key`);
    last = entry;
  }
}

function byPlace(a: NumberedEntry, b: NumberedEntry): number {
  return (
    compareNames(a.network, b.network) ||
    compareNames(a.table, b.table) ||
    compareNames(a.key, b.key)
  );
}
