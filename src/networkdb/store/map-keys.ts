import type { Space } from '../../codec/index.ts';

/** Combines network, table and key into one map key. */
export function placeKey(place: {
  readonly space: Space;
  readonly table: string;
  readonly key: string;
}): string {
  return tupleKey(place.space, tupleKey(place.table, place.key));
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
export interface TablePlace {
  readonly space: Space;
  readonly table: string;
}

/** A map with tables for keys. */
export class TableMap<Value> {
  readonly #spaces = new Map<Space, Map<string, Value>>();

  get({ space, table }: TablePlace): Value | undefined {
    return this.#spaces.get(space)?.get(table);
  }

  set({ space, table }: TablePlace, value: Value): void {
    const tables = this.#spaces.get(space) ?? new Map<string, Value>();
    this.#spaces.set(space, tables.set(table, value));
  }

  delete({ space, table }: TablePlace): void {
    const tables = this.#spaces.get(space);
    if (tables?.delete(table) === true && tables.size === 0) this.#spaces.delete(space);
  }

  /** A copy of the values of one space, or of all. */
  values(space?: Space): Value[] {
    if (space !== undefined) return [...(this.#spaces.get(space)?.values() ?? [])];
    return [...this.#spaces.values()].flatMap((tables) => [...tables.values()]);
  }
}
