import type { Clock } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';
import { createOf, NODE_TABLE } from './change.ts';
import type { OwnerGroup } from '../store/entries/entry.ts';
import { Fifo } from '../store/fifo.ts';
import type { NodeTable } from '../store/nodes.ts';
import type { Notice } from './change.ts';
import type { TableLifetime } from '../store/names.ts';
import { isLasting, spaceOf, spacesOf } from '../store/names.ts';
import type { EntryStore, FrozenTable } from '../store/store.ts';
import type { WatchFilter, WatchOptions } from './watch-options.ts';
import { DEFAULT_WATCH_BUFFER } from './watch-options.ts';

/*
 * One watcher's unread changes: an initial snapshot, then everything that changed since.
 *
 * The snapshot is read lazily from frozen tables, so it needs no buffer. It records which groups were
 * present, because their state can change while it is read. Later changes wait in a bounded buffer.
 *
 * A slow reader can restart from a new snapshot (`overflow: 'resync'`). It finishes the current one
 * first, so each pass sees every entry however fast they change.
 *
 * There are no gaps or duplicates. The hub numbers its notices, and a snapshot reflects exactly those up
 * to `startsAfter`, including any that the hub has not delivered yet.
 */

/** Selects the changes that a feed receives. */
export interface FeedFilter extends WatchFilter {
  /** Whether to include node changes. */
  readonly hasNodes: boolean;
  /** Restricts the network's entries to one lifetime. Default: both. */
  readonly lifetime?: TableLifetime | undefined;
}

/** Builds a cluster-wide filter. Node changes have their own table and no network or key. */
export function clusterFilter(filter: WatchFilter): FeedFilter {
  const { network, table, prefix } = (filter as WatchFilter | null) ?? {};
  const isNodeTable = table === undefined || table === NODE_TABLE;
  const hasNodes = network === undefined && isNodeTable && (prefix ?? '') === '';
  return { network, table, prefix, hasNodes };
}

/** The hub's interface for watches. */
export interface WatchSource {
  readonly store: EntryStore;
  readonly nodes: NodeTable;
  readonly localName: string;
  readonly clock: Clock;
  /** Number of the newest notice. */
  readonly sequence: number;
  /** Subscribes a feed, unless it has already ended. */
  attach(feed: WatchFeed): void;
  /** Unsubscribes a feed. */
  detach(feed: WatchFeed): void;
}

/** Callbacks from a feed to its reader. */
export interface FeedListener {
  /** The feed may have changes to read, or has ended. */
  news(): void;
  /** Unread changes were lost. The reader must drop the feed. */
  failed(reason: unknown): void;
}

/** Marks a run of skipped entries, so that the reader can count the work. */
export const SKIPPED: unique symbol = Symbol('skipped entries');

/** This many skipped entries count as one read. */
const SKIPS_PER_READ = 16;

/** Supplies one watch with a snapshot followed by buffered changes. */
export class WatchFeed {
  readonly #source: WatchSource;
  readonly #filter: FeedFilter;
  /** The watched spaces, or null for all. */
  readonly #spaces: readonly string[] | null;
  readonly #options: WatchOptions;
  readonly #limit: number;
  readonly #listener: FeedListener;
  readonly #buffer = new Fifo<Notice>();
  #start: Iterator<Notice | typeof SKIPPED> | null = null;
  #startsAfter = 0;
  #readableSince = 0;
  /** Changes were lost since the snapshot. */
  #isStale = false;
  #isEnded = false;

  constructor(
    source: WatchSource,
    filter: FeedFilter,
    options: WatchOptions,
    listener: FeedListener,
  ) {
    this.#source = source;
    this.#filter = filter;
    const { network, lifetime } = filter;
    if (network === undefined) this.#spaces = null;
    else this.#spaces = lifetime === undefined ? spacesOf(network) : [spaceOf(network, lifetime)];
    this.#options = options;
    this.#limit = options.buffer ?? DEFAULT_WATCH_BUFFER;
    this.#listener = listener;
    this.#restart(false);
  }

  /** Number of unread changes, excluding the initial snapshot. */
  get bufferedCount(): number {
    return this.#buffer.length;
  }

  /** Whether no further changes will be queued. */
  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** A time at or before the arrival of the oldest queued change. */
  get readableSince(): number {
    return this.#readableSince;
  }

  /** Whether local writes are included. */
  get isLocal(): boolean {
    return this.#options.local === true;
  }

