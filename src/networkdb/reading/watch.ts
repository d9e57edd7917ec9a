import type { Clock, Timer } from '../../runtime/index.ts';
import { addAbortListener, removeAbortListener } from '../../runtime/index.ts';
import type { Change, Notice } from './change.ts';
import { SLICE_ITEMS } from '../store/slices.ts';
import type { ReadStatus } from './watch-batch.ts';
import { Batcher } from './watch-batch.ts';
import type { FeedFilter, FeedListener, WatchSource } from './watch-feed.ts';
import { SKIPPED, WatchFeed } from './watch-feed.ts';
import type { BatchSize, WatchOptions } from './watch-options.ts';

/*
 * The async iterator of one watch. It yields the initial state, then every change in order, with no
 * gaps or duplicates.
 *
 * A fast reader with a backlog would block the event loop, so the watch yields to the loop after every
 * 128 changes.
 *
 * Every way to end goes through `#finish`: closing the database, `return`, `throw`, disposal, abort and
 * overflow. It releases the timers, the listener and the hub subscription.
 */

/** The source and settings of a watch. */
export interface WatchParts<C> {
  readonly source: WatchSource;
  readonly filter: FeedFilter;
  readonly options: WatchOptions;
  /** Converts a notice for the reader, or returns null to skip it. Must not throw. */
  readonly map: (notice: Notice) => C | null;
}

/** A queue of items for a watch. */
export interface Feed<N> {
  /** Whether no further items will be queued. */
  readonly isEnded: boolean;
  readonly bufferedCount: number;
  /** Returns the next item, or null if none is available. */
  take(): N | typeof SKIPPED | null;
  /** Subscribes the feed to its source. */
  attach(): void;
  /** Ends the feed and discards queued items. */
  drop(): void;
}

/** Connects a watch to its feed. */
interface Reading<R> {
  readonly feed: Feed<unknown>;
  readonly gather: () => R | null;
  readonly cancel?: () => void;
}

interface Waiter<R> {
  readonly resolve: (result: IteratorResult<R, undefined>) => void;
  readonly reject: (reason: unknown) => void;
}

/**
 * Yields changes to one reader, singly or in batches. Exiting a `for await` loop or an `await using`
 * scope ends it. An unread watch keeps its buffer and initial snapshot in memory until it is ended.
 */
export class Watch<R = Change> implements AsyncIterableIterator<R, undefined>, AsyncDisposable {
  readonly #feed: Feed<unknown>;
  readonly #clock: Clock;
  readonly #signal: AbortSignal | undefined;
  readonly #gather: () => R | null;
  readonly #cancelGather: (() => void) | undefined;
  readonly #waiters: Waiter<R>[] = [];
  #budget = SLICE_ITEMS;
  #pause: Timer | null = null;
  #failure: { readonly reason: unknown } | null = null;
  #isFinished = false;

