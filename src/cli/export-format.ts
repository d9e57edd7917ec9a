import { fileText } from '../runtime/index.ts';
import type { Change } from './change.ts';

/*
 * The backup of lasting tables, version 1. It is JSON Lines, in ASCII so that no shell can garble it:
 *
 *   {"format":"networkdb-export","version":1}
 *   {"network":"shop","table":"flags","key":"checkout","value":"true"}
 *   {"network":"shop","table":"bans","key":"a","value":{"hex":"ff00"},"expiresAt":1900000000000}
 *   {"end":true}
 *
 * The last line shows that the file is whole. Otherwise `--prune` would delete what a full disk cut off.
 */

/** One entry of a backup. */
export interface SavedEntry extends Change {
  readonly network: string;
}

/** An entry and the number of its line, from 1. */
export type NumberedEntry = SavedEntry & { readonly line: number };

const FORMAT = 'networkdb-export';
export const FIRST_LINE: string = `${JSON.stringify({ format: FORMAT, version: 1 })}\n`;
export const LAST_LINE = '{"end":true}\n';

/** The line of an entry. */
export function entryLine(entry: SavedEntry): string {
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `${JSON.stringify(entry).replace(/[^ -~]/g, escape)}\n`;
}

/** Reads a backup in UTF-8 or UTF-16, with any line endings. @throws SyntaxError that names the first bad line */
export function readExport(bytes: Uint8Array): readonly NumberedEntry[] {
  const entries: NumberedEntry[] = [];
  const seen = new Map<string, number>();
  const expiring = new Map<string, boolean>();
  let place: 'before' | 'within' | 'after' = 'before';
  for (const [at, text] of fileText(bytes).split(/\r|\n/).entries()) {
    if (text.trim() === '') continue;
    const line = at + 1;
    const fail = (problem: string): never => {
      throw new SyntaxError(`line ${line}: ${problem}`);
    };
    const fields = objectIn(text) ?? fail('it is not a JSON object');
    if (place === 'after') fail('it follows the end of the export');
    if (place === 'before') {
      if (fields['format'] !== FORMAT) fail(`an export starts with ${FIRST_LINE.trim()}`);
      if (fields['version'] !== 1) fail('this release reads only version 1 of the format');
      place = 'within';
    } else if (fields['end'] === true) place = 'after';
    else {
      const problem = problemOf(fields);
      if (problem !== null) fail(problem);
      const entry = { ...(fields as unknown as SavedEntry), line };
      const id = JSON.stringify([entry.network, entry.table, entry.key]);
      if (seen.has(id)) fail(`line ${String(seen.get(id))} has the same key`);
      seen.set(id, line);
      const [table, expires] = [JSON.stringify([entry.network, entry.table]), 'expiresAt' in entry];
      if (expiring.get(table) === !expires)
        fail('all entries of a table have "expiresAt", or none');
      expiring.set(table, expires);
      entries.push(entry);
    }
  }
  if (place === 'after') return entries;
  throw new SyntaxError(
    place === 'before'
      ? 'it is empty'
      : `it is cut short: the last line must be ${LAST_LINE.trim()}`,
  );
}

function objectIn(text: string): Readonly<Record<string, unknown>> | null {
  try {
    const parsed: unknown = JSON.parse(text);
    return typeof parsed === 'object' ? (parsed as Record<string, unknown> | null) : null;
  } catch {
    return null;
  }
}

function problemOf(fields: Readonly<Record<string, unknown>>): string | null {
  const { network, table, key, value, expiresAt, ...others } = fields;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return `an entry has no field ${JSON.stringify(unknown.slice(0, 50))}`;
  for (const [name, given] of Object.entries({ network, table, key })) {
    if (typeof given !== 'string' || given === '') return `"${name}" must be text`;
  }
  const { hex } = (value ?? {}) as { hex?: unknown };
  const isHex = typeof hex === 'string' && hex.length % 2 === 0 && !/[^\da-f]/i.test(hex);
  if (typeof value !== 'string' && !isHex) return '"value" must be text, or {"hex":"…"} for bytes';
  const isDate =
    expiresAt === undefined || (Number.isSafeInteger(expiresAt) && Number(expiresAt) > 0);
  return isDate ? null : '"expiresAt" must be milliseconds since 1970';
}
