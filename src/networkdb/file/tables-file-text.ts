import type { KeptBytes } from '../../codec/index.ts';
import { bytesOf, crc32, keepBytes, toHex } from '../../codec/index.ts';
import { isWellFormed, utf8 } from '../../runtime/index.ts';
import { MAX_ACCEPTED_TIME } from '../store/clocks.ts';
import type { EntryAddress, EntryVersion, SavedEntry } from '../store/entry.ts';
import { isValidName } from '../store/names.ts';
import { networkOf, spaceOf } from '../store/spaces.ts';

/** Formats the file header. */
export function logHead(label: string): string {
  const lines = [
    "# Entries of networkdb tables with the lifetime 'network'. One process writes this file; others may read it.",
    `${VERSION_WORD} ${VERSION}`,
    ...(label === '' ? [] : [`${LABEL_WORD} ${JSON.stringify(label)}`]),
  ];
  return `${lines.join('\n')}\n`;
}

/** Formats an entry, without a newline. */
export function entryLine(entry: EntryAddress & EntryVersion): string {
  const { network, table, key, value, owner, time, isDeleted } = entry;
  const shown = isDeleted ? null : valueText(bytesOf(value));
  const text = JSON.stringify([networkOf(network), table, key, shown, owner, time]);
  return `${checksumOf(text)} ${text}`;
}

/** Formats a record, without a newline. @param network - the record's space */
export function recordLine(network: string, record: number): string {
  const text = JSON.stringify([networkOf(network), record]);
  return `${checksumOf(text)} ${text}`;
}

/** Reads a file line by line. */
export class LogReader {
  readonly #label: string;
  /** Line numbers of the first few unreadable lines. */
  readonly damaged: number[] = [];
  readonly #records = new Map<string, number>();
  #lines = 0;
  #entries = 0;
  #hasVersion = false;
  #hasLabel = false;

  constructor(label: string) {
    this.#label = label;
  }

  /**
   * Reads the next line.
   *
   * @returns the entry on it, if there is one
   * @throws SyntaxError with the line number if the file is from another version or cluster
   */
  read(written: string): SavedEntry | null {
    this.#lines += 1;
    const line = written.trim();
    if (line === '' || line.startsWith('#')) return null;
    const [, word = '', rest = ''] = /^(\S+) (.*)$/s.exec(line) ?? [];
    if (word === VERSION_WORD) {
      this.#hasVersion = true;
      if (rest === String(VERSION)) return null;
      const text = `line ${this.#lines} has version ${rest}, but this networkdb reads version ${VERSION}`;
      throw new SyntaxError(text);
    }
    if (word === LABEL_WORD) {
      this.#hasLabel = true;
      const [label] = parseList(`[${rest}]`);
      this.#checkLabel(typeof label === 'string' ? label : rest, `line ${this.#lines}`);
      return null;
    }
    const list = checksumOf(rest) === word ? parseList(rest) : [];
    const entry = parseEntry(list);
    if (entry !== null) this.#entries += 1;
    else if (isRecord(list)) this.#records.set(spaceOf(list[0], 'network'), list[1]);
    else if (this.damaged.length < MAX_DAMAGED) this.damaged.push(this.#lines);
    return entry;
  }

  /**
   * Finishes reading.
   *
   * @returns its records, by space
   * @throws SyntaxError if this is not a tables file, or it lacks this cluster's label
   */
  end(): ReadonlyMap<string, number> {
    if (!this.#hasVersion && this.#entries === 0 && this.damaged.length > 0) {
      throw new SyntaxError(
        `line ${this.damaged[0]} is not in the tables file format: choose another file`,
      );
    }
    if (this.#hasVersion && !this.#hasLabel) this.#checkLabel('', 'it');
    return this.damaged.length === 0 ? this.#records : new Map();
  }

  #checkLabel(label: string, place: string): void {
    if (label === this.#label) return;
    const [theirs, ours] = [label, this.#label].map((text) =>
      text === '' ? 'no label' : `the label ${JSON.stringify(text)}`,
    );
    throw new SyntaxError(`${place} is from a cluster with ${theirs}, but this one has ${ours}`);
  }
}

function isRecord(list: readonly unknown[]): list is [string, number] {
  const [network, record] = list;
  return list.length === 2 && typeof network === 'string' && isTime(record);
}

function isTime(time: unknown): time is number {
  return Number.isSafeInteger(time) && Number(time) >= 0 && Number(time) <= MAX_ACCEPTED_TIME;
}

function parseEntry(list: readonly unknown[]): SavedEntry | null {
  const [network, table, key, shown, owner, time] = list;
  if (typeof network !== 'string' || typeof table !== 'string' || typeof key !== 'string')
    return null;
  if (typeof owner !== 'string' || !isTime(time)) return null;
  const isNamed =
    isValidName('network', network) && isValidName('table', table) && isValidName('key', key);
  const value = shown === null ? '' : readValue(shown);
  if (!isNamed || !isWellFormed(owner) || value === null) return null;
  return {
    address: { network: spaceOf(network, 'network'), table, key },
    version: { time, owner, isDeleted: shown === null, value },
  };
}

function parseList(text: string): readonly unknown[] {
  try {
    const list: unknown = JSON.parse(text);
    return Array.isArray(list) ? list : [];
  } catch {
    return [];
  }
}

/** Converts a value for JSON: text if it is valid UTF-8, otherwise hex. */
export function valueText(bytes: Uint8Array): string | { readonly hex: string } {
  try {
    return decoder.decode(bytes);
  } catch {
    return { hex: toHex(bytes) };
  }
}

function readValue(shown: unknown): KeptBytes | null {
  if (typeof shown === 'string') return keepBytes(utf8(shown));
  const { hex } = (shown ?? {}) as { hex?: unknown };
  if (typeof hex !== 'string' || !/^(?:[0-9a-f]{2})*$/.test(hex)) return null;
  const bytes = new Uint8Array(hex.length / 2);
  for (let i = 0; i < bytes.length; i += 1)
    bytes[i] = Number.parseInt(hex.slice(2 * i, 2 * i + 2), 16);
  return keepBytes(bytes);
}

function checksumOf(text: string): string {
  return crc32(utf8(text)).toString(16).padStart(8, '0');
}

const VERSION_WORD = 'networkdb-tables';
const VERSION = 1;
const LABEL_WORD = 'cluster';
const MAX_DAMAGED = 16;
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
