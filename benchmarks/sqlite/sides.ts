import { EventEmitter, on } from 'node:events';
import { DatabaseSync } from 'node:sqlite';

import type { KeyRange, Network, TableOptions, WriteOptions } from '../../src/index.ts';
import { json } from '../../src/index.ts';

/* The two sides. SQLite is in memory, with prepared statements and no transactions, and does the same JSON work. */

export interface Value {
  readonly id: number;
}

type Entry = { readonly key: string; readonly value: Value };
type Range = Pick<KeyRange, 'prefix'>;

export interface Index {
  get(term: string): readonly Entry[];
  close(): void;
}

/** The calls of a table. */
export interface Calls {
  readonly size: number;
  get(key: string): Value | undefined;
  has(key: string): boolean;
  set(key: string, value: Value): void;
  create(key: string, value: Value): void;
  update(key: string, value: Value): void;
  touch(key: string, options: WriteOptions): boolean;
  delete(key: string): boolean;
  count(range?: Range): number;
  keys(range: Range): Iterable<string>;
  values(range: Range): Iterable<Value>;
  entries(range: Range): Iterable<Entry>;
  ownEntries(range: Range): Iterable<Entry>;
  forEach(callback: (value: Value) => void): void;
  subscribe(listener: (change: object) => void, options: object): { close(): void };
  watch(options: object): AsyncIterableIterator<unknown>;
  waitFor(key: string): Promise<Value>;
  snapshot(): Pick<Calls, 'get'>;
  index(termOf: (value: Value, key: string) => string): Index;
}

export interface Side {
  open(name: string, options: Pick<TableOptions, 'ttlMs'>): Calls;
  /** Waits for the work that the calls have left for later. */
  settle(): Promise<unknown>;
}

export function ourSide(network: Network, lifetime: TableOptions['lifetime']): Side {
  return {
    open: (name, options) => network.table(name, json<Value>(), { ...options, lifetime }),
    settle: () => network.flush(),
  };
}

export function sqliteSide(db: DatabaseSync = new DatabaseSync(':memory:')): Side {
  return { open: (name, { ttlMs }) => sqliteTable(db, name, ttlMs), settle: async () => null };
}

function sqliteTable(db: DatabaseSync, name: string, ttlMs: number | undefined): Calls {
  db.exec(`create table ${name}(k text primary key, v text, e integer, o text) without rowid`);
  // A sweep of expired entries needs an index, as ours has one.
  if (ttlMs !== undefined) db.exec(`create index ${name}_e on ${name}(e)`);
  const sql = (text: string) => db.prepare(text.replace('$', name));
  const inRange = (columns: string, condition = '') => {
    const statement = sql(`select ${columns} from $ where k >= ? and k < ? ${condition}`);
    return ({ prefix = '' }: Range) => statement.all(prefix, `${prefix}\x7f`);
  };
  const [get, has] = [sql('select v from $ where k = ?'), sql('select 1 from $ where k = ?')];
  const put = sql('insert or replace into $(k, v, e) values(?, ?, ?)');
  const create = sql('insert into $(k, v) values(?, ?)');
  const update = sql('update $ set v = ? where k = ?');
  const touch = sql('update $ set e = ? where k = ?');
  const remove = sql('delete from $ where k = ?');
  const [size, all] = [sql('select count(*) c from $'), sql('select v from $')];
  const [count, keys, values] = [inRange('count(*) c'), inRange('k'), inRange('v')];
  const [entries, own] = [inRange('k, v'), inRange('k, v', 'and o is null')];
  const [begin, commit] = [sql('begin'), sql('commit')];
  const parse = (text: unknown): Value => JSON.parse(text as string) as Value;
  const read = (key: string): Value | undefined => {
    const row = get.get(key);
    return row && parse(row['v']);
  };
  const entryOf = (row: Record<string, unknown>): Entry => ({
    key: row['k'] as string,
    value: parse(row['v']),
  });
  const total = (): number => size.get()!['c'] as number;
  let listener: ((change: object) => void) | null = null;
  return {
    get size() {
      return total();
    },
    get: read,
    has: (key) => has.get(key) !== undefined,
    set: (key, value) => {
      // Our listeners get the previous value too.
      const [text, previous] = [JSON.stringify(value), listener && read(key)];
      put.run(key, text, ttlMs === undefined ? null : Date.now() + ttlMs);
      listener?.({ key, value: parse(text), previous });
    },
    create: (key, value) => void create.run(key, JSON.stringify(value)),
    update: (key, value) => void update.run(JSON.stringify(value), key),
    touch: (key, options) => touch.run(Date.now() + options.ttlMs!, key).changes === 1,
    delete: (key) => remove.run(key).changes === 1,
    count: (range) => (range === undefined ? total() : (count(range)[0]!['c'] as number)),
    keys: (range) => keys(range).map((row) => row['k'] as string),
    values: (range) => values(range).map((row) => parse(row['v'])),
    entries: (range) => entries(range).map(entryOf),
    ownEntries: (range) => own(range).map(entryOf),
    forEach: (callback) => {
      for (const row of all.iterate()) callback(parse(row['v']));
    },
    subscribe: (added) => {
      listener = added;
      return { close: () => (listener = null) };
    },
    watch: () => {
      const emitter = new EventEmitter().on('removeListener', () => (listener = null));
      listener = (change) => emitter.emit('change', change);
      return on(emitter, 'change');
    },
    waitFor: async (key) => read(key)!,
    // A read transaction is the nearest match. It serves one read.
    snapshot: () => {
      begin.run();
      return {
        get: (key) => {
          const value = read(key);
          commit.run();
          return value;
        },
      };
    },
    index: (termOf) => {
      db.function(`${name}_term`, { deterministic: true }, (text, key) =>
        termOf(parse(text), key as string),
      );
      db.exec(`create index ${name}_i on ${name}(${name}_term(v, k))`);
      const find = sql(`select k, v from $ where ${name}_term(v, k) = ?`);
      return {
        get: (term) => find.all(term).map(entryOf),
        close: () => db.exec(`drop index ${name}_i`),
      };
    },
  };
}
