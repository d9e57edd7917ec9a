import type { Table } from '../../networkdb/index.ts';
import type { Clock, Counters, TextSocket, Logger, Timer } from '../../runtime/index.ts';
import { MAX_UNREAD_BYTES, refuse } from './messages.ts';
import type { PrefixListener } from './prefix-watch.ts';
import { PrefixWatch } from './prefix-watch.ts';
import type { TableView, ViewSnapshot } from './views.ts';
import { encodeChanges, encodeSnapshot, MAX_VIEW_ENTRIES } from './views.ts';

/*
 * Sends tables to agents. Agents with the same table, codec and prefix share a feed, which encodes
 * each message once. Names cannot identify a feed: two networks may have tables of the same name.
 *
 *   change ──> waiting ──> next 100 ms tick, or 100 keys ──> ready ──> sent
 *
 * The ticks stop when nothing is waiting, so the first change after a quiet period goes out at once.
 *
 * A feed stores only the changed keys and reads their values when it sends them. A snapshot therefore
 * replaces all earlier batches, and a slow reader gets one snapshot instead of a backlog.
 */

interface Subscriber {
  readonly socket: TextSocket;
  readonly feed: Feed;
  /** Number of the last batch that it has. */
  version: number;
  /** Its last snapshot was too large, so it gets no changes. */
  isRefused: boolean;
}

interface Feed extends PrefixListener {
  readonly view: TableView;
  readonly subscribers: Map<TextSocket, Subscriber>;
  /** Keys that still have to be sent; null if the whole view does. */
  dirty: Set<string> | null;
  version: number;
  /** Cached until the view changes. A refusal stays until a sweep finds that the view fits. */
  snapshot: ViewSnapshot | null;
}

/** Dependencies of {@link Subscriptions}. */
export interface SubscriptionParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onUnserializable: (table: string, error: unknown) => void;
  readonly counters: Counters;
}

/** The table subscriptions of all agents of one gateway. */
export class Subscriptions {
  readonly #parts: SubscriptionParts;
  readonly #watches = new Map<Table<unknown>, readonly PrefixWatch<Feed>[]>();
  readonly #waiting = new Set<Feed>();
  readonly #ready = new Set<Feed>();
  /** Feeds that were too large and have changed since. */
  readonly #oversized = new Set<Feed>();
  /** Slow readers, and when each fell behind. */
  readonly #behind = new Map<Subscriber, number>();
  #tickTimer: Timer | null = null;
  #sendTimer: Timer | null = null;

  constructor(parts: SubscriptionParts) {
    this.#parts = parts;
  }

