import { bytesOf } from '../../../src/codec/index.ts';
import { inspect } from '../../../src/networkdb/node/inspector.ts';
import type { FlushOptions, Network, Table, TableEntry } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import type { Entry } from '../history/events.ts';
import { EXPIRING, LASTING } from '../history/events.ts';
import type { Caller } from './caller.ts';
import { codeOf } from './caller.ts';
import { labelOf } from './labels.ts';

/** A service's use of the tables of one network. */
export class Tables {
  readonly #caller: Caller;
  readonly #network: Network;
  readonly #tables = new Map<string, Table<string>>();
  readonly #followed = new Set<string>();
  readonly #signal: AbortSignal;

  /** @param signal - ends the watches */
  constructor(caller: Caller, network: Network, signal: AbortSignal) {
    this.#caller = caller;
    this.#network = network;
    this.#signal = signal;
    for (const name of caller.workload.tables) this.#tables.set(name, network.table(name, utf8()));
    for (const [i, name] of caller.has('expiry') ? EXPIRING.entries() : []) {
      const lifetime = i === 0 ? 'owner' : 'network';
      this.#tables.set(name, network.table(name, utf8(), { lifetime, ttlMs: 1_000, cache: true }));
      this.follow(name);
    }
    if (!caller.has('lasting')) return;
    this.#tables.set(LASTING, network.table(LASTING, utf8(), { lifetime: 'network' }));
    this.follow(LASTING);
  }

  has(table: string, key: string): boolean {
    return this.#tables.get(table)?.has(key) === true;
  }

  /** Writes a key, and reads it before and after. Does nothing if the member lacks the table or the key to delete. */
  write(name: string, key: string, value: string | null, how: WriteWay = {}): void {
    const { isStrict = false, ...expiry } = how;
    const table = this.#tables.get(name);
    if (table === undefined) return;
    const before = entryOf(table.get(key, { detail: true }));
    if (value === null) {
      if (before === null) return;
      table.delete(key);
    } else if (isStrict) table[before === null ? 'create' : 'update'](key, value);
    else if (expiry.ttlMs === undefined) table.set(key, value);
    else table.set(key, value, expiry);
    const after = entryOf(table.get(key, { detail: true }));
    this.#caller.record({
      ...{ kind: 'wrote', network: this.#network.name, table: name, key, before, after },
      value: value === null ? null : labelOf(value),
      time: after?.time ?? this.#timeOfDelete(key, before),
      isAlone: this.#caller.isAlone(),
      ...expiry,
    });
  }

  keys(table: string): string[] {
    return [...(this.#tables.get(table)?.keys() ?? [])];
  }

  /** Touches a key, and reads it before and after. */
  touch(name: string, key: string, ttlMs: number): void {
    const table = this.#tables.get(name);
    if (table === undefined) return;
    const before = entryOf(table.get(key, { detail: true }));
    const isTouched = table.touch(key, { ttlMs });
    const after = entryOf(table.get(key, { detail: true }));
    const place = { network: this.#network.name, table: name, key };
    this.#caller.record({ kind: 'touched', ...place, before, after, isTouched, ttlMs });
  }

  /** Creates a key that exists, or updates one that does not. */
  misuse(name: string, key: string): void {
    const table = this.#tables.get(name);
    if (table === undefined) return;
    const read = (): string => JSON.stringify(entryOf(table.get(key, { detail: true })));
    const before = read();
    let error: string | null = null;
    try {
      table[table.has(key) ? 'create' : 'update'](key, 'refused');
    } catch (thrown) {
      error = codeOf(thrown);
    }
    const place = { network: this.#network.name, table: name, key };
    this.#caller.record({ kind: 'misused', ...place, error, isUnchanged: read() === before });
  }

  /** Records every change of a table from now on, unless that happens already. */
  follow(name: string): void {
    const table = this.#tables.get(name);
    if (table === undefined || this.#followed.has(name)) return;
    this.#followed.add(name);
    const { record, follow } = this.#caller;
    const at = { network: this.#network.name, table: name };
    record({ kind: 'following', ...at });
    const loop = async (): Promise<void> => {
      for await (const change of table.watch({ local: true, signal: this.#signal })) {
        if (change.kind === 'resync' || this.#signal.aborted) continue;
        const entry = change.kind === 'delete' ? null : entryOf(change);
        const previous = change.kind === 'create' ? null : labelOf(change.previous);
        record({ kind: 'saw', ...at, key: change.key, entry, previous });
      }
    };
    follow(loop(), (error) => {
      if (error !== null && !this.#signal.aborted) record({ kind: 'watchFailed', ...at, error });
    });
  }

  async flush(options: Pick<FlushOptions, 'timeoutMs'> & FlushSize): Promise<void> {
    const { record, nextLabel } = this.#caller;
    const network = this.#network;
    const id = nextLabel();
    const { timeoutMs, ...size } = options;
    record({ kind: 'flushing', network: network.name, id, ...size });
    try {
      const { holders, missing } = await network.flush({ ...size, timeoutMs });
      record({ kind: 'flushed', id, error: null, holders, peers: [...holders, ...missing] });
    } catch (error) {
      record({ kind: 'flushed', id, error: codeOf(error), holders: [], peers: [] });
    }
  }

  /** The entries of all tables. */
  read(): Record<string, readonly Entry[]> {
    return Object.fromEntries([...this.#tables].map(([name, table]) => [name, entriesOf(table)]));
  }

  /** No call tells the time of a delete. Only shared keys need the exact one, which the statistics show. */
  #timeOfDelete(key: string, before: Entry | null): number {
    if (key.startsWith('shared')) return this.#caller.db.stats().tables.clocks.table;
    return (before?.time ?? 0) + 1;
  }
}

interface WriteWay {
  /** Whether to call `create()` or `update()` instead of `set()`. */
  readonly isStrict?: boolean;
  readonly ttlMs?: number;
}

interface FlushSize {
  readonly members: 'all' | 'majority' | number;
  readonly majorityOf?: number;
}

/** What a member holds of the lasting table while its `joinNetwork()` still waits. */
export function lastingEntries(network: Network): readonly Entry[] {
  return entriesOf(network.table(LASTING, utf8(), { lifetime: 'network' }));
}

/** What a member keeps of the lasting table of a network that it is not on. */
export function keptEntries(db: object, network: string, table = LASTING): readonly Entry[] {
  return inspect(db)
    .lastingEntries(network, table)
    .map(({ key, value, owner, time }) =>
      labelled({ key, value: utf8().decode(bytesOf(value)), owner, time }),
    );
}

function entriesOf(table: Table<string>): readonly Entry[] {
  return Array.from(table.entries(), labelled);
}

function entryOf(entry: Entry | TableEntry<string> | undefined): Entry | null {
  return entry === undefined ? null : labelled(entry);
}

function labelled({ key, value, owner, time }: Entry): Entry {
  return { key, value: labelOf(value), owner, time };
}
