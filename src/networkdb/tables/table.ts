import { StateError } from '../../runtime/index.ts';
import { ANY, checkArgument, checkOptions, CODEC, either, FUNCTION } from '../arguments.ts';
import type { Uses } from '../context.ts';
import type { EntryAddress, StoredEntry } from '../store/entry.ts';
import { checkName } from '../store/names.ts';
import { RadixTree } from '../store/radix.ts';
import type { TableLifetime } from '../store/spaces.ts';
import { spaceOf } from '../store/spaces.ts';
import type { EntryStore } from '../store/store.ts';
import type { TableCodec } from '../values/codecs.ts';
import { encodeValue } from '../values/codecs.ts';
import type { Change, Unreadable, ValueReader } from '../watch/change.ts';
import { ABSENT, readWith } from '../watch/change.ts';
import type { AnyWatchOptions, BatchWatchOptions, WatchOptions } from '../watch/watch-options.ts';
import type { Watch } from '../watch/watch.ts';
import type { Writer, WritersPolicy } from '../writer.ts';
import type { KeyRange, TableEntry } from './table-snapshot.ts';
import { checkRange, readEntries, readEntry, TableSnapshot } from './table-snapshot.ts';

type Context = Uses<
  'counters' | 'life' | 'localName' | 'logger' | 'onListenerThrow' | 'store' | 'watches'
>;

/** Options of a table handle. */
export interface TableOptions {
  /**
   * `owner` rejects overwriting or deleting another member's live entry. It applies only to this
   * handle, not to the cluster.
   *
   * @defaultValue 'any'
   */
  readonly writers?: WritersPolicy | undefined;
  /**
   * How long entries live. `owner`: until their writer leaves or fails, which suits endpoints. `network`:
   * until they are deleted or the network's last member stops, which suits settings. `tables.file` preserves
   * them after that. A table has one lifetime per network. `network` cannot be used with `writers: 'owner'`.
   *
   * @defaultValue 'owner'
   */
  readonly lifetime?: TableLifetime | undefined;
  /**
   * Called on every read of a value that the codec cannot decode. This handle treats such a value as
   * absent. Errors thrown by the callback are logged.
   *
   * @defaultValue no callback; `stats()` counts these reads as `tables.unreadable`
   */
  readonly onUnreadable?: ((unreadable: Unreadable) => void) | undefined;
}

/** How to watch a table. */
export interface TableWatchOptions extends WatchOptions {
  /** Watch only keys with this prefix. */
  readonly prefix?: string | undefined;
}

/** How to watch a table in batches. */
export interface BatchTableWatchOptions extends TableWatchOptions, BatchWatchOptions {}

const OPTION_RULES = {
  writers: either('any', 'owner'),
  // Checked separately, because its errors have other fields.
  lifetime: ANY,
  onUnreadable: FUNCTION,
};

/** What a table handle uses of its node. */
interface TableParts {
  readonly state: Context;
  readonly writer: Writer;
}

/**
 * One table of a network, with typed values. Handles are light and hold no state.
 *
 * Writes apply locally at once and reach other members by gossip. All members pick the same winner among
 * concurrent writes to a key. Keys are at most 1024 bytes of UTF-8.
 */
export class Table<T> {
  readonly name: string;
  readonly #parts: TableParts;
  readonly #codec: TableCodec<T>;
  /** The space that holds its entries. */
  readonly #space: string;
  readonly #writers: WritersPolicy;
  readonly #onUnreadable: TableOptions['onUnreadable'];
  readonly #read: ValueReader<T>;