  /** Subscribes to the hub. */
  attach(): void {
    this.#source.attach(this);
  }

  /** Whether this feed needs a notice with this space (empty for a node) and sequence number. */
  concerns(space: string, sequence: number): boolean {
    if (this.#isEnded || this.#isStale || sequence <= this.#startsAfter) return false;
    if (space === '') return this.#filter.hasNodes;
    return this.#spaces === null || this.#spaces.includes(space);
  }

  /** Buffers a notice that passed {@link WatchFeed.concerns}, if its table and key also match. */
  push(notice: Notice): void {
    if (!this.#matches(notice)) return;
    if (this.#buffer.length >= this.#limit) {
      this.#overflow();
      return;
    }
    if (this.#buffer.length === 0 && this.#start === null) {
      this.#readableSince = this.#source.clock.now();
    }
    this.#buffer.push(notice);
    this.#listener.news();
  }

  /** Returns the next item, or null if none is available. */
  take(): Notice | typeof SKIPPED | null {
    for (;;) {
      const step = this.#start?.next();
      if (step !== undefined && step.done !== true) return step.value;
      this.#start = null;
      if (!this.#isStale) return this.#buffer.take() ?? null;
      this.#restart(true);
    }
  }

  /** Ends the feed. Queued changes can still be read. */
  end(): void {
    if (this.#isEnded) return;
    if (this.#isStale) this.#restart(true);
    this.#isEnded = true;
    this.#source.detach(this);
    this.#listener.news();
  }

  /** Ends the feed and discards queued changes. */
  drop(): void {
    this.#start = null;
    this.#isStale = false;
    this.#buffer.clear();
    this.end();
  }

  #matches(notice: Notice): boolean {
    if (!('owner' in notice)) return true;
    const { table, prefix } = this.#filter;
    if (table !== undefined && table !== notice.table) return false;
    return prefix === undefined || notice.key.startsWith(prefix);
  }

  #overflow(): void {
    if (this.#options.overflow === 'resync') {
      this.#buffer.clear();
      this.#isStale = true;
      this.#listener.news();
      return;
    }
    const text = 'the watch was read too slowly and lost changes';
    this.#listener.failed(new StateError('ERR_WATCH_OVERFLOW', text, { buffer: this.#limit }));
  }

  #restart(isResync: boolean): void {
    const { store, sequence, clock } = this.#source;
    this.#isStale = false;
    this.#startsAfter = sequence;
    this.#readableSince = clock.now();
    const { table } = this.#filter;
    const tables =
      this.#spaces?.flatMap((network) => store.snapshot({ network, table })) ??
      store.snapshot({ table });
    const nodes = this.#presentNodes();
    const groups = new Map<string, ReadonlySet<OwnerGroup>>();
    for (const { network } of tables) groups.set(network, store.presentGroups(network));
    this.#start = this.#replay({ isResync, nodes, tables, groups });
  }

  #presentNodes(): readonly Notice[] {
    if (!this.#filter.hasNodes) return [];
    const { nodes, localName } = this.#source;
    return nodes.names('active').flatMap((name) => {
      const record = nodes.get(name);
      if (record === undefined || (name === localName && !this.isLocal)) return [];
      const { address } = record;
      const notice: Notice = {
        kind: 'nodeJoin',
        node: name,
        address,
        previousAddress: address,
        hasLeft: false,
      };
      return [notice];
    });
  }

  *#replay(moment: {
    readonly isResync: boolean;
    readonly nodes: readonly Notice[];
    readonly tables: readonly FrozenTable[];
    readonly groups: ReadonlyMap<string, ReadonlySet<OwnerGroup>>;
  }): Generator<Notice | typeof SKIPPED, void> {
    if (moment.isResync) yield { kind: 'resync' };
    yield* moment.nodes;
    const { localName } = this.#source;
    let skipped = 0;
    for (const { network, entries } of moment.tables) {
      const groups = moment.groups.get(network);
      for (const entry of entries.range({ prefix: this.#filter.prefix })) {
        const isWanted = this.isLocal || entry.owner !== localName || isLasting(network);
        if (isWanted && !entry.isDeleted && groups?.has(entry.group) === true) {
          yield createOf(entry);
        } else {
          skipped += 1;
          if (skipped % SKIPS_PER_READ === 0) yield SKIPPED;
        }
      }
    }
  }
}
