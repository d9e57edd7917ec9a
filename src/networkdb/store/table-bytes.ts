import type { Space } from '../../codec/index.ts';
import { utf8Length } from '../../runtime/index.ts';
import type { StoredEntry } from './entry.ts';
import { tally } from './map-keys.ts';
import { spacesOf } from './spaces.ts';

/** The size of an entry, as `limits.maxBytes` and the statistics count it. */
export function entryBytes(key: string, valueBytes: number): number {
  return utf8Length(key) + valueBytes;
}

/** Counts the bytes of the keys and values in a store. */
export class TableBytes {
  /** In live entries, including hidden ones. */
  live = 0;
  /** In tombstones and in the remnants of expired entries. */
  ended = 0;
  readonly #bySpace = new Map<Space, Map<string, number>>();

  /** Counts an entry that enters or leaves the store. */
  count(entry: StoredEntry, change: 1 | -1): void {
    const bytes = change * entryBytes(entry.key, entry.valueBytes);
    if (!entry.isLive) {
      this.ended += bytes;
      return;
    }
    const { space, table } = entry;
    let tables = this.#bySpace.get(space);
    if (tables === undefined) this.#bySpace.set(space, (tables = new Map<string, number>()));
    tally(tables, table, bytes);
    if (tables.size === 0) this.#bySpace.delete(space);
    this.live += bytes;
  }

  /** The bytes of live entries in each table of a network. */
  byTable(network: string): ReadonlyMap<string, number> {
    const sums = new Map<string, number>();
    for (const space of spacesOf(network)) {
      for (const [table, bytes] of this.#bySpace.get(space) ?? []) tally(sums, table, bytes);
    }
    return sums;
  }
}
