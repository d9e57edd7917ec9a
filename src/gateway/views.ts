import type { Table } from '../networkdb/index.ts';
import type { Logger } from '../runtime/index.ts';
import { utf8 } from '../runtime/index.ts';

/** The part of a table that an agent may see. */
export interface TableView {
  /** Values must be serializable as JSON. Handles of one table share a watch if they have the same codec. */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any
  readonly table: Table<any>;
  /** Only keys with this prefix. Agent ids contain no slash, so `${id}/` never covers another agent. */
  readonly prefix?: string | undefined;
}

/** All entries of a view, encoded for agents. */
export interface ViewSnapshot {
  readonly message: Uint8Array;
  /** If true, the message carries an error instead of entries. */
  readonly isTooLarge: boolean;
}

/** Encodes all entries of a view. */
export function encodeSnapshot(view: TableView, logger: Logger): ViewSnapshot {
  const { table, prefix = '' } = view;
  const head = JSON.stringify({ table: table.name, prefix: view.prefix }).slice(0, -1);
  const rows: string[] = [];
  let size = 0;
  for (const { key, value } of table.entries({ prefix })) {
    const row = encodeRow(table.name, key, value, logger);
    rows.push(row);
    size += row.length;
    if (size <= MAX_VIEW_CHARACTERS && rows.length <= MAX_VIEW_ENTRIES) continue;
    return { message: utf8(`${head},"all":[],"error":"ERR_AGENT_LIMIT"}`), isTooLarge: true };
  }
  return { message: utf8(`${head},"all":[${rows.join()}]}`), isTooLarge: false };
}

/** Encodes the current values of the given keys. */
export function encodeChanges(
  { table }: TableView,
  keys: readonly string[],
  logger: Logger,
): Uint8Array {
  const rows = keys.map((key) => encodeRow(table.name, key, table.get(key), logger));
  return utf8(`{"table":${JSON.stringify(table.name)},"changes":[${rows.join()}]}`);
}

/** A row without a value deletes the key. A value that JSON cannot represent counts as deleted. */
function encodeRow(table: string, key: string, value: unknown, logger: Logger): string {
  try {
    const text = JSON.stringify(value) as string | undefined;
    if (text !== undefined) return `[${JSON.stringify(key)},${text}]`;
  } catch (error) {
    logger.warn({ table, key, error }, 'gateway: cannot serialize a value as JSON');
  }
  return `[${JSON.stringify(key)}]`;
}

const MAX_VIEW_CHARACTERS = 1_048_576;
/** Maximum number of entries in a snapshot. */
export const MAX_VIEW_ENTRIES = 10_000;