  /** Replaces each handle by an equivalent one that is already watched, so `tables` may open its tables for each agent. */
  share(views: readonly TableView[]): readonly TableView[] {
    return views.map(({ table, prefix }) => ({ table: this.#sharedHandle(table), prefix }));
  }

  /** Sends a snapshot of the view, and its changes from then on. */
  subscribe(socket: TextSocket, view: TableView): void {
    const known = this.#watchOf(view)?.get(view.prefix ?? '');
    const snapshot = known ? this.#snapshotOf(known) : this.#encode(view);
    socket.send(snapshot.message);
    const feed = known ?? this.#openFeed(view);
    if (snapshot.isTooLarge) feed.snapshot = snapshot;
    feed.subscribers.set(socket, {
      socket,
      feed,
      version: feed.version,
      isRefused: snapshot.isTooLarge,
    });
  }

  unsubscribe(socket: TextSocket, view: TableView): void {
    const { table, prefix = '' } = view;
    const watch = this.#watchOf(view);
    const subscriber = watch?.get(prefix)?.subscribers.get(socket);
    if (watch === undefined || subscriber === undefined) return;
    this.#behind.delete(subscriber);
    subscriber.feed.subscribers.delete(socket);
    if (subscriber.feed.subscribers.size > 0) return;
    watch.delete(prefix);
    this.#oversized.delete(subscriber.feed);
    if (!watch.isEmpty) return;
    watch.stop();
    const others = this.#watches.get(table)?.filter((each) => each !== watch) ?? [];
    if (others.length === 0) this.#watches.delete(table);
    else this.#watches.set(table, others);
  }

  /** Sends a snapshot to slow readers that have caught up, and disconnects those that read nothing. */
  sweep(): void {
    const { clock, counters } = this.#parts;
    for (const [subscriber, since] of this.#behind) {
      this.#catchUp(subscriber);
      if (!this.#behind.has(subscriber) || clock.now() - since < UNREAD_MS) continue;
      this.unsubscribe(subscriber.socket, subscriber.feed.view);
      counters.add('closed.unread');
      refuse(subscriber.socket, 'limit');
    }
    this.#retryOversized();
  }

  stop(): void {
    for (const watch of [...this.#watches.values()].flat()) watch.stop();
    for (const each of [this.#watches, this.#waiting, this.#ready, this.#behind]) each.clear();
    this.#oversized.clear();
    this.#tickTimer?.cancel();
    this.#sendTimer?.cancel();
  }

  /** Checks only one view per sweep, because each check encodes up to a full snapshot. */
  #retryOversized(): void {
    const [feed] = this.#oversized;
    if (feed === undefined) return;
    this.#oversized.delete(feed);
    try {
      if (encodeSnapshot(feed.view, this.#parts.onUnserializable).isTooLarge) return;
      feed.snapshot = null;
      feed.resync();
    } catch (error) {
      this.#parts.logger.error({ error }, 'gateway: failed to send table changes');
    }
  }

  #sharedHandle(table: Table<unknown>): Table<unknown> {
    if (this.#watches.has(table)) return table;
    for (const watched of this.#watches.keys()) if (watched.readsLike(table)) return watched;
    return table;
  }

  #watchOf({ table, prefix = '' }: TableView): PrefixWatch<Feed> | undefined {
    return this.#watches.get(table)?.find(({ scope }) => prefix.startsWith(scope));
  }

  /** A handle has at most two watches: one for its first prefix, and one for all other prefixes. */
  #openWatch({ table, prefix = '' }: TableView): PrefixWatch<Feed> {
    const others = this.#watches.get(table) ?? [];
    const watch = new PrefixWatch<Feed>(table, others.length === 0 ? prefix : '', (error) => {
      this.#parts.logger.error({ table: table.name, error }, 'gateway: stopped watching a table');
    });
    this.#watches.set(table, [...others, watch]);
    return watch;
  }

  #openFeed(view: TableView): Feed {
    const feed: Feed = {
      view,
      subscribers: new Map(),
      dirty: new Set(),
      version: 0,
      snapshot: null,
      changed: (key) => {
        if (feed.dirty !== null && feed.dirty.add(key).size > MAX_VIEW_ENTRIES) feed.dirty = null;
        this.#enqueue(feed);
      },
      resync: () => {
        feed.dirty = null;
        this.#enqueue(feed);
      },
    };
    (this.#watchOf(view) ?? this.#openWatch(view)).set(view.prefix ?? '', feed);
    return feed;
  }

  #enqueue(feed: Feed): void {
    if (feed.snapshot?.isTooLarge === true) this.#oversized.add(feed);
    else feed.snapshot = null;
    this.#waiting.add(feed);
    if (this.#tickTimer === null) this.#tick();
    else if ((feed.dirty?.size ?? 0) >= BATCH_SIZE) this.#markReady(feed);
  }

  #tick(): void {
    this.#tickTimer = null;
    if (this.#waiting.size === 0) return;
    this.#tickTimer = this.#parts.clock.schedule(BATCH_MS, () => {
      this.#tick();
    });
    for (const feed of this.#waiting) this.#markReady(feed);
  }

  #markReady(feed: Feed): void {
    this.#ready.add(feed);
    if (this.#sendTimer === null) this.#sendInSlices(this.#sendReady());
  }

  /** Yields to the event loop between slices, so that thousands of subscribers do not block it. */
  #sendInSlices(steps: Generator<void, void>): void {
    this.#sendTimer = this.#parts.clock.afterPendingInput(() => {
      try {
        for (let count = 1; steps.next().done !== true; count += 1) {
          if (count % SLICE > 0 || this.#parts.clock.hasSpareTime?.() === true) continue;
          return this.#sendInSlices(steps);
        }
      } catch (error) {
        this.#parts.logger.error({ error }, 'gateway: failed to send table changes');
      }
      this.#sendTimer = null;
    });
  }

  /** Takes one step per encoded key and one per subscriber. */
  *#sendReady(): Generator<void, void> {
    for (const feed of this.#ready) {
      const keys = this.#takeBatch(feed);
      const update =
        keys === null
          ? this.#snapshotOf(feed)
          : encodeChanges(feed.view, keys, this.#parts.onUnserializable);
      feed.version += 1;
      for (const subscriber of feed.subscribers.values()) {
        this.#send(subscriber, update);
        yield;
      }
      for (let left = keys?.length ?? SLICE; left > 0; left -= 1) yield;
    }
  }

  /** Returns the next keys to send, or null for a snapshot. Any remaining keys queue up again. */
  #takeBatch(feed: Feed): readonly string[] | null {
    this.#ready.delete(feed);
    this.#waiting.delete(feed);
    if (feed.dirty === null) {
      feed.dirty = new Set();
      return null;
    }
    const keys: string[] = [];
    for (const key of feed.dirty) {
      feed.dirty.delete(key);
      if (keys.push(key) === BATCH_SIZE) break;
    }
    if (feed.dirty.size > 0) this.#enqueue(feed);
    return keys;
  }

  #send(subscriber: Subscriber, update: Uint8Array | ViewSnapshot): void {
    const { socket, feed } = subscriber;
    if (this.#behind.has(subscriber)) return this.#catchUp(subscriber);
    // It received a snapshot while this batch was being sent.
    if (subscriber.version === feed.version) return;
    subscriber.version = feed.version;
    if (socket.waitingBytes > MAX_UNREAD_BYTES)
      this.#behind.set(subscriber, this.#parts.clock.now());
    else if ('message' in update) sendSnapshot(subscriber, update);
    else if (!subscriber.isRefused) socket.send(update);
  }

  #catchUp(subscriber: Subscriber): void {
    const { feed, socket } = subscriber;
    if (socket.waitingBytes > 0) return;
    this.#behind.delete(subscriber);
    subscriber.version = feed.version;
    sendSnapshot(subscriber, this.#snapshotOf(feed));
  }

  #snapshotOf(feed: Feed): ViewSnapshot {
    feed.snapshot ??= this.#encode(feed.view);
    return feed.snapshot;
  }

  #encode(view: TableView): ViewSnapshot {
    const { logger, onUnserializable } = this.#parts;
    const { table, prefix = '' } = view;
    const snapshot = encodeSnapshot(view, onUnserializable);
    if (snapshot.isTooLarge)
      logger.warn(
        { table: table.name, prefix },
        'gateway: a view is too large: give its agent a longer prefix',
      );
    return snapshot;
  }
}

function sendSnapshot(subscriber: Subscriber, { message, isTooLarge }: ViewSnapshot): void {
  subscriber.isRefused = isTooLarge;
  subscriber.socket.send(message);
}

const BATCH_SIZE = 100;
const BATCH_MS = 100;
const SLICE = 256;
const UNREAD_MS = 30_000;
