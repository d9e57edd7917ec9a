import { checkWait, isBytes, printable, StateError, utf8 } from '../../../runtime/index.ts';
import type { Rule } from '../../arguments.ts';
import { ANY, checkArgument, checkOptions, FLAG, TEXT } from '../../arguments.ts';
import { flush } from '../../replication/index.ts';
import { otherRegistryTable } from '../../store/headroom.ts';
import type { TableEngine } from '../engine/engine.ts';
import { makeChange, readChange } from '../queries/changes.ts';
import { lastingTables } from '../queries/copies.ts';
import type { Pace } from '../queries/walk.ts';
import { giveWay } from '../queries/walk.ts';
import { requireReady } from './export.ts';
import type { NumberedEntry } from './export-format.ts';
import { checkSameKind, ExportReader, MAX_VALUE_BYTES } from './export-format.ts';

/*
 * A source can be read only once, and a bad last line must leave the tables as they were. So an import keeps the
 * entries that it covers in memory until it has checked them all. The checks and the writes are those of the command.
 */

/** A backup: a stream of Node.js or of the web, any other list of pieces, or the whole text or bytes. */
export type BackupSource =
  | AsyncIterable<string | Uint8Array>
  | Iterable<string | Uint8Array>
  | Uint8Array;

/** Options of `NetworkDB.import`. */
export interface ImportOptions {
  /**
   * The one network to restore.
   *
   * @defaultValue all networks in the backup
   */
  readonly network?: string | undefined;
  /**
   * Restores only the keys that start with this, in every table.
   *
   * @defaultValue all keys
   */
  readonly prefix?: string | undefined;
  /**
   * Whether to delete the keys that the backup lacks. That covers only the tables that have entries in the backup, and
   * only the keys within `prefix`, and within the prefix with which the backup was taken.
   *
   * @defaultValue false
   */
  readonly prune?: boolean | undefined;
  /** Ends the import with the signal's reason. The entries that are written by then stay. */
  readonly signal?: AbortSignal | undefined;
}

/** How many entries `NetworkDB.import` has changed. */
export interface ImportResult {
  readonly created: number;
  readonly updated: number;
  readonly deleted: number;
}

/** A table that the backup names, and those of its entries that the import covers. */
interface SavedTable {
  readonly first: NumberedEntry;
  readonly entries: Map<string, NumberedEntry>;
}

/** By network and name. */
type SavedTables = Map<string, Map<string, SavedTable>>;

const SOURCE: Rule = [
  (it) => Symbol.asyncIterator in Object(it) || Symbol.iterator in Object(it),
  'a backup: a stream, its text or its bytes',
];
const PIECE: Rule = [
  (it) => isBytes(it) || (typeof it === 'string' && it.isWellFormed()),
  'bytes or well-formed text',
];
/** So much is read or written before the event loop gets a turn. */
const SLICE_BYTES = 65_536;
/** What a key costs, in the bytes of a slice. */
const KEY_BYTES = 128;

/** Implements `NetworkDB.import`. */
export function importTables(
  engine: TableEngine,
  source: BackupSource,
  options: ImportOptions,
): Promise<ImportResult> {
  checkArgument('import', 'source', source, SOURCE, {});
  checkOptions('import', options, { network: TEXT, prefix: TEXT, prune: FLAG, signal: ANY });
  checkWait(options);
  // The waiter ends with the signal or the node, even if the source never gives its next piece.
  const waiter = engine.state.waiters.create<ImportResult>('import', { signal: options.signal });
  restore(engine, source, { ...options }).then(
    (result) => waiter.resolve(result),
    (error: unknown) => waiter.reject(error),
  );
  return waiter.promise;
}

