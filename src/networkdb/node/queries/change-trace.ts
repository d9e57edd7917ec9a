import type { Uses } from '../../replica/context.ts';
import { shortKey } from '../../warnings.ts';

/** What a change did here. A `same` value was written again, to beat another member's version. */
type Outcome = keyof typeof VERBS;

/** Collects the changes of one `write` query for `networkdb events`. It never sees a value. */
export class ChangeTrace {
  readonly #state: Uses<'localName' | 'membership' | 'warn'>;
  readonly #network: string;
  readonly #groups = new Map<
    string,
    { table: string; outcome: Outcome; count: number; keys: string[] }
  >();
  #count = 0;

  constructor(state: Uses<'localName' | 'membership' | 'warn'>, network: string) {
    this.#state = state;
    this.#network = network;
  }

  /** @param key - null if some member may hide the table's keys */
  add(table: string, key: string | null, outcome: Outcome): void {
    const id = `${outcome} ${table}`;
    const group = this.#groups.getOrInsert(id, { table, outcome, count: 0, keys: [] });
    this.#count += 1;
    group.count += 1;
    if (key !== null && group.keys.length < MAX_KEYS) group.keys.push(key);
  }

  /** Records an event for each table and outcome. The keys come last, where the operators' page can cut them off. */
  record(): void {
    const { localName, membership, warn } = this.#state;
    // The journal keeps few events of one subject, so a restore does not push out the change that made it necessary.
    const subject = this.#count > LARGE_IMPORT ? `a large import on ${localName}` : undefined;
    for (const { table, outcome, count, keys } of this.#groups.values()) {
      const text = `a command ${VERBS[outcome]} ${count} ${count === 1 ? 'key' : 'keys'} in ${this.#network}/${table}`;
      const isNamed = keys.length > 0 && !warn.hidesKeysOf(this.#network, table);
      const names = `: ${keys.map(shortKey).join(', ')}${count > keys.length ? ', …' : ''}`;
      membership.recordEvent('change', isNamed ? text + names : text, subject);
    }
  }
}

const VERBS = { create: 'created', update: 'updated', delete: 'deleted', same: 'rewrote' } as const;
const MAX_KEYS = 20;
const LARGE_IMPORT = 100;
