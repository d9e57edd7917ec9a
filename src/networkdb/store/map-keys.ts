import type { Keyspace } from '../../codec/index.ts';

/** Combines keyspace, table and key into one map key. */
export function locationKey(location: {
  readonly keyspace: Keyspace;
  readonly table: string;
  readonly key: string;
}): string {
  return tupleKey(location.keyspace, tupleKey(location.table, location.key));
}

/** Combines two strings into a collision-free map key. */
export function tupleKey(first: string, second: string): string {
  return `${first.length}:${first}${second}`;
}

/** Changes the count of a name, and forgets the name at zero. */
export function tally(counts: Map<string, number>, name: string, change: number): void {
  const count = (counts.get(name) ?? 0) + change;
  if (count > 0) counts.set(name, count);
  else counts.delete(name);
}

/** Names a table. */
export interface TableLocation {
  readonly keyspace: Keyspace;
  readonly table: string;
}

/** A map with tables for keys. */
export class TableMap<Value> {
  readonly #keyspaces = new Map<Keyspace, Map<string, Value>>();

  get({ keyspace, table }: TableLocation): Value | undefined {
    return this.#keyspaces.get(keyspace)?.get(table);
  }

  set({ keyspace, table }: TableLocation, value: Value): void {
    this.#keyspaces.getOrInsertComputed(keyspace, () => new Map()).set(table, value);
  }

  delete({ keyspace, table }: TableLocation): void {
    const tables = this.#keyspaces.get(keyspace);
    if (tables?.delete(table) === true && tables.size === 0) this.#keyspaces.delete(keyspace);
  }

  /** A copy of the values of one keyspace, or of all. */
  values(keyspace?: Keyspace): Value[] {
    if (keyspace !== undefined) return [...(this.#keyspaces.get(keyspace)?.values() ?? [])];
    return [...this.#keyspaces.values()].flatMap((tables) => [...tables.values()]);
  }
}
