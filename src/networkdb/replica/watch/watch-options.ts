import type { Keyspace } from '../../../codec/index.ts';
import { checkFields, checkWait, StateError } from '../../../runtime/index.ts';
import { ANY, checkOptions, either, FLAG, integer, OBJECT, TEXT } from '../../arguments.ts';
import { checkName } from '../../store/names.ts';

/*
 * Watch options: filtering, buffering and batching.
 */

/** Selects the entries to watch. A field that is omitted matches everything, and so does an empty name or prefix. */
export interface WatchFilter {
  /** The exact network name. */
  readonly network?: string | undefined;
  /** The exact table name. */
  readonly table?: string | undefined;
  /** The key prefix. */
  readonly prefix?: string | undefined;
  /** The exact key, which must not be empty. It cannot be combined with `prefix`. */
  readonly key?: string | undefined;
}

/** Options for delivering changes in arrays. */
export interface BatchOptions {
  /**
   * Maximum number of changes per batch, 1 to 65536.
   *
   * @defaultValue 100
   */
  readonly max?: number | undefined;
  /**
   * Milliseconds, 0 to 60000, before a partial batch is delivered, counted from when its first change
   * became available. With 0, each batch holds the changes available now.
   *
   * @defaultValue 100
   */
  readonly ms?: number | undefined;
}

/** How to watch. */
export interface WatchOptions {
  /** Ends the watch; a waiting `next` rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Maximum number of unread changes, at least 1. The initial entries do not count, nor do up to 32,768 changes that
   * arrive while the reader waits behind other readers of the table.
   *
   * @defaultValue 65536
   */
  readonly buffer?: number | undefined;
  /**
   * What to do when the buffer overflows. `end` ends the watch with `ERR_WATCH_OVERFLOW`. `resync` lets
   * the reader finish the initial entries, then yields a `resync` change followed by the current entries.
   *
   * @defaultValue 'end'
   */
  readonly overflow?: 'end' | 'resync' | undefined;
  /**
   * Whether to include this node's own entries and writes.
   *
   * @defaultValue false
   */
  readonly local?: boolean | undefined;
  /**
   * Whether to begin with the entries that exist already. A `resync` change is followed by the current entries in
   * either case, because the reader has then missed changes.
   *
   * @defaultValue true
   */
  readonly existing?: boolean | undefined;
}

/** How to watch in batches. */
export interface BatchWatchOptions extends WatchOptions {
  /** Delivers changes in arrays. */
  readonly batch: BatchOptions;
}

/** How to watch the tables of a network. */
export interface NetworkWatchOptions extends WatchOptions, Omit<WatchFilter, 'network'> {}

/** How to watch the tables of a network in batches. */
export interface BatchNetworkWatchOptions extends NetworkWatchOptions, BatchWatchOptions {}

/** How to watch the tables of all networks. */
export interface FilteredWatchOptions extends WatchOptions, WatchFilter {}

/** How to watch the tables of all networks in batches. */
export interface BatchFilteredWatchOptions extends FilteredWatchOptions, BatchWatchOptions {}

/** The options of any overload of `watch`. */
export type AnyWatchOptions = FilteredWatchOptions & { readonly batch?: BatchOptions };

/** Default limit on a watch's unread changes. */
export const DEFAULT_WATCH_BUFFER = 65_536;

/**
 * Limits a watch to the entries of one network or table. The option `network` is then ignored, and so is the option
 * `table` if the scope names a table.
 */
export interface Scope {
  readonly keyspaces: readonly Keyspace[];
  readonly table?: string;
  /** Whether decoding the table's values runs code of the application. */
  readonly runsHostCode?: boolean;
  /** Called with the new watch's feed (its queue of unread changes), after the options have been checked. */
  readonly onOpen?: (feed: { onEnd: () => void }) => void;
}

/** @throws StateError with `ERR_ARGUMENT_INVALID`, or `ERR_NAME_INVALID` for a key that no entry can have */
export function checkWatch(options: AnyWatchOptions, scope?: Scope): void {
  const rules = {
    network: scope === undefined ? TEXT : ANY,
    table: scope?.table === undefined ? TEXT : ANY,
    prefix: TEXT,
    key: TEXT,
    signal: OBJECT,
    buffer: integer(1),
    overflow: either('end', 'resync'),
    local: FLAG,
    existing: FLAG,
    batch: OBJECT,
  };
  // Check for unknown options first. Otherwise `checkWait` would judge the value of `timeoutMs`, which a watch does not
  // accept at all.
  const [isObject] = OBJECT;
  if (isObject(options)) checkFields('watch', options, Object.keys(rules));
  checkWait(options);
  checkOptions('watch', options, rules);
  if (options.key !== undefined) checkName('key', options.key);
  if (options.key !== undefined && options.prefix !== undefined) {
    const text = 'watch: give key or prefix, not both';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'key' });
  }
  if (options.batch === undefined) return;
  checkOptions('watch: batch', options.batch, { max: integer(1, 65_536), ms: integer(0, 60_000) });
}
