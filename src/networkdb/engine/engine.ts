import type { Clock, Logger, Random } from '../../runtime/index.ts';
import {
  closedError,
  silentLogger,
  StateError,
  TokenBucket,
  Waiters,
} from '../../runtime/index.ts';
import type { Channels, MessagesLost } from '../channels/channels.ts';
import type { Change, Notice } from '../reading/change.ts';
import type { WriteConflict } from '../events/conflicts.ts';
import type { EngineParts, EnginePorts } from './assemble.ts';
import { buildParts } from './assemble.ts';
import type { EntryAddress, StoredEntry } from '../store/entries/entry.ts';
import { isVisible } from '../store/entries/entry.ts';
import type { SavedEntry } from '../file/log-text.ts';
import { toChange } from '../reading/change.ts';
import type { RadixRange } from '../store/radix.ts';
import type { EntryView } from '../reading/table-view.ts';
import { FrozenView, liveWithin, viewOf } from '../reading/table-view.ts';
import { MembershipHandler } from '../events/membership-events.ts';
import type { Membership, MembershipEvents } from '../config/ports.ts';
import type { ForgottenDeletes } from '../store/entries/forgotten-deletes.ts';
import { checkName, spacesOf } from '../store/names.ts';
import type { NodeState } from '../store/nodes.ts';
import type { TablesOptions } from '../config/config.ts';
import { attachmentRetentionMs } from '../config/config.ts';
import type { PresenceWatcher } from '../store/presence-watcher.ts';
import type { TableStats } from './stats.ts';
import { collectStats } from './stats.ts';
import type { StoreWatcher } from '../store/store.ts';
import { ConvergenceMonitor } from '../sync/convergence.ts';
import type { FlushOptions, FlushResult } from '../sync/flush.ts';
import { flush } from '../sync/flush.ts';
import type { TableState } from './table-state.ts';
import type { FeedFilter } from '../reading/watch-feed.ts';
import type { BatchOptions, WatchFilter, WatchOptions } from '../reading/watch-options.ts';
import { checkWatch, resolveBatch } from '../reading/watch-options.ts';
import type { WatchParts } from '../reading/watch.ts';
import { Watch } from '../reading/watch.ts';
import type { WritersPolicy } from '../events/writer.ts';

/*
 * One node's tables, as called by the handles and the facade. The rules are in the parts. Nothing
 * here blocks: slow operations finish asynchronously.
 */

/** Timeout for announcing a leave. */
const LEAVE_TIMEOUT_MS = 5_000;

/** At most a few warnings at once, then one a minute. */
const WARNINGS = { perSecond: 1 / 60, burst: 5 };

/** Callbacks for events other than entry changes. */
export interface EngineHooks {
  /** Two nodes wrote a key concurrently. Called once per conflict. */
  readonly writeConflict?: (conflict: WriteConflict) => void;
  /** Channel messages to or from this node were lost. */
  readonly messagesLost?: (loss: MessagesLost) => void;
  /** Something needs an operator's attention. Rate-limited. */
  readonly warning?: (warning: TableWarning) => void;
}

/** A problem that needs an operator's attention. */
export interface TableWarning {
  /**
   * `lamport-jump`: a peer sent an implausibly high time, which was rejected. `limit`: a cap was
   * reached. Each cap is reported once a minute.
   */
  readonly reason: 'lamport-jump' | 'limit';
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** How to join a network. */
export interface JoinNetworkOptions {
  /** Aborts the initial sync. The network stays joined. */
  readonly signal?: AbortSignal | undefined;
  /** Called once when the initial sync ends, with null or the abort reason. */
  readonly done?: ((reason: unknown) => void) | undefined;
}

/** The table engine of one node. */
export class TableEngine {
  /** Handlers that the membership layer calls. */
  readonly events: MembershipEvents;
  /** The source of the `converged` event. @internal */
  readonly convergence: ConvergenceMonitor;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly #membership: Membership;
  readonly #hooks: EngineHooks;
  readonly #onListenerThrow: EnginePorts['onListenerThrow'];
  readonly #warnings: TokenBucket;
  readonly #parts: EngineParts;
  readonly #state: TableState;
  /** Pending leave announcements. Each ends by its timeout or when the engine stops. */
  readonly #pendingLeaves = new Set<(isSent: boolean) => void>();
  readonly #waiters: Waiters;
  #death: (() => StateError) | null = null;
  #hasLeft = false;

