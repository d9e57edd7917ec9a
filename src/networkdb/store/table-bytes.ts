import type { Keyspace } from '../../codec/index.ts';
import { textBytes } from '../../codec/index.ts';
import type { StoredEntry } from './entry.ts';
import { tally } from './map-keys.ts';
import { keyspacesOf } from './keyspaces.ts';

/*
 * Counts what `limits.maxBytes` bounds, which includes the entries of left networks. The count can be lower than the
 * memory in use: a key that was cut from a long string keeps that whole string alive in its writer, unless the
 * application copies it with `structuredClone()`.
 */

/** The size of an entry, as `limits.maxBytes` and the statistics count it. */
export function entryBytes(key: string, valueBytes: number): number {
  return textBytes(key) + valueBytes;
}

/** Counts the bytes of the keys and values in a store. */
export class TableBytes {
  /** The bytes in live entries, including the hidden entries of failed owners. */
  live = 0;
  /** The bytes in tombstones and in the stubs of expired entries. */
  ended = 0;
  readonly #byKeyspace = new Map<Keyspace, Map<string, number>>();

  /** Counts an entry that enters or leaves the store. */
  count(entry: StoredEntry, change: 1 | -1): void {
    const bytes = change * entryBytes(entry.key, entry.valueBytes);
    if (!entry.isLive) {
      this.ended += bytes;
      return;
    }
    const { keyspace, table } = entry;
    let tables = this.#byKeyspace.get(keyspace);
    if (tables === undefined) this.#byKeyspace.set(keyspace, (tables = new Map<string, number>()));
    tally(tables, table, bytes);
    if (tables.size === 0) this.#byKeyspace.delete(keyspace);
    this.live += bytes;
  }

  /** The bytes of live entries in some keyspaces. */
  of(keyspaces: readonly Keyspace[]): number {
    let total = 0;
    for (const keyspace of keyspaces)
      for (const bytes of this.#byKeyspace.get(keyspace)?.values() ?? []) total += bytes;
    return total;
  }

  /** The bytes of live entries in each table of a network. */
  byTable(network: string): ReadonlyMap<string, number> {
    const totals = new Map<string, number>();
    for (const keyspace of keyspacesOf(network)) {
      for (const [table, bytes] of this.#byKeyspace.get(keyspace) ?? [])
        tally(totals, table, bytes);
    }
    return totals;
  }
}
