import type { Value } from '../../../networkdb/index.ts';
import { NOT_VALID_JSON } from '../../../networkdb/index.ts';
import type { Actor } from '../actors.ts';
import type { Merged } from '../copies.ts';
import { isJson } from '../json-tables.ts';
import type { Scratch } from '../spool.ts';
import { Spool } from '../spool.ts';

/*
 * A plain file says `"currency": "EUR"` both for a table of JSON, which stores the quotes, and for one of text, which
 * does not. The stored values cannot always tell the two apart: a table of text may hold only `8080`, and one of JSON
 * may have a broken value. So the members are asked whether they could read text that is not JSON. That question works
 * for custom codecs too.
 */

/** What a key holds now. */
export interface Held {
  readonly key: string;
  readonly value: Value;
  readonly expiresAt?: number | undefined;
}

/** What a stored value reveals. A number, `true`, `false` or `null` may be either JSON or text. */
type Look = 'json' | 'text' | 'either';

/** A lasting table, and the form in which it stores strings. Close it to free its temporary file. */
export class SettingsTable {
  /** In the order of `byKey`. */
  readonly entries: Spool<Held>;
  /** The longest `ttlMs` with which a member has opened the table. */
  ttlMs: number | undefined;
  /** A key for each look that the values have. */
  readonly #examples = new Map<Look, string>();
  /** What the members' codecs read. It is empty if none can tell. */
  readonly #forms = new Set<'json' | 'text'>();

  private constructor(scratch: Scratch) {
    this.entries = new Spool(scratch);
  }

  /** @param keys - the table, as the members hold it together */
  static async read(
    scratch: Scratch,
    actor: Actor,
    table: string,
    keys: Iterable<Merged>,
  ): Promise<SettingsTable> {
    const read = new SettingsTable(scratch);
    for (const { key, newest } of keys) {
      const { value, expiresAt } = newest;
      if (value === null) continue;
      read.entries.add({ key, value, expiresAt });
      if (typeof value === 'string') read.#examples.set(lookOf(value), key);
    }
    // A member may read different keys with different codecs. No key is empty, so that one stands for a new key.
    const probes = ['', ...read.#examples.values()].map((key) => ({ table, key, value: PROBE }));
    for (const { problem, ttlMs } of (await actor.judges.opinionsOn(probes)).flat()) {
      if (problem === null) read.#forms.add('text');
      if (problem === NOT_VALID_JSON) read.#forms.add('json');
      if (ttlMs !== null) read.ttlMs = Math.max(read.ttlMs ?? 0, ttlMs);
    }
    return read;
  }

  /** Whether the members read nothing but JSON. */
  get isOnlyJson(): boolean {
    return this.#forms.size === 1 && this.#forms.has('json');
  }

  /**
   * How a key stores a string: as its members read all keys, or else like its present value, or else like the others.
   *
   * @param present - undefined for a new key
   * @param prefersText - whether the operator has asked for text, which counts for more than the other keys
   * @returns `either` if nothing tells
   */
  formOf(present: Value | undefined, prefersText: boolean = false): Look {
    const [only = 'either'] = this.#forms;
    if (this.#forms.size === 1) return only;
    const own = typeof present === 'string' ? lookOf(present) : 'either';
    if (own !== 'either') return own;
    if (prefersText) return 'text';
    const hasJson = this.#examples.has('json') || this.#forms.has('json');
    if (hasJson === this.#examples.has('text')) return 'either';
    return hasJson ? 'json' : 'text';
  }

  close(): void {
    this.entries.close();
  }
}

function lookOf(value: string): Look {
  if (!isJson(value)) return 'text';
  return /^\s*["[{]/.test(value) ? 'json' : 'either';
}

const PROBE = 'not JSON';