  constructor(
    ports: EnginePorts,
    membership: Membership,
    options: TablesOptions,
    hooks: EngineHooks = {},
  ) {
    this.clock = ports.clock;
    this.#waiters = new Waiters(ports.clock);
    this.random = ports.random;
    this.logger = ports.logger ?? silentLogger;
    this.#membership = membership;
    this.#hooks = hooks;
    this.#onListenerThrow = ports.onListenerThrow;
    this.#warnings = new TokenBucket(ports.clock, WARNINGS);
    const parts = buildParts(ports, membership, options, {
      conflict: (conflict) => {
        hooks.writeConflict?.(conflict);
      },
      warn: (reason, fields) => {
        const message = `tables: ${reason}, a time far ahead of the cluster's was refused`;
        if (this.#warnings.tryTake()) this.#warn({ reason, message, fields });
      },
      limitReached: (message, fields) => {
        this.#warn({ reason: 'limit', message, fields });
      },
      messagesLost: (loss) => {
        this.#state.counters.add('channels.lost');
        hooks.messagesLost?.(Object.freeze(loss));
      },
    });
    this.#parts = parts;
    this.#state = parts.state;
    this.convergence = new ConvergenceMonitor({ ...parts, clock: ports.clock });
    this.events = new MembershipHandler({ ...parts, logger: this.logger });
  }

  /** Name of this node. */
  get localName(): string {
    return this.#state.localName;
  }

  /** Starts the periodic tasks. */
  start(): void {
    this.#checkOpen();
    this.#parts.gossip.start();
    this.#parts.rounds.start();
    this.#parts.reaper.start();
  }

  /** Stops immediately without announcing a leave. Idempotent. */
  stop(): void {
    if (this.#state.isClosed) return;
    this.#state.isClosed = true;
    this.#parts.gossip.stop();
    this.#parts.oversize.stop();
    this.#parts.rounds.stop();
    this.#parts.reaper.stop();
    this.#parts.early.stop();
    this.#parts.restartFilter.stop();
    this.#parts.refuter.stop();
    this.#parts.rewrites.stop();
    this.#parts.comparison.stop();
    this.convergence.stop();
    this.#waiters.failAll(closedError());
    this.#parts.bulkSync.stop();
    this.#parts.slices.stop();
    this.#parts.channels.stop(closedError());
    this.#parts.broadcasts.clear();
    this.#state.watches.end();
    for (const finish of [...this.#pendingLeaves]) finish(false);
  }

  /**
   * Joins a network: announces it to the cluster and syncs tables with all members.
   *
   * @throws StateError `ERR_NETWORK_JOINED`, `ERR_NAME_INVALID`, `ERR_CLOSED`
   */
  joinNetwork(network: string, options: JoinNetworkOptions = {}): void {
    this.#checkOpen();
    checkName('network', network, this.#state.options.allowSlash);
    const { attachments, networkClock } = this.#state;
    if (attachments.joined(network) !== undefined) {
      throw new StateError('ERR_NETWORK_JOINED', `network ${network} is already joined`, {
        network,
      });
    }
    const time = networkClock.increment();
    const own = {
      network,
      time,
      isLeaving: false,
      expiresAt: 0,
      isSynced: false,
      hasMetPeers: false,
    };
    attachments.setOwn(own);
    this.#parts.broadcasts.openNetwork(network);
    this.#state.joinNetwork(network);
    this.#parts.publisher.networkEvent('join', network, time);
    this.#state.checkOwnNetworks();
    this.#parts.rounds.joinSync(network, options.signal, (reason) => {
      own.isSynced = true;
      options.done?.(reason);
    });
  }

  /**
   * Leaves a network: peers drop our entries and we drop theirs. Cleaning up many local entries takes
   * several event loop turns.
   *
   * @throws StateError `ERR_NETWORK_NOT_JOINED`, `ERR_CLOSED`
   */
  leaveNetwork(network: string): void {
    this.#checkOpen();
    const own = this.#state.attachments.requireJoined(network);
    const time = this.#state.networkClock.increment();
    this.#state.attachments.stampOwn(own, time, true);
    own.expiresAt = this.#state.countdown.after(attachmentRetentionMs(this.#state.options));
    this.#parts.slices.start(this.#state.leaveNetwork(network), () => undefined);
    this.#parts.publisher.networkEvent('leave', network, time);
  }

  /** Writes a key that does not exist. See {@link Writer.create} for errors. */
  create(address: EntryAddress, value: Uint8Array): void {
    this.#checkWritable();
    this.#parts.writer.create(address, value);
  }

  /** Writes a key that exists. See {@link Writer.update} for errors. */
  update(address: EntryAddress, value: Uint8Array, writers: WritersPolicy = 'any'): void {
    this.#checkWritable();
    this.#parts.writer.update(address, value, writers);
  }

  /** Writes a key. See {@link Writer.set} for errors. */
  set(address: EntryAddress, value: Uint8Array, writers: WritersPolicy = 'any'): void {
    this.#checkWritable();
    this.#parts.writer.set(address, value, writers);
  }

  /** Deletes a key. See {@link Writer.delete} for errors. */
  delete(address: EntryAddress, writers: WritersPolicy = 'any'): void {
    this.#checkWritable();
    this.#parts.writer.delete(address, writers);
  }

  /** Returns a key's visible entry, or undefined. */
  get(address: EntryAddress): EntryView | undefined {
    this.#checkOpen();
    const entry = this.#state.store.get(address.network, address.table, address.key);
    return isVisible(entry) ? viewOf(entry) : undefined;
  }

  /** Iterates over a snapshot of a table's visible entries, in byte order of the keys. */
  entries(network: string, table: string, range: RadixRange = {}): Generator<EntryView, void> {
    return this.freeze(network, table).entries(range);
  }

  /** Returns this node's entries in a table. Scans only this node's entries in the network. */
  ownEntries(network: string, table: string, range: RadixRange = {}): readonly EntryView[] {
    this.#checkOpen();
    const own = this.#state.store.findGroup(network, this.localName);
    return liveWithin(own, table, range).map(viewOf);
  }

  /** Counts a table's visible entries. Linear in the number of owners in the network. */
  tableSize(network: string, table: string): number {
    this.#checkOpen();
    return this.#state.store.visibleCount(network, table);
  }

  /** Counts the visible entries in each table of a network, sorted by name. */
  tables(network: string): ReadonlyMap<string, number> {
    this.#checkOpen();
    const tables = new Map<string, number>();
    for (const space of spacesOf(network)) {
      for (const [table, count] of this.#state.store.visibleCounts(space)) {
        if (count > 0) tables.set(table, (tables.get(table) ?? 0) + count);
      }
    }
    return new Map([...tables].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  /** Whether a table has visible entries. Also works after closing. */
  hasEntries(network: string, table: string): boolean {
    return this.#state.store.visibleCount(network, table) > 0;
  }

  /** Returns a snapshot of a table's visible entries that stays valid indefinitely. */
  freeze(network: string, table: string): FrozenView {
    this.#checkOpen();
    return new FrozenView(this.#state.store, network, table);
  }

  /** Watches entries; see {@link Watch}. */
  watch(filter: WatchFilter = {}, options: WatchOptions = {}): Watch {
    return this.watchAs(filter, options, entryChange);
  }

  /**
   * Watches entries, and nodes if the filter says so.
   *
   * @param map - converts a notice for the reader, or returns null to skip it; must not throw
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_CLOSED`
   */
  watchAs<C>(
    filter: WatchFilter & Partial<FeedFilter>,
    options: WatchOptions,
    map: (notice: Notice) => C | null,
  ): Watch<C> {
    return Watch.single(this.#watchParts(filter, options, map));
  }

  /** Like {@link TableEngine.watchAs}, in batches. */
  watchBatchesAs<C>(
    filter: WatchFilter & Partial<FeedFilter>,
    options: WatchOptions & { readonly batch: BatchOptions },
    map: (notice: Notice) => C | null,
  ): Watch<readonly C[]> {
    const parts = this.#watchParts(filter, options, map);
    return Watch.batches(parts, resolveBatch(options.batch));
  }

  /** Names of the active nodes on a network, ourselves included, in byte order. */
  peers(network: string): readonly string[] {
    this.#checkOpen();
    return this.#state.attachments.participants(network);
  }

  /** Names of the networks that we are on, in byte order. */
  networks(): readonly string[] {
    this.#checkOpen();
    return this.#state.attachments.joinedNetworks();
  }

  /** Names of the networks that any active node is on, in byte order. */
  knownNetworks(): readonly string[] {
    this.#checkOpen();
    return this.#state.attachments.populatedNetworks();
  }

  /** Names of the nodes in a state, in byte order. */
  nodes(state: NodeState): readonly string[] {
    this.#checkOpen();
    return this.#state.nodes.names(state);
  }

  /** Counts a value that a table's codec could not decode, and calls the listener if there is one. */
  noteUnreadable<U>(unreadable: U, listener: ((unreadable: U) => void) | undefined): void {
    this.#state.counters.add('tables.unreadable');
    try {
      listener?.(unreadable);
    } catch (error) {
      this.logger.error({ error }, 'tables: a listener of unreadable values threw');
      this.#onListenerThrow?.(error);
    }
  }

  /**
   * The channels, for a network that this node is on.
   *
   * @throws StateError `ERR_NETWORK_NOT_JOINED`, `ERR_LEFT`, `ERR_CLOSED`
   */
  channelsOf(network: string): Channels {
    this.#checkWritable();
    this.#state.attachments.requireJoined(network);
    return this.#parts.channels;
  }

  /** Waits until peers have this node's writes to a network. See {@link flush} for errors. */
  async flush(network: string, options: FlushOptions): Promise<FlushResult> {
    this.#checkOpen();
    const { clock } = this;
    return flush({ ...this.#parts, clock, waiters: this.#waiters }, network, options);
  }

  /** Waits up to one second for channel messages to be delivered. */
  async channelsDrained(): Promise<void> {
    return this.#parts.channels.drained();
  }

  /** Counts a message that a channel's codec could not read. */
  noteUnreadableMessage(fields: Readonly<Record<string, unknown>>): void {
    this.#state.counters.add('channels.unreadable');
    this.logger.warn(fields, 'channels: a message could not be read');
  }

  /** Whether a node is suspected of failure and can still refute it. */
  isSuspect(node: string): boolean {
    return this.#membership.isSuspect(node);
  }

  /** Warns that a feature built on the tables has reached a limit. */
  warnOfLimit(message: string, fields: Readonly<Record<string, unknown>>): void {
    if (this.#warnings.tryTake()) this.#warn({ reason: 'limit', message, fields });
  }

  /** Suspends corrections while another process uses our name. */
  setNameConflict(isOpen: boolean): void {
    this.#parts.refuter.setSuspended(isOpen);
  }

  /** Delays corrections until the membership layer knows whether another process uses our name. */
  holdCorrections(durationMs: number): void {
    this.#parts.refuter.hold(durationMs);
  }

  /** Announces this node to the cluster. This only advances the peers' clocks. */
  announceJoin(): void {
    this.#checkOpen();
    this.#parts.publisher.nodeEvent('join', this.#state.networkClock.increment());
  }

  /**
   * Announces that this node is leaving, so that peers do not mark it as failed.
   *
   * @param done - called once, with true if all retransmissions were sent within 5 seconds and before
   * the engine stopped
   */
  announceLeave(done: (isSent: boolean) => void): void {
    this.#checkOpen();
    this.#hasLeft = true;
    const time = this.#state.networkClock.increment();
    this.#state.nodes.watcher?.leaving(time);
    if (this.#state.nodes.activeCount <= 1) {
      done(true);
      return;
    }
    const finish = (isSent: boolean): void => {
      if (!this.#pendingLeaves.delete(finish)) return;
      timer.cancel();
      done(isSent);
    };
    this.#pendingLeaves.add(finish);
    const timer = this.clock.schedule(LEAVE_TIMEOUT_MS, () => {
      finish(false);
    });
    this.#parts.publisher.nodeEvent('leave', time, () => {
      finish(true);
    });
  }

  /** Restores an entry from the file. Call before joining any network. */
  restore(saved: SavedEntry): void {
    this.#state.restore(saved);
  }

  /** The record of permanent tombstones that were evicted at the limit. */
  get forgottenDeletes(): ForgottenDeletes {
    return this.#state.forgotten;
  }

  /** Returns a snapshot of all network-owned entries, including tombstones. */
  lastingEntries(): Iterable<StoredEntry> {
    return this.#state.store.lastingEntries();
  }

  /** Adds a watcher after the existing ones. It receives the restored entries first, then every change. */
  watchStore(watcher: StoreWatcher): void {
    const { store } = this.#state;
    watcher.attached?.(store);
    for (const entry of store.lastingEntries()) watcher.stored(entry, true, store.occupied);
    store.watcher = store.watcher === null ? watcher : bothOf(store.watcher, watcher);
  }

  /** Reports the current nodes and attachments to the watcher, then every change. @internal */
  watchPresence(watcher: PresenceWatcher): void {
    this.#state.watchPresence(watcher);
  }

  /** Sizes and counters, as a plain object. */
  stats(): TableStats {
    return collectStats(this.#parts);
  }

  #watchParts<C>(
    filter: WatchFilter & Partial<FeedFilter>,
    options: WatchOptions,
    map: (notice: Notice) => C | null,
  ): WatchParts<C> {
    this.#checkOpen();
    checkWatch(filter, options);
    const source = this.#state.watches;
    return { source, filter: { hasNodes: false, ...filter }, options, map };
  }

  #warn(warning: TableWarning): void {
    this.#hooks.warning?.(Object.freeze(warning));
  }

  /** A write after leaving would reach no peer. */
  #checkWritable(): void {
    this.#checkOpen();
    if (this.#hasLeft) throw new StateError('ERR_LEFT', 'this node has left its cluster');
  }

  /** Marks the simulated process as dead: every later call throws and has no effect. @internal */
  abandon(death: () => StateError): void {
    this.#death = death;
    this.#parts.channels.abandon(death());
    this.#waiters.abandonAll(death());
  }

  #checkOpen(): void {
    if (this.#death !== null) throw this.#death();
    if (this.#state.isClosed) throw closedError();
  }
}

function bothOf(first: StoreWatcher, second: StoreWatcher): StoreWatcher {
  return {
    stored: (entry, isNew, occupied) => {
      first.stored(entry, isNew, occupied);
      second.stored(entry, isNew, occupied);
    },
    removed: (entry) => {
      first.removed(entry);
      second.removed(entry);
    },
    groupChanged: (group) => {
      first.groupChanged(group);
      second.groupChanged(group);
    },
  };
}

/** Converts a notice to an entry change. Returns null for node changes. */
export function entryChange(notice: Notice): Change | null {
  const change = toChange(notice);
  return 'node' in change ? null : change;
}