async function restore(
  engine: TableEngine,
  source: BackupSource,
  { network: only, prefix = '', prune: prunes = false, signal }: ImportOptions,
): Promise<ImportResult> {
  const { clock, options, store } = engine.state;
  const pace = { clock, signal };
  // As JSON, a byte takes up to six characters.
  const reader = new ExportReader(Math.max(6 * options.limits.maxValueBytes + 16, MAX_VALUE_BYTES));
  const saved = await readTables(engine, reader.entries(slicesOf(pace, source)), only, prefix);
  if (!prefix.startsWith(reader.prefix) && !reader.prefix.startsWith(prefix)) {
    const problem = `it has only the keys that start with ${JSON.stringify(reader.prefix)}`;
    throw new StateError('ERR_ARGUMENT_INVALID', refusal(printable(problem)));
  }
  const counts = { create: 0, update: 0, delete: 0, same: 0, expired: 0 };
  function* changes(network: string, tables: ReadonlyMap<string, SavedTable>): Generator<number> {
    const write = (line: Parameters<typeof readChange>[2]): number => {
      requireReady(engine, network);
      const change = readChange(engine, network, line);
      try {
        counts[makeChange(engine, change, { prunes, repeats: true })] += 1;
      } catch (error) {
        if (!(error instanceof StateError)) throw error;
        const text = `the backup was imported only in part, so run the import again: ${error.message}`;
        throw new StateError(error.code, text, error.fields);
      }
      return change.value?.length ?? 0;
    };
    // Deletes come first, because they make room.
    for (const { table, entries, wasVisible } of prunes ? lastingTables(store, network) : []) {
      const kept = tables.get(table)?.entries;
      if (kept === undefined) continue;
      for (const entry of entries.range({ prefix })) {
        const { key } = entry;
        const isStray = wasVisible(entry) && key.startsWith(reader.prefix) && !kept.has(key);
        yield isStray ? write({ table, key, value: null }) : 0;
      }
    }
    for (const { entries } of tables.values())
      for (const entry of entries.values()) yield write(entry);
  }
  for (const network of saved.keys()) requireReady(engine, network);
  let sliceBytes = 0;
  for (const [network, tables] of saved)
    for (const valueBytes of changes(network, tables)) {
      if ((sliceBytes += KEY_BYTES + valueBytes) < SLICE_BYTES) continue;
      sliceBytes = 0;
      await giveWay(pace);
    }
  await Promise.all(saved.keys().map((network) => flush(engine, network, { signal })));
  return { created: counts.create, updated: counts.update, deleted: counts.delete };
}

/** Reads a whole backup, and checks that this member could write the entries with the prefix. */
async function readTables(
  engine: TableEngine,
  backup: AsyncIterable<readonly NumberedEntry[]>,
  only: string | undefined,
  prefix: string,
): Promise<SavedTables> {
  const saved: SavedTables = new Map();
  const add = (entry: NumberedEntry): void => {
    const { network, table, key, line } = entry;
    // Each instance lists itself in the registry. A lasting entry there would break `registry()`.
    if ((only ?? network) !== network || otherRegistryTable(table) !== null) return;
    const { first, entries } = saved
      .getOrInsertComputed(network, () => new Map())
      .getOrInsertComputed(table, () => ({ first: entry, entries: new Map() }));
    if (!key.startsWith(prefix)) return;
    checkSameKind(first, entry);
    const known = entries.getOrInsert(key, entry);
    if (known !== entry) throw new SyntaxError(`line ${line}: line ${known.line} has the same key`);
    try {
      requireReady(engine, network);
      readChange(engine, network, entry);
    } catch (error) {
      if (!(error instanceof StateError)) throw error;
      const text = refusal(`line ${line}: ${error.message}`);
      throw new StateError(error.code, text, { network, table, line });
    }
  };
  try {
    for await (const entries of backup) entries.forEach(add);
    if (only !== undefined && saved.size === 0)
      throw new SyntaxError(`it has no entries of the network ${JSON.stringify(only)}`);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new StateError('ERR_ARGUMENT_INVALID', refusal(error.message));
  }
  return saved;
}

function refusal(problem: string): string {
  return `the backup was not imported: ${problem}`;
}

/** The bytes of a source, in slices between which the event loop turns. */
async function* slicesOf(pace: Pace, source: BackupSource): AsyncGenerator<Uint8Array, void> {
  let sliceBytes = 0;
  for await (const piece of typeof source === 'string' || isBytes(source) ? [source] : source) {
    checkArgument('import', 'each piece of the source', piece, PIECE, {});
    const bytes = typeof piece === 'string' ? utf8(piece) : piece;
    for (let at = 0; at < bytes.length; at += SLICE_BYTES) {
      pace.signal?.throwIfAborted();
      const slice = bytes.subarray(at, at + SLICE_BYTES);
      yield slice;
      if ((sliceBytes += KEY_BYTES + slice.length) < SLICE_BYTES) continue;
      sliceBytes = 0;
      await giveWay(pace);
    }
  }
  pace.signal?.throwIfAborted();
}
