import { decodePieces, excerpt, splitLines, utf8Length } from '../../../runtime/index.ts';
import { BATCH_TABLE } from '../../store/batches.ts';
import { MAX_NAME_BYTES } from '../../store/names.ts';
import { JsonMistake, readFields } from './exact-json.ts';

/*
 * The backup of lasting tables, version 1. It is JSON Lines, in ASCII so that no shell can garble it:
 *
 *   {"format":"networkdb-export","version":1}
 *   {"network":"shop","table":"flags","key":"checkout","value":"true"}
 *   {"network":"shop","table":"bans","key":"a","value":{"hex":"ff00"},"expiresAt":1900000000000}
 *   {"end":true}
 *
 * `export` writes a value as the stored text, or as `{"hex":"…"}` for bytes. A person may also type any other JSON but
 * `null`, which looks like a delete. It stands for its own text.
 *
 * The last line shows that the file is whole. Otherwise `--prune` would delete what a full disk cut off. For the same
 * reason, a backup of only some keys has their `prefix` in its first line.
 */

/** A value as answers and backups hold it: text, or bytes that are not UTF-8. */
export type Value = string | { readonly hex: string };

/** One entry of a backup. */
export type SavedEntry = Readonly<{
  network: string;
  table: string;
  key: string;
  value: Value;
  /** Milliseconds since 1970, in a table whose entries expire. */
  expiresAt?: number | undefined;
}>;

/** An entry and the number of its line, from 1. */
export type NumberedEntry = SavedEntry & { readonly line: number };

const FORMAT = 'networkdb-export';
export const FIRST_LINE: string = firstLine();
export const LAST_LINE = '{"end":true}\n';

/** A member takes 8 MiB as the body of one query, which leaves this much for a value as JSON. */
export const MAX_VALUE_BYTES: number = 7 * 1024 * 1024;
/** Fits everything on a line but the value. */
const MAX_SHORT_LENGTH = 65_536;
/** An escape takes up to six characters, for at least one byte. */
const ESCAPE_EXTRA = 5;

const FIELDS = ['network', 'table', 'key', 'value', 'expiresAt'];
const VALUE_RULE = '"value" must be text, other JSON than null, or {"hex":"…"} for bytes';
const HEX_RULE =
  '{"hex":"…"} stands for bytes, and needs pairs of hexadecimal digits: to store such an object, type it as text';
const START_RULE = `an export starts with ${FIRST_LINE.trim()}`;
const NOT_AN_OBJECT = 'it is not a JSON object';

/** The years 2001 to 5138 in seconds. As milliseconds they are long past, so `--prune` would delete the key. */
const SECONDS = { from: 1e9, to: 1e11 };

/** The first line of a file is not that of a backup. */
export class NoBackup extends SyntaxError {}

/** Whether a text starts as `export` starts a backup. */
export function isBackupStart(text: string): boolean {
  return /^\s*\{ *"format": *"networkdb-export", *"version": *\d+ *(?:\}|, *"prefix")/.test(text);
}

/** Whether `import` can send a value. All that the default of `maxValueBytes` allows fit. */
export function isRestorable(value: Value | null, maxBytes: number = MAX_VALUE_BYTES): boolean {
  const length = typeof value === 'string' ? value.length : (value?.hex.length ?? 0);
  return 6 * length < maxBytes || utf8Length(JSON.stringify(value)) <= maxBytes;
}

/** The first line of a backup of the keys that start with `prefix`. */
export function firstLine(prefix: string = ''): string {
  return asciiLine({ format: FORMAT, version: 1, ...(prefix !== '' && { prefix }) });
}

/** The line of an entry. */
export function entryLine(entry: SavedEntry): string {
  return asciiLine(entry);
}

/** @throws SyntaxError unless two entries of one table both expire, or neither does */
export function checkSameKind(first: SavedEntry, entry: NumberedEntry): void {
  if ('expiresAt' in entry !== 'expiresAt' in first)
    throw new SyntaxError(`line ${entry.line}: all entries of a table have "expiresAt", or none`);
}

