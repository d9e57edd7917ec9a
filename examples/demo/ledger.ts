import type { Dump, SeenEntry, TableName, Written } from './processes/messages.ts';
import { TABLES } from './processes/messages.ts';
import { tableHash } from './digest.ts';

/**
 * The expected contents of the tables. The ledger keeps the last acknowledged write of every key and drops the entries
 * of departed members. An audit compares each member's tables with it, which shows that the members agree on what was
 * written and not just with each other.
 */

/** What an audit of some members found. */
export interface Audit {
  /** The stage in which the audit ran. */
  readonly stage: string;
  readonly members: number;
  /** Entries that each of them must see, by table. */
  readonly entries: Readonly<Record<TableName, number>>;
  /** Expected hash of each table. */
  readonly hashes: Readonly<Record<TableName, string>>;
  /** Entries checked against the ledger, summed over members. */
  readonly compared: number;
  /** Acknowledged writes that are missing or differ, summed over members. */
  readonly lost: number;
  /** Unexpected entries, summed over members. */
  readonly ghosts: number;
  /** Tables whose hash differs from the ledger's, summed over members. */
  readonly otherHashes: number;
  /** Descriptions of up to three mismatches. */
  readonly examples: readonly string[];
}

/** Acknowledged writes by table and key. */
export class Ledger {
  readonly #tables: Record<TableName, Map<string, SeenEntry>> = {
    endpoints: new Map(),
    dataset: new Map(),
    writes: new Map(),
  };
  readonly #hashes = new Map<TableName, string>();

  /** Records a member's writes, in order. */
  record(owner: string, written: readonly Written[]): void {
    for (const { table, key, digest } of written) {
      this.#hashes.delete(table);
      if (digest === null) this.#tables[table].delete(key);
      else this.#tables[table].set(key, { key, owner, digest });
    }
  }

  /** Removes a member's entries from the expected state. */
  forget(owner: string): void {
    this.#hashes.clear();
    for (const table of TABLES) {
      for (const [key, entry] of this.#tables[table]) {
        if (entry.owner === owner) this.#tables[table].delete(key);
      }
    }
  }

  /** Entries that each member must see. */
  sizeOf(table: TableName): number {
    return this.#tables[table].size;
  }

  /** The expected hash of a table. */
  hashOf(table: TableName): string {
    const known = this.#hashes.get(table);
    if (known !== undefined) return known;
    const hash = tableHash(this.#tables[table].values());
    this.#hashes.set(table, hash);
    return hash;
  }

  /** Compares each member's tables with the ledger, entry by entry. */
  audit(stage: string, dumps: ReadonlyMap<string, Dump>): Audit {
    const found = { compared: 0, lost: 0, ghosts: 0, otherHashes: 0 };
    const examples: string[] = [];
    for (const [member, dump] of dumps) {
      for (const table of TABLES) {
        const difference = compare(this.#tables[table], dump[table]);
        found.compared += this.sizeOf(table);
        found.lost += difference.lost.length;
        found.ghosts += difference.ghosts.length;
        if (tableHash(dump[table]) !== this.hashOf(table)) found.otherHashes += 1;
        for (const key of difference.lost) examples.push(`${member} lacks ${table} ${key}`);
        for (const key of difference.ghosts) examples.push(`${member} still has ${table} ${key}`);
      }
    }
    return {
      stage,
      members: dumps.size,
      entries: byTable((table) => this.sizeOf(table)),
      hashes: byTable((table) => this.hashOf(table)),
      ...found,
      examples: examples.slice(0, 3),
    };
  }
}

/** One value for each table. */
export function byTable<Value>(valueOf: (table: TableName) => Value): Record<TableName, Value> {
  return {
    endpoints: valueOf('endpoints'),
    dataset: valueOf('dataset'),
    writes: valueOf('writes'),
  };
}

function compare(
  expected: ReadonlyMap<string, SeenEntry>,
  seen: readonly SeenEntry[],
): { readonly lost: readonly string[]; readonly ghosts: readonly string[] } {
  const seenByKey = new Map(seen.map((entry) => [entry.key, entry]));
  const isSame = (a: SeenEntry, b: SeenEntry | undefined): boolean =>
    a.owner === b?.owner && a.digest === b.digest;
  const lost = [...expected.values()].filter((entry) => !isSame(entry, seenByKey.get(entry.key)));
  const ghosts = seen.filter((entry) => !expected.has(entry.key));
  return { lost: lost.map((entry) => entry.key), ghosts: ghosts.map((entry) => entry.key) };
}
