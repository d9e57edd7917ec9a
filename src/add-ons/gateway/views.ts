import type { LocalNode, Table } from '../../networkdb/index.ts';
import { isThenable, utf8 } from '../../runtime/index.ts';

/** Hears of a value that cannot be serialized. */
type OnError = (table: string, error: unknown) => void;

/** The part of a table that an agent may see. */
export interface TableView {
  /** Values must be serializable as JSON. Handles of one table share a watch if they have the same codec. */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any
  readonly table: Table<any>;
  /** Only keys with this prefix. Agent ids contain no slash, so `${id}/` never covers another agent. Leave it out to show the whole table; `undefined` admits nobody. */
  readonly prefix?: string | undefined;
}

/** All entries of a view, encoded for agents. */
export interface ViewSnapshot {
  readonly message: Uint8Array;
  /** If true, the message carries an error instead of entries. */
  readonly isTooLarge: boolean;
}

/**
 * Checks the result of the `tables` callback. A mistake in it would show an agent the entries of others.
 *
 * @throws TypeError unless it is a list of views without other fields
 */
export function checkViews(
  views: readonly TableView[],
  node: Pick<LocalNode, 'warnOfUsage'>,
): readonly TableView[] {
  const refuse = (problem: string): never => {
    node.warnOfUsage(`gateway: an agent was not admitted, because ${problem}`, {});
    throw new TypeError(problem);
  };
  const rule = 'tables must return an array of { table, prefix }';
  if (isThenable(views)) views.then(undefined, () => undefined);
  if (!(Symbol.iterator in views)) refuse(`${rule}, and cannot be async`);
  const checked = Array.from(views, (view) => {
    const { table, prefix, ...others } = view;
    const isPrefix = prefix === undefined || typeof prefix === 'string';
    if (!isTable(table) || !isPrefix) refuse(`${rule}, and cannot be async`);
    const [unknown] = Object.keys(others);
    if (unknown !== undefined) refuse(`${rule}, without the field ${unknown}`);
    if (prefix === undefined && 'prefix' in view)
      refuse(
        `the prefix of a view is undefined: to show all of table ${table.name}, leave it out or pass ''`,
      );
    return { table, prefix };
  });
  const table = findClash(checked)?.table.name;
  if (table !== undefined) {
    const text = `gateway: views of different tables named ${table} overlap, so an agent misses entries: give them distinct names or prefixes`;
    node.warnOfUsage(text, { table });
  }
  return checked;
}

/** It may come from another copy of the package. */
function isTable(value: unknown): boolean {
  return typeof (value as Partial<TableView['table']> | null | undefined)?.readsLike === 'function';
}

/** An agent keeps one map per table name, in which a snapshot replaces all keys with its prefix. */
function findClash(views: readonly TableView[]): TableView | undefined {
  const byName = new Map(views.map(({ table }) => [table.name, table]));
  return views.find(({ table, prefix = '' }) => {
    if (table.readsLike(byName.get(table.name) ?? table)) return false;
    return views.some(({ table: other, prefix: theirs = '' }) => {
      const isRival = other.name === table.name && !other.readsLike(table);
      return isRival && (prefix.startsWith(theirs) || theirs.startsWith(prefix));
    });
  });
}

/** Encodes all entries of a view. */
export function encodeSnapshot(view: TableView, onError: OnError): ViewSnapshot {
  const { table, prefix = '' } = view;
  const head = JSON.stringify({ table: table.name, prefix: view.prefix }).slice(0, -1);
  const rows: string[] = [];
  let size = 0;
  for (const { key, value } of table.entries({ prefix })) {
    const row = encodeRow(table.name, key, value, onError);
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
  onError: OnError,
): Uint8Array {
  const rows = keys.map((key) => encodeRow(table.name, key, table.get(key), onError));
  return utf8(`{"table":${JSON.stringify(table.name)},"changes":[${rows.join()}]}`);
}

/** A row without a value deletes the key. A value that JSON cannot represent counts as deleted. */
function encodeRow(table: string, key: string, value: unknown, onError: OnError): string {
  try {
    const text = JSON.stringify(value) as string | undefined;
    if (text !== undefined) return `[${JSON.stringify(key)},${text}]`;
  } catch (error) {
    onError(table, error);
  }
  return `[${JSON.stringify(key)}]`;
}

const MAX_VIEW_CHARACTERS = 1_048_576;
/** Maximum number of entries in a snapshot. */
export const MAX_VIEW_ENTRIES = 10_000;
