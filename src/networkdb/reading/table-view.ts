import { bytesOf } from '../../codec/index.ts';
import type { EntryAddress, OwnerGroup, StoredEntry } from '../store/entries/entry.ts';
import { compareText } from '../store/order.ts';
import type { RadixRange, RadixSnapshot } from '../store/radix.ts';
import { networkOf } from '../store/names.ts';
import type { EntryStore } from '../store/store.ts';

/*
 * Tables as readers see them: visible entries only, and copies of the bytes.
 */

/** A frozen entry with its own copy of the bytes. */
export interface EntryView extends EntryAddress {
  readonly owner: string;
  /** Lamport time of the write. */
  readonly time: number;
  readonly value: Uint8Array;
}

/** Copies a stored entry for a reader. */
export function viewOf(entry: StoredEntry): EntryView {
  const { table, key, owner, time, value } = entry;
  const network = networkOf(entry.network);
  return Object.freeze({ network, table, key, owner, time, value: bytesOf(value) });
}

/**
 * A snapshot of one table. Taking it only records which owners are present, and snapshots share that
 * set until it changes. Holding it keeps replaced entries in memory.
 */
export class FrozenView {
  /** Visible entries. */
  readonly size: number;
  readonly #tree: RadixSnapshot<StoredEntry> | undefined;
  readonly #groups: ReadonlySet<OwnerGroup>;

  constructor(store: EntryStore, network: string, table: string) {
    this.size = store.visibleCount(network, table);
    this.#tree = store.frozen(network, table);
    this.#groups = store.presentGroups(network);
  }

  /** Returns a key's visible entry, or undefined. */
  get(key: string): EntryView | undefined {
    const entry = this.#tree?.get(key);
    return entry !== undefined && this.#isVisible(entry) ? viewOf(entry) : undefined;
  }

  /** The entries in the byte order of their keys. */
  *entries(range: RadixRange = {}): Generator<EntryView, void> {
    for (const entry of this.#tree?.range(range) ?? []) {
      if (this.#isVisible(entry)) yield viewOf(entry);
    }
  }

  #isVisible(entry: StoredEntry): boolean {
    return !entry.isDeleted && this.#groups.has(entry.group);
  }
}

/** Returns a group's live entries in one table, sorted by key, without scanning the whole table. */
export function liveWithin(
  group: OwnerGroup | undefined,
  table: string,
  { prefix = '', from = '', to, reverse }: RadixRange,
): readonly StoredEntry[] {
  const found: StoredEntry[] = [];
  for (const entry of group?.entries ?? []) {
    const { key } = entry;
    if (entry.table !== table || entry.isDeleted || !key.startsWith(prefix)) continue;
    if (compareText(key, from) < 0 || (to !== undefined && compareText(key, to) >= 0)) continue;
    found.push(entry);
  }
  found.sort((a, b) => compareText(a.key, b.key));
  return reverse === true ? found.reverse() : found;
}
