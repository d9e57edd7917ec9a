import type { Keyspace } from '../../../codec/index.ts';
import type { EntryLocation } from '../../store/entry.ts';

/*
 * Finds the watches that a write concerns, so that the cost of a write does not grow with the number of other watches:
 *
 *   keyspace or any ─▶ table or any ─▶ prefix ─▶ watches
 *
 * A key is looked up once for each length of prefix in use. There are few distinct lengths, even if there are many
 * prefixes.
 */

/** The entries that a watch wants. */
export interface Interest {
  /** The keyspaces to watch, or null for all. */
  readonly keyspaces: readonly Keyspace[] | null;
  /** The table to watch, or null for all. */
  readonly table: string | null;
  readonly prefix: string;
}

/** A set of watches, by what they want. */
export class WatchIndex<W> {
  readonly #interests = new Map<W, Interest>();
  readonly #byKeyspace = new Map<Keyspace | null, Map<string | null, Prefixes<W>>>();

  get size(): number {
    return this.#interests.size;
  }

  all(): Iterable<W> {
    return this.#interests.keys();
  }

  /** Adds a watch. Does nothing if it has already been added. */
  add(watch: W, interest: Interest): void {
    if (this.#interests.has(watch)) return;
    this.#interests.set(watch, interest);
    for (const keyspace of interest.keyspaces ?? [null]) {
      const tables = this.#byKeyspace.getOrInsertComputed(keyspace, () => new Map());
      const prefixes = tables.getOrInsertComputed(interest.table, () => new Prefixes<W>());
      prefixes.add(interest.prefix, watch);
    }
  }

  delete(watch: W): void {
    const interest = this.#interests.get(watch);
    if (interest === undefined) return;
    this.#interests.delete(watch);
    for (const keyspace of interest.keyspaces ?? [null]) {
      const tables = this.#byKeyspace.get(keyspace);
      const prefixes = tables?.get(interest.table);
      prefixes?.delete(interest.prefix, watch);
      if (prefixes?.isEmpty === true) tables?.delete(interest.table);
      if (tables?.size === 0) this.#byKeyspace.delete(keyspace);
    }
  }

  /** Whether a watch wants any entries of a keyspace. */
  follows(keyspace: Keyspace): boolean {
    return this.#byKeyspace.has(keyspace) || this.#byKeyspace.has(null);
  }

  /** The watches that want an entry. */
  find(location: EntryLocation): readonly W[] {
    const found: W[] = [];
    collect(this.#byKeyspace.get(location.keyspace), location, found);
    collect(this.#byKeyspace.get(null), location, found);
    return found;
  }

  /**
   * Finds the watches for a table that belongs to no keyspace, such as that of node changes. Only watches of all
   * keyspaces and without a prefix match.
   */
  findOutside(table: string): readonly W[] {
    const found: W[] = [];
    collect(this.#byKeyspace.get(null), { table, key: '' }, found);
    return found;
  }
}

function collect<W>(
  tables: ReadonlyMap<string | null, Prefixes<W>> | undefined,
  { table, key }: Pick<EntryLocation, 'table' | 'key'>,
  found: W[],
): void {
  tables?.get(table)?.collect(key, found);
  tables?.get(null)?.collect(key, found);
}

class Prefixes<W> {
  readonly #byLength = new Map<number, Map<string, Set<W>>>();

  get isEmpty(): boolean {
    return this.#byLength.size === 0;
  }

  add(prefix: string, watch: W): void {
    const prefixes = this.#byLength.getOrInsertComputed(prefix.length, () => new Map());
    prefixes.getOrInsertComputed(prefix, () => new Set()).add(watch);
  }

  delete(prefix: string, watch: W): void {
    const prefixes = this.#byLength.get(prefix.length);
    const watches = prefixes?.get(prefix);
    watches?.delete(watch);
    if (watches?.size === 0) prefixes?.delete(prefix);
    if (prefixes?.size === 0) this.#byLength.delete(prefix.length);
  }

  collect(key: string, found: W[]): void {
    for (const [length, prefixes] of this.#byLength) {
      const watches = length > key.length ? undefined : prefixes.get(key.slice(0, length));
      if (watches !== undefined) for (const watch of watches) found.push(watch);
    }
  }
}