function asciiLine(fields: object): string {
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `${JSON.stringify(fields).replace(/[^ -~]/g, escape)}\n`;
}

/** Reads a backup line by line. It refuses a line as soon as that cannot be valid, so its memory is bounded. */
export class ExportReader {
  /** The backup says nothing about the keys that do not start with this. */
  prefix = '';
  readonly #maxValueBytes: number;
  #line = 1;
  /** The last line that was not blank. */
  #lastLine = 0;
  #place: 'before' | 'within' | 'after' = 'before';
  /** The current line so far, without leading blanks. */
  #text = '';
  #backslashes = 0;

  /** @param maxValueBytes - of a value as JSON */
  constructor(maxValueBytes: number = MAX_VALUE_BYTES) {
    this.#maxValueBytes = maxValueBytes;
  }

  /**
   * Reads a file in UTF-8 or UTF-16, with any line endings, and yields the entries of each chunk.
   *
   * @throws SyntaxError that names a bad line, or the line at which the file is cut short
   */
  async *entries(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<NumberedEntry[], void> {
    for await (const { ended, rest } of splitLines(decodePieces(chunks))) {
      yield ended.map((part) => this.read(part)).filter((entry) => entry !== null);
      this.#add(rest);
    }
    this.end();
  }

  /** Takes a part of the current line. */
  #add(part: string): void {
    const more = this.#text === '' ? part.trimStart() : part;
    if (this.#text === '' && more !== '' && !more.startsWith('{')) this.#fail(NOT_AN_OBJECT);
    if (more.includes('\0')) this.#fail(NOT_AN_OBJECT);
    this.#text += more;
    const { length } = this.#text;
    if (length <= MAX_SHORT_LENGTH) return;
    const uncounted = length - more.length > MAX_SHORT_LENGTH ? more : this.#text;
    for (let at = uncounted.indexOf('\\'); at >= 0; at = uncounted.indexOf('\\', at + 1))
      this.#backslashes += 1;
    if (this.#place === 'before') this.#fail(START_RULE);
    const leastBytes = length - ESCAPE_EXTRA * this.#backslashes;
    // The longest line has the largest value, with all of its characters escaped.
    const maxLength = 6 * this.#maxValueBytes + MAX_SHORT_LENGTH;
    if (length > maxLength || leastBytes > this.#maxValueBytes + MAX_SHORT_LENGTH)
      this.#fail('the value is too large, or the line has no end');
  }

  /**
   * Takes a line, or the part that ends it.
   *
   * @returns the entry on the line, if there is one
   * @throws SyntaxError that names the line
   */
  read(part: string): NumberedEntry | null {
    this.#add(part);
    const entry = this.#text === '' ? null : this.#parse(this.#text);
    this.#text = '';
    this.#backslashes = 0;
    this.#line += 1;
    return entry;
  }

  /** @throws SyntaxError unless the backup is whole */
  end(): void {
    if (this.#place === 'before') throw new SyntaxError('it is empty');
    if (this.#place === 'after') return;
    const rule = `the last line must be ${LAST_LINE.trim()}`;
    throw new SyntaxError(`it is cut short after line ${this.#lastLine}: ${rule}`);
  }

  #parse(text: string): NumberedEntry | null {
    const fields = this.#fieldsOf(text);
    this.#lastLine = this.#line;
    if (this.#place === 'after') this.#fail('it follows the end of the export');
    if (this.#place === 'before') {
      if (fields['format'] !== FORMAT) this.#fail(START_RULE);
      this.#place = 'within';
      if (fields['version'] !== 1) this.#fail('this release reads only version 1 of the format');
      const { prefix = '' } = fields;
      this.prefix = typeof prefix === 'string' ? prefix : this.#fail('"prefix" must be text');
      return null;
    }
    if (fields['end'] === true) {
      this.#place = 'after';
      return null;
    }
    // The command of 3.0 takes the records of batches for entries.
    if (fields['table'] === BATCH_TABLE) return null;
    const problem = problemOf(fields, this.#maxValueBytes);
    if (problem !== null) this.#fail(problem);
    return Object.assign(fields as unknown as SavedEntry, { line: this.#line });
  }

  /** The fields of a line. A value that was typed as JSON becomes its text. */
  #fieldsOf(text: string): Readonly<Record<string, unknown>> {
    // `JSON.parse()` is faster, but each item of a long list takes it many times the memory of its text.
    if (text.length <= MAX_SHORT_LENGTH) {
      const fields = objectIn(text);
      if (fields === null && this.#place === 'before') this.#fail(NOT_AN_OBJECT);
      const { value = '' } = fields ?? {};
      if (fields !== null && (typeof value === 'string' || isLoneHex(value))) return fields;
    }
    // Unlike `JSON.parse()`, this names the mistake in a bad line.
    try {
      const fields = Array.from(readFields(text.trimEnd()), ([name, { json }]) => {
        return [name, name === 'value' ? valueOf(json) : scalarOf(json)] as const;
      });
      return Object.fromEntries(fields);
    } catch (error) {
      if (error instanceof JsonMistake) this.#fail(error.problem);
      throw error;
    }
  }

  #fail(problem: string): never {
    const Mistake = this.#place === 'before' ? NoBackup : SyntaxError;
    throw new Mistake(`line ${this.#line}: ${problem}`);
  }
}

function isLoneHex(value: unknown): boolean {
  const { hex, ...others } = (value ?? {}) as { hex?: unknown };
  return typeof hex === 'string' && Object.keys(others).length === 0;
}

/** @param json - in the compact form */
function valueOf(json: string): unknown {
  if (json.startsWith('"') || json === 'null') return JSON.parse(json);
  const isBytes = json.startsWith('{"hex":"') && readFields(json).size === 1;
  return isBytes ? JSON.parse(json) : json;
}

/** No field but the value may be a list or an object, so those are not built. */
function scalarOf(json: string): unknown {
  return json.startsWith('[') || json.startsWith('{') ? null : JSON.parse(json);
}

function objectIn(text: string): Readonly<Record<string, unknown>> | null {
  try {
    const parsed: unknown = JSON.parse(text);
    return typeof parsed === 'object' ? (parsed as Record<string, unknown> | null) : null;
  } catch {
    return null;
  }
}

function problemOf(
  fields: Readonly<Record<string, unknown>>,
  maxValueBytes: number,
): string | null {
  const { value, expiresAt } = fields;
  const unknown = Object.keys(fields).find((name) => !FIELDS.includes(name));
  if (unknown !== undefined) return `an entry has no field ${JSON.stringify(excerpt(unknown))}`;
  for (const name of ['network', 'table', 'key'] as const) {
    const given = fields[name];
    if (typeof given !== 'string' || given === '') return `"${name}" must be text`;
    if (utf8Length(given) > MAX_NAME_BYTES[name])
      return `the name of a ${name} must have at most ${MAX_NAME_BYTES[name]} bytes`;
  }
  const { hex } = (value ?? {}) as { hex?: unknown };
  const isHex = typeof hex === 'string' && hex.length % 2 === 0 && !/[^\da-f]/i.test(hex);
  if (typeof value !== 'string' && !isHex) return hex === undefined ? VALUE_RULE : HEX_RULE;
  if (!isRestorable(value as Value, maxValueBytes)) return 'the value is too large';
  if (typeof expiresAt === 'number' && expiresAt >= SECONDS.from && expiresAt < SECONDS.to)
    return '"expiresAt" seems to be in seconds, but must be milliseconds since 1970';
  const isDate =
    expiresAt === undefined || (Number.isSafeInteger(expiresAt) && Number(expiresAt) > 0);
  return isDate ? null : '"expiresAt" must be milliseconds since 1970';
}
