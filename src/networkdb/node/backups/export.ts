import { checkWait, StateError } from '../../../runtime/index.ts';
import { ANY, checkOptions, TEXT } from '../../arguments.ts';
import { networkOf } from '../../store/keyspaces.ts';
import type { FrozenTable } from '../../store/store.ts';
import { payloadText } from '../../tables/file/tables-file-text.ts';
import type { TableEngine } from '../engine/engine.ts';
import { lastingTables } from '../queries/copies.ts';
import type { Pace } from '../queries/walk.ts';
import { giveWay } from '../queries/walk.ts';
import { entryLine, firstLine, LAST_LINE } from './export-format.ts';

/** Options of `NetworkDB.export`. */
export interface ExportOptions {
  /**
   * The one network to save.
   *
   * @defaultValue all networks that this node has joined
   */
  readonly network?: string | undefined;
  /**
   * Saves only the keys that start with this, in every table.
   *
   * @defaultValue all keys
   */
  readonly prefix?: string | undefined;
  /** Ends the backup: reading its next piece throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

const PIECE_LENGTH = 65_536;
/** A deleted entry adds no text, but takes time too. */
const PIECE_ENTRIES = 2_000;

/** Implements `NetworkDB.export`. It is no generator itself, because one would take its snapshots only when it is read. */
export function exportTables(
  engine: TableEngine,
  options: ExportOptions,
): AsyncGenerator<string, void> {
  checkOptions('export', options, { network: TEXT, prefix: TEXT, signal: ANY });
  checkWait(options);
  const { clock, expiry, store } = engine.state;
  const { network, prefix = '', signal } = options;
  const networks = network === undefined ? engine.networks() : [network];
  if (networks.length === 0)
    throw new StateError('ERR_NETWORK_NOT_JOINED', 'this node has joined no network to export');
  for (const name of networks) requireReady(engine, name);
  const tables = networks.flatMap((name) => lastingTables(store, name));
  return piecesOf({ clock, signal }, tables, prefix, expiry.now());
}

/** @throws StateError unless this member is ready on the network, because its copy may otherwise be a part */
export function requireReady({ standings, state }: TableEngine, network: string): void {
  state.attachments.requireJoined(network);
  const reason = standings.of(network)?.reason ?? null;
  if (reason === null) return;
  const text = `this member is still joining ${network}, because ${reason}`;
  throw new StateError('ERR_NETWORK_NOT_JOINED', text, { network });
}

async function* piecesOf(
  pace: Pace,
  tables: readonly FrozenTable[],
  prefix: string,
  now: number,
): AsyncGenerator<string, void> {
  pace.signal?.throwIfAborted();
  let [text, count] = [firstLine(prefix), 0];
  for (const { keyspace, table, entries, wasVisible } of tables) {
    const network = networkOf(keyspace);
    for (const entry of entries.range({ prefix })) {
      const { key, deadline: expiresAt } = entry;
      const isSaved = wasVisible(entry) && (expiresAt ?? Infinity) > now;
      if (isSaved) text += entryLine({ network, table, key, value: payloadText(entry), expiresAt });
      if (text.length < PIECE_LENGTH && (count += 1) < PIECE_ENTRIES) continue;
      if (text !== '') yield text;
      [text, count] = ['', 0];
      await giveWay(pace);
    }
  }
  yield text + LAST_LINE;
}