  private constructor(
    o: { readonly clock: Clock; readonly signal: AbortSignal | undefined },
    readingOf: (watch: Watch<R>, listener: FeedListener) => Reading<R>,
  ) {
    this.#clock = o.clock;
    this.#signal = o.signal;
    const { feed, gather, cancel } = readingOf(this, {
      news: () => {
        if (feed.isEnded) this.#release();
        this.#serve();
      },
      failed: (reason) => {
        this.#fail(reason);
      },
    });
    this.#feed = feed;
    this.#gather = gather;
    this.#cancelGather = cancel;
    if (this.#signal?.aborted === true) this.#onAbort();
    else addAbortListener(this.#signal, this.#onAbort);
    feed.attach();
  }

  /** Creates a watch over a custom feed. @internal */
  static over<C>(
    o: { readonly clock: Clock; readonly signal: AbortSignal | undefined },
    feedOf: (listener: FeedListener) => Feed<C>,
  ): Watch<C> {
    return new Watch<C>(o, (watch, listener) => {
      const feed = feedOf(listener);
      return { feed, gather: () => watch.#take(feed, (item) => item) };
    });
  }

  /** Creates a watch that yields single changes. */
  static single<C>({ source, filter, options, map }: WatchParts<C>): Watch<C> {
    return new Watch<C>({ clock: source.clock, signal: options.signal }, (watch, listener) => {
      const feed = new WatchFeed(source, filter, options, listener);
      return { feed, gather: () => watch.#take(feed, map) };
    });
  }

  /** Creates a watch that yields arrays of changes. */
  static batches<C>(parts: WatchParts<C>, size: BatchSize): Watch<readonly C[]> {
    const { source, filter, options, map } = parts;
    const { clock } = source;
    return new Watch<readonly C[]>({ clock, signal: options.signal }, (watch, listener) => {
      const feed = new WatchFeed(source, filter, options, listener);
      const batcher = new Batcher<C>(clock, size, () => {
        watch.#serve();
      });
      const take = (): C | null => watch.#take(feed, map);
      const status = (): ReadStatus => ({
        isEnded: feed.isEnded && watch.#pause === null,
        isPaused: watch.#pause !== null,
        readableSince: feed.readableSince,
      });
      return { feed, gather: () => batcher.gather(take, status), cancel: () => batcher.cancel() };
    });
  }

  /** Number of unread changes, excluding the initial snapshot. */
  get bufferedCount(): number {
    return this.#feed.bufferedCount;
  }

  /** Returns the next change or batch. If the watch failed, rejects once with the reason. */
  next(): Promise<IteratorResult<R, undefined>> {
    if (this.#failure !== null) {
      const { reason } = this.#failure;
      this.#failure = null;
      // Pass on the reason unchanged, even if it is not an Error.
      // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors
      return Promise.reject(reason);
    }
    if (this.#isFinished) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
      this.#serve();
    });
  }

  /** Ends the watch and discards unread changes. */
  return(): Promise<IteratorResult<R, undefined>> {
    this.#finish();
    return Promise.resolve({ done: true, value: undefined });
  }

  /** Ends the watch, discards unread changes and rejects with `reason`. */
  throw(reason?: unknown): Promise<IteratorResult<R, undefined>> {
    this.#finish();
    // Pass on the reason unchanged, even if it is not an Error.
    // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors
    return Promise.reject(reason);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  readonly #onAbort = (): void => {
    this.#fail(this.#signal?.reason);
  };

  /** Resolves pending `next` calls, within this event loop turn's budget. */
  #serve(): void {
    while (this.#waiters.length > 0 && !this.#isFinished) {
      const value = this.#gather();
      if (value !== null) {
        this.#waiters.shift()?.resolve({ done: false, value });
        continue;
      }
      if (this.#feed.isEnded && this.#pause === null) this.#finish();
      return;
    }
  }

  #take<N, C>(feed: Feed<N>, map: (notice: N) => C | null): C | null {
    for (;;) {
      if (this.#pause !== null) return null;
      if (this.#budget === 0) {
        this.#pause = this.#clock.afterPendingInput(() => {
          this.#pause = null;
          this.#budget = SLICE_ITEMS;
          this.#serve();
        });
        return null;
      }
      const notice = feed.take();
      if (notice === null) return null;
      this.#budget -= 1;
      const change = notice === SKIPPED ? null : map(notice);
      if (change !== null) return change;
    }
  }

  #fail(reason: unknown): void {
    if (this.#isFinished) return;
    const waiters = this.#waiters.splice(0);
    if (waiters.length === 0) this.#failure = { reason };
    this.#finish();
    for (const waiter of waiters) waiter.reject(reason);
  }

  /** Detaches from the signal, so that it does not keep an ended, unread watch in memory. */
  #release(): void {
    removeAbortListener(this.#signal, this.#onAbort);
  }

  #finish(): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#release();
    this.#pause?.cancel();
    this.#pause = null;
    this.#cancelGather?.();
    this.#feed.drop();
    for (const waiter of this.#waiters.splice(0)) waiter.resolve({ done: true, value: undefined });
  }
}
