import type { Address, Clock } from '../../runtime/index.ts';
import type { OwnerGroup, StoredEntry } from '../store/entries/entry.ts';
import { Fifo } from '../store/fifo.ts';
import type { NodeRecord, NodeTable } from '../store/nodes.ts';
import type { Notice } from './change.ts';
import { changeBetween, createOf, deleteOf } from './change.ts';
import type { EntryStore } from '../store/store.ts';
import type { WatchFeed, WatchSource } from './watch-feed.ts';

/*
 * Delivers changes to watchers. Notices follow the state change, so a watch that starts or resyncs
 * during delivery sees the new state.
 *
 * An owner's 60,000 entries appear or disappear in one step, but watchers receive them 128 per event
 * loop turn. Later changes queue behind them, which preserves the order.
 */

/** Where a change came from: a call on this node, or the cluster. */
export type Origin = 'local' | 'remote';

/** Dependencies of {@link WatchHub}. */
export interface WatchHubParts {
  readonly store: EntryStore;
  readonly nodes: NodeTable;
  readonly localName: string;
  readonly clock: Clock;
  /** Runs the first slice of a job immediately and the rest in later event loop turns. */
  readonly inSlices: (steps: Iterator<number, void>) => void;
}

/** A group of changes, delivered one per step. */
interface ChangeSet {
  readonly sequence: number;
  readonly origin: Origin;
  /** The affected space, or empty for a node change. */
  readonly network: string;
  readonly length: number;
  readonly noticeAt: (index: number) => Notice | null;
  next: number;
}

/** Above this many undelivered changes, the backlog is delivered synchronously. */
const MAX_PENDING = 1_048_576;

/** Slice budget charged per change and watcher. */
const DELIVERY_BYTES = 64;

/** All watchers of one node. */
export class WatchHub implements WatchSource {
  readonly store: EntryStore;
  readonly nodes: NodeTable;
  readonly localName: string;
  readonly clock: Clock;
  readonly #inSlices: WatchHubParts['inSlices'];
  readonly #feeds = new Set<WatchFeed>();
  readonly #backlog = new Fifo<ChangeSet>();
  #pendingCount = 0;
  #isSending = false;
  #sequence = 0;

  constructor(parts: WatchHubParts) {
    this.store = parts.store;
    this.nodes = parts.nodes;
    this.localName = parts.localName;
    this.clock = parts.clock;
    this.#inSlices = parts.inSlices;
  }

  /** Number of watchers. */
  get size(): number {
    return this.#feeds.size;
  }

  get sequence(): number {
    return this.#sequence;
  }

  attach(feed: WatchFeed): void {
    if (!feed.isEnded) this.#feeds.add(feed);
  }

  detach(feed: WatchFeed): void {
    this.#feeds.delete(feed);
  }

  /** Reports a replaced entry, if the change is visible to readers. */
  notifyWrite(
    previous: StoredEntry | undefined,
    current: StoredEntry | undefined,
    origin: Origin,
  ): void {
    if (this.#feeds.size === 0) return;
    const change = changeBetween(previous, current);
    const network = (current ?? previous)?.network;
    if (change !== null && network !== undefined) this.#enqueue(network, origin, 1, () => change);
  }

  /** Reports that all live entries of a group appeared or disappeared. */
  notifyGroup(group: OwnerGroup, kind: 'create' | 'delete'): void {
    const { network } = group;
    const isWatched = [...this.#feeds].some((feed) => feed.concerns(network, this.#sequence + 1));
    if (!isWatched) return;
    if (group.entries.size === 0) return;
    // Entries are immutable, so a copy of the list is a snapshot.
    const entries = group.entries.toArray();
    this.#enqueue(network, 'remote', entries.length, (index) => {
      const entry = entries[index] as StoredEntry;
      if (entry.isDeleted) return null;
      return kind === 'create' ? createOf(entry) : deleteOf(entry);
    });
  }

  /** Reports that a node joined, left, failed or changed address. */
  notifyNode(
    kind: 'nodeJoin' | 'nodeUpdate' | 'nodeGone',
    record: NodeRecord,
    previousAddress: Address = record.address,
  ): void {
    if (this.#feeds.size === 0) return;
    const { name, address, state } = record;
    const origin = name === this.localName ? 'local' : 'remote';
    const hasLeft = state === 'left';
    const notice: Notice = { kind, node: name, address, previousAddress, hasLeft };
    this.#enqueue('', origin, 1, () => notice);
  }

  /** Delivers all pending changes, then ends every watch. */
  end(): void {
    while (this.#step());
    for (const feed of [...this.#feeds]) feed.end();
  }

  #enqueue(
    network: string,
    origin: Origin,
    length: number,
    noticeAt: (index: number) => Notice | null,
  ): void {
    this.#sequence += 1;
    this.#backlog.push({ sequence: this.#sequence, origin, network, length, noticeAt, next: 0 });
    this.#pendingCount += length;
    if (this.#pendingCount > MAX_PENDING) while (this.#step());
    if (this.#isSending) return;
    // The usual case, a single change with no backlog, needs no job.
    if (length === 1 && this.#backlog.length === 1) {
      this.#step();
      return;
    }
    this.#isSending = true;
    this.#inSlices(this.#steps());
  }

  *#steps(): Generator<number, void> {
    while (this.#step()) yield DELIVERY_BYTES * this.#feeds.size;
    this.#isSending = false;
  }

  /** Delivers one change. Returns false if none is queued. */
  #step(): boolean {
    const changes = this.#backlog.peek();
    if (changes === undefined) return false;
    if (this.#feeds.size === 0) {
      this.#backlog.clear();
      this.#pendingCount = 0;
      return false;
    }
    const { sequence, origin, network, length, noticeAt } = changes;
    const notice = noticeAt(changes.next);
    if (notice !== null) {
      for (const feed of this.#feeds) {
        if (origin === 'local' && !feed.isLocal) continue;
        if (feed.concerns(network, sequence)) feed.push(notice);
      }
    }
    changes.next += 1;
    this.#pendingCount -= 1;
    if (changes.next >= length) this.#backlog.take();
    return true;
  }
}
