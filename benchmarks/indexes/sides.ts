import type { Table, TableEntry } from '../../src/index.ts';

/** A record of an edge fleet, with about 110 bytes of JSON. */
export interface Machine {
  readonly id: string;
  readonly app: string;
  readonly region: string;
  readonly state: string;
  readonly address: string;
  readonly beat: number;
}

export type TermOf = (machine: Machine) => string;

/** An index over a table. The first read has been made. */
export interface Lookup {
  /** Looks up each term, and counts the entries. Each side has its own loop, so that V8 inlines the lookup as it would in a program. */
  countFound(terms: readonly string[]): number;
  /** Writes to the table, and returns the entries of the machine's term as an array. */
  writeAndRead(machine: Machine): readonly TableEntry<Machine>[];
  close(): void;
}

function ours(table: Table<Machine>, termOf: TermOf): Lookup {
  const index = table.index(termOf);
  index.has('');
  return {
    countFound(terms) {
      let found = 0;
      for (const term of terms) found += index.get(term).length;
      return found;
    },
    writeAndRead(machine) {
      table.set(machine.id, machine);
      return index.get(termOf(machine));
    },
    close: () => index.close(),
  };
}

/** The least that a program can write by hand. It sees only its own writes, keeps no order, and freezes nothing. */
function mapOfSets(table: Table<Machine>, termOf: TermOf): Lookup {
  const byKey = new Map<string, TableEntry<Machine>>();
  const byTerm = new Map<string, Set<TableEntry<Machine>>>();
  const add = (entry: TableEntry<Machine>): Set<TableEntry<Machine>> => {
    const term = termOf(entry.value);
    let entries = byTerm.get(term);
    if (entries === undefined) byTerm.set(term, (entries = new Set()));
    byKey.set(entry.key, entry);
    return entries.add(entry);
  };
  for (const entry of table.entries()) add(entry);
  return {
    countFound(terms) {
      let found = 0;
      for (const term of terms) found += byTerm.get(term)?.size ?? 0;
      return found;
    },
    writeAndRead(machine) {
      table.set(machine.id, machine);
      const former = byKey.get(machine.id);
      if (former !== undefined) byTerm.get(termOf(former.value))?.delete(former);
      return [...add(table.get(machine.id, { detail: true })!)];
    },
    close() {
      byKey.clear();
      byTerm.clear();
    },
  };
}

/** Each side opens its index, and makes the first read. */
export const SIDES: Readonly<Record<string, (table: Table<Machine>, termOf: TermOf) => Lookup>> = {
  'index()': ours,
  'Map of Sets': mapOfSets,
};
