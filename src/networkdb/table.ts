import { checkFields, StateError } from '../runtime/index.ts';
import type { Change } from './reading/change.ts';
import type { TableCodec } from './reading/codecs.ts';
import { encodeValue } from './reading/codecs.ts';
import type { TableEngine } from './engine/engine.ts';
import type { EntryAddress } from './store/entries/entry.ts';
import { checkName, spaceOf } from './store/names.ts';
import type { TableLifetime } from './store/names.ts';
import type { KeyRange, TableEntry, Unreadable } from './reading/table-values.ts';
import { checkRange, TableSnapshot, ValueReader } from './reading/table-values.ts';
import type { BatchOptions, WatchOptions } from './reading/watch-options.ts';
import { hasBatch } from './reading/watch-options.ts';
import type { Watch } from './reading/watch.ts';
import type { WritersPolicy } from './events/writer.ts';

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
export interface BatchTableWatchOptions extends TableWatchOptions {
  /** Delivers changes in arrays. */
  readonly batch: BatchOptions;
}

/** Dependencies of a {@link Table}. */
export interface TableParts<T> {
  readonly engine: TableEngine;
  readonly network: string;
  readonly name: string;
  readonly codec: TableCodec<T>;
  readonly options: TableOptions;
}

/**
 * One table of a network, with typed values. Handles are light and hold no state.
 *
 * Writes apply locally at once and reach other members by gossip. All members pick the same winner among
 * concurrent writes to a key. Keys are at most 1024 bytes of UTF-8.
 */
export class Table<T> {
  readonly name: string;
  readonly #parts: TableParts<T>;
  /** The space that holds its entries. */
  readonly #space: string;
  readonly #writers: WritersPolicy;
  readonly #reader: ValueReader<T>;

  /** @throws StateError `ERR_NAME_INVALID` */
  constructor(parts: TableParts<T>) {
    checkName('table', parts.name);
    checkParts(parts);
    this.name = parts.name;
    this.#parts = parts;
    this.#space = spaceOf(parts.network, parts.options.lifetime ?? 'owner');
    this.#writers = parts.options.writers ?? 'any';
    const { engine, codec, options } = parts;
    this.#reader = new ValueReader<T>(codec, (unreadable) => {
      engine.noteUnreadable(unreadable, options.onUnreadable);
    });
  }

  /**
   * Writes a key that does not exist.
   *
   * @throws StateError `ERR_ENTRY_EXISTS`, and what {@link Table.set} throws
   */
  create(key: string, value: T): void {
    const { engine, codec } = this.#parts;
    engine.writer.create(this.#at(key), encodeValue(codec, value));
  }

  /**
   * Writes an existing key and takes ownership of it.
   *
   * @throws StateError `ERR_ENTRY_NOT_FOUND`, and what {@link Table.set} throws
   */
  update(key: string, value: T): void {
    const { engine, codec } = this.#parts;
    engine.writer.update(this.#at(key), encodeValue(codec, value), this.#writers);
  }

  /**
   * Writes a key, whether or not it exists. Sends nothing if this node already owns it with this value.
   *
   * @throws StateError `ERR_NETWORK_NOT_JOINED`, `ERR_NAME_INVALID`, `ERR_VALUE_TOO_LARGE`,
   * `ERR_ENTRY_NOT_OWNED` (only with `writers: 'owner'`), `ERR_TABLE_CODEC`, `ERR_CLOSED`; the table is
   * left unchanged
   */
  set(key: string, value: T): void {
    const { engine, codec } = this.#parts;
    engine.writer.set(this.#at(key), encodeValue(codec, value), this.#writers);
  }

  /**
   * Deletes a key.
   *
   * @throws StateError `ERR_ENTRY_NOT_FOUND`, `ERR_NETWORK_NOT_JOINED`, `ERR_ENTRY_NOT_OWNED`,
   * `ERR_CLOSED`
   */
  delete(key: string): void {
    this.#parts.engine.writer.delete(this.#at(key), this.#writers);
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
    const view = this.#parts.engine.get(this.#at(key));
    const entry = view === undefined ? undefined : this.#reader.entry(view);
    return options?.detail === true ? entry : entry?.value;
  }

  /** Whether the key exists, even with an unreadable value. If so, `create` throws. */
  has(key: string): boolean {
    return this.#parts.engine.get(this.#at(key)) !== undefined;
  }

  /**
   * Number of visible entries, including those with unreadable values.
   *
   * @remarks Linear in the number of owners in the network, not in the number of entries.
   */
  get size(): number {
    return this.#parts.engine.tableSize(this.#space, this.name);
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
    const checked = checkRange(range);
    const own = this.#parts.engine.ownEntries(this.#space, this.name, checked);
    return this.#reader.entries(own, checked.limit);
  }

  /**
   * Returns a point-in-time view of the table that stays valid indefinitely.
   *
   * @remarks Has no per-entry cost. Later writes copy each index node on their path once.
   */
  snapshot(): TableSnapshot<T> {
    return new TableSnapshot(this.#parts.engine.freeze(this.#space, this.name), this.#reader);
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
  watch(
    options: TableWatchOptions & { readonly batch?: BatchOptions } = {},
  ): Watch<Change<T>> | Watch<readonly Change<T>[]> {
    const { engine, network, name } = this.#parts;
    const { lifetime = 'owner' } = this.#parts.options;
    const { prefix } = (options as TableWatchOptions | null) ?? {};
    const filter = { network, table: name, prefix, lifetime };
    const map = this.#reader.change.bind(this.#reader);
    return hasBatch(options)
      ? engine.watchBatchesAs(filter, options, map)
      : engine.watchAs(filter, options, map);
  }

  /** Whether both handles read the same entries in the same way. @internal */
  readsLike(other: Table<unknown>): boolean {
    const [own, theirs] = [this.#parts, other.#parts];
    return (
      own.codec === theirs.codec &&
      own.name === theirs.name &&
      own.engine === theirs.engine &&
      own.options.onUnreadable === theirs.options.onUnreadable &&
      this.#space === other.#space
    );
  }

  #at(key: string): EntryAddress {
    if (typeof key !== 'string') checkName('key', key);
    return { network: this.#space, table: this.name, key };
  }
}

/** @throws StateError with `ERR_ARGUMENT_INVALID` */
function checkParts(parts: { readonly codec: unknown; readonly options: unknown }): void {
  const { encode, decode } = (parts.codec ?? {}) as { encode?: unknown; decode?: unknown };
  if (typeof encode !== 'function' || typeof decode !== 'function') {
    const text = 'a table codec must have the functions encode and decode';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { codec: parts.codec });
  }
  const options = (parts.options ?? { writers: null }) as Record<keyof TableOptions, unknown>;
  checkFields('table', options, ['writers', 'lifetime', 'onUnreadable']);
  const { writers = 'any', lifetime = 'owner', onUnreadable } = options;
  const refuse = (rule: string): never => {
    throw new StateError('ERR_ARGUMENT_INVALID', `the option ${rule}`, { writers, lifetime });
  };
  if (writers !== 'any' && writers !== 'owner') refuse("writers must be 'any' or 'owner'");
  if (lifetime !== 'owner' && lifetime !== 'network') {
    refuse("lifetime must be 'owner' or 'network'");
  }
  if (writers === 'owner' && lifetime === 'network') {
    refuse(
      "writers must be 'any' with lifetime 'network': otherwise a departed member's entries could never change",
    );
  }
  if (onUnreadable !== undefined && typeof onUnreadable !== 'function') {
    refuse('onUnreadable must be a function');
  }
}