  /** @throws StateError `ERR_NAME_INVALID`, `ERR_ARGUMENT_INVALID` */
  constructor(
    parts: TableParts,
    network: string,
    name: string,
    codec: TableCodec<T>,
    options: TableOptions,
  ) {
    checkName('table', name);
    checkArgument('table', 'codec', codec, CODEC);
    const given = (options as TableOptions | null) ?? { writers: null };
    checkOptions('table', options, OPTION_RULES, { writers: given.writers });
    const { writers = 'any', lifetime = 'owner', onUnreadable } = options;
    checkArgument('table', 'lifetime', lifetime, either('owner', 'network'), { writers, lifetime });
    if (writers === 'owner' && lifetime === 'network') {
      const text =
        "table: writers must be 'any' with lifetime 'network': otherwise a departed member's entries could never change";
      throw new StateError('ERR_ARGUMENT_INVALID', text, { writers, lifetime });
    }
    this.name = name;
    this.#parts = parts;
    this.#codec = codec;
    this.#space = spaceOf(network, lifetime);
    this.#writers = writers;
    this.#onUnreadable = onUnreadable;
    this.#read = readWith(codec, (unreadable) => {
      parts.state.counters.add('tables.unreadable');
      try {
        onUnreadable?.(unreadable);
      } catch (error) {
        parts.state.logger.error({ error }, 'tables: a listener of unreadable values threw');
        parts.state.onListenerThrow?.(error);
      }
    });
  }

  /**
   * Writes a key that does not exist.
   *
   * @throws StateError `ERR_ENTRY_EXISTS`, and what {@link Table.set} throws
   */
  create(key: string, value: T): void {
    this.#parts.writer.create(this.#at(key), encodeValue(this.#codec, value));
  }

  /**
   * Writes an existing key and takes ownership of it.
   *
   * @throws StateError `ERR_ENTRY_NOT_FOUND`, and what {@link Table.set} throws
   */
  update(key: string, value: T): void {
    this.#parts.writer.update(this.#at(key), encodeValue(this.#codec, value), this.#writers);
  }

  /**
   * Writes a key, whether or not it exists. Sends nothing if this node already owns it with this value.
   *
   * @throws StateError `ERR_NETWORK_NOT_JOINED`, `ERR_NAME_INVALID`, `ERR_VALUE_TOO_LARGE`,
   * `ERR_ENTRY_NOT_OWNED` (only with `writers: 'owner'`), `ERR_TABLE_CODEC`, `ERR_CLOSED`; the table is
   * left unchanged
   */
  set(key: string, value: T): void {
    this.#parts.writer.set(this.#at(key), encodeValue(this.#codec, value), this.#writers);
  }

  /**
   * Deletes a key.
   *
   * @throws StateError `ERR_ENTRY_NOT_FOUND`, `ERR_NETWORK_NOT_JOINED`, `ERR_ENTRY_NOT_OWNED`,
   * `ERR_CLOSED`
   */
  delete(key: string): void {
    this.#parts.writer.delete(this.#at(key), this.#writers);
  }

  /**
   * Returns a key's value, or undefined if it is absent or the codec cannot decode it.
   *
   * @throws StateError `ERR_CLOSED`
   * @remarks Linear in the key length, regardless of the table size.
   */
  get(key: string): T | undefined;
  /** The value with its owner and time, or undefined if there is none. */
  get(key: string, options: { readonly detail: true }): TableEntry<T> | undefined;
  get(key: string, options?: { readonly detail: true }): T | TableEntry<T> | undefined {
    const entry = this.#visible(key);
    if (entry === undefined) return undefined;
    if (options?.detail === true) return readEntry(entry, this.#read);
    const value = this.#read(entry);
    return value === ABSENT ? undefined : value;
  }

  /** Whether the key exists, even with an unreadable value. If so, `create` throws. */
  has(key: string): boolean {
    return this.#visible(key) !== undefined;
  }

  /**
   * Number of visible entries, including those with unreadable values.
   *
   * @remarks Linear in the number of owners in the network, not in the number of entries.
   */
  get size(): number {
    return this.#store().visibleCount(this.#space, this.name);
  }

  /**
   * Iterates over a snapshot of the entries, in UTF-8 byte order of the keys. Later writes do not appear.
   * Values that the codec cannot decode are skipped and counted.
   *
   * @param range - `prefix`, `from` (included), `to` (not included), `limit`, `reverse`
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_CLOSED`
   * @remarks Finding the first entry is linear in the key length. Iteration also steps over tombstones and
   * hidden entries. It is synchronous, so yield to the event loop during long scans.
   */
  entries(range: KeyRange = {}): Generator<TableEntry<T>, void> {
    return this.snapshot().entries(range);
  }

  /**
   * Like `entries`, but only the entries that this node wrote.
   *
   * @remarks Scans all of this node's entries in the network and sorts the matches.
   */
  ownEntries(range: KeyRange = {}): Generator<TableEntry<T>, void> {
    checkRange(range);
    const own = this.#store().findGroup(this.#space, this.#parts.state.localName);
    const sorted = new RadixTree<StoredEntry>();
    for (const entry of own?.entries ?? []) {
      const isWanted = entry.table === this.name && entry.key.startsWith(range.prefix ?? '');
      if (isWanted && !entry.isDeleted) sorted.set(entry);
    }
    return readEntries(sorted.range(range), this.#read, range.limit);
  }

  /**
   * Returns a point-in-time view of the table that stays valid indefinitely.
   *
   * @remarks Has no per-entry cost. Later writes copy each index node on their path once.
   */
  snapshot(): TableSnapshot<T> {
    return new TableSnapshot(this.#store(), this.#space, this.name, this.#read);
  }

  /**
   * Watches this table. Yields existing entries as creates in key order, then every change, with no gaps
   * or duplicates.
   *
   * This node's own entries and writes are omitted, unless `local` is set or the table has the lifetime
   * `network`. Several writes may be merged into one change. `overflow` controls what happens to a slow reader.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_CLOSED`
   */
  watch(options: BatchTableWatchOptions): Watch<readonly Change<T>[]>;
  watch(options?: TableWatchOptions): Watch<Change<T>>;
  watch(options: AnyWatchOptions = {}): Watch<Change<T>> | Watch<readonly Change<T>[]> {
    const scope = { spaces: [this.#space], table: this.name };
    return this.#parts.state.watches.open(options, this.#read, scope);
  }

  /** Whether both handles read the same entries in the same way, so that one watch can serve both. */
  readsLike(other: Table<unknown>): boolean {
    return (
      this.#codec === other.#codec &&
      this.name === other.name &&
      this.#parts === other.#parts &&
      this.#onUnreadable === other.#onUnreadable &&
      this.#space === other.#space
    );
  }

  #at(key: string): EntryAddress {
    if (typeof key !== 'string') checkName('key', key);
    return { network: this.#space, table: this.name, key };
  }

  #visible(key: string): StoredEntry | undefined {
    const { network, table } = this.#at(key);
    return this.#store().visible(network, table, key);
  }

  /** @throws StateError `ERR_CLOSED` */
  #store(): EntryStore {
    this.#parts.state.life.assertOpen();
    return this.#parts.state.store;
  }
}
