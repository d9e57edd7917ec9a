import { utf8Length } from '../../runtime/index.ts';
import type { Change, Value } from './change.ts';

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

/** A member takes 8 MiB as the body of one query, which leaves this much for a value as JSON. */
const MAX_VALUE_BYTES = 7 * 1024 * 1024;
/** Fits such a value with all of its characters escaped. */
export const MAX_LINE_LENGTH: number = 7 * MAX_VALUE_BYTES;

/** The years 2001 to 5138 in seconds. As milliseconds they are long past, so `--prune` would delete the key. */
const SECONDS = { from: 1e9, to: 1e11 };

/** Whether `import` can send a value. All that the default of `maxValueBytes` allows fit. */
export function isRestorable(value: Change['value']): boolean {
  const length = typeof value === 'string' ? value.length : (value?.hex.length ?? 0);
  return 6 * length < MAX_VALUE_BYTES || utf8Length(JSON.stringify(value)) <= MAX_VALUE_BYTES;
}

/** The line of an entry. */
export function entryLine(entry: SavedEntry): string {
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `${JSON.stringify(entry).replace(/[^ -~]/g, escape)}\n`;
}

/** Reads a backup line by line. */
export class ExportReader {
  #line = 0;
  #place: 'before' | 'within' | 'after' = 'before';

  /** @returns the entry on the next line, if there is one @throws SyntaxError that names the line */
  read(text: string): NumberedEntry | null {
    const line = (this.#line += 1);
    if (text.trim() === '') return null;
    const fail = (problem: string): never => {
      throw new SyntaxError(`line ${line}: ${problem}`);
    };
    if (text.length > MAX_LINE_LENGTH) fail('it is too long');
    const fields = objectIn(text) ?? fail('it is not a JSON object');
    if (this.#place === 'after') fail('it follows the end of the export');
    if (this.#place === 'before') {
      if (fields['format'] !== FORMAT) fail(`an export starts with ${FIRST_LINE.trim()}`);
      if (fields['version'] !== 1) fail('this release reads only version 1 of the format');
      this.#place = 'within';
      return null;
    }
    if (fields['end'] === true) {
      this.#place = 'after';
      return null;
    }
    const problem = problemOf(fields);
    if (problem !== null) fail(problem);
    return Object.assign(fields as unknown as SavedEntry, { line });
  }

  /** @throws SyntaxError unless the backup is whole */
  end(): void {
    if (this.#place === 'before') throw new SyntaxError('it is empty');
    if (this.#place === 'within')
      throw new SyntaxError(`it is cut short: the last line must be ${LAST_LINE.trim()}`);
  }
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
  if (!isRestorable(value as Value)) return 'the value is too large';
  if (typeof expiresAt === 'number' && expiresAt >= SECONDS.from && expiresAt < SECONDS.to)
    return '"expiresAt" seems to be in seconds, but must be milliseconds since 1970';
  const isDate =
    expiresAt === undefined || (Number.isSafeInteger(expiresAt) && Number(expiresAt) > 0);
  return isDate ? null : '"expiresAt" must be milliseconds since 1970';
}
