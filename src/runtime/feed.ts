import { inContext } from './host/callbacks.ts';
import type { Clock } from './time/clock.ts';
import type { Tally } from './time/read-budget.ts';
import { ReadBudget } from './time/read-budget.ts';
import { addAbortListener, removeAbortListener } from './time/waiters.ts';

/*
 * The async iterator behind event streams and the watches of tables, channels and presence:
 *
 *   source ─▶ feed ─▶ iterator ─▶ for await
 *
 * Each kind of feed bounds its unread items in its own way. The iterator handles promises and signals.
 * A fast reader with a backlog would block the event loop, so it reads within a budget.
 */

/** Returned by a feed that did some work and has no item yet, so that the iterator can count the work. */
export const SKIPPED: unique symbol = Symbol('skipped');

/** An item, {@link SKIPPED}, or null if no item is available. */
type Taken<T> = T | typeof SKIPPED | null;

/** One reader's unread items. */
export abstract class Feed<T> {
  /** Whether no further items will be queued. */
  isEnded = false;
  /** Whether taking an item may run code of the application, such as its codec. */
  runsHostCode = true;
  /**
   * Where the item that was taken last stands in the order of arrival, among those of all feeds of its source. Null if
   * it has no place in that order, like a table's initial entries.
   */
  position: number | null = null;
  /** Whether initial entries are still to come, or were in the item that was taken last. */
  isInitial = false;
  /** Set by a source whose iterators share a budget. */
  budget: ReadBudget | null = null;
  /** Set by the reader. Whether it wants items, and waits behind other readers. It must not count as slow then. */
  isHeldBack: () => boolean = () => false;
  /** Set by the reader. Called when the feed may have items, or has ended. */
  onReadable: () => void = () => undefined;
  /** Set by the reader. Called when unread items were lost. */
  onFailure: (reason: unknown) => void = () => undefined;
  /** Set by the source. Unsubscribes the feed. */
  onEnd: () => void = () => undefined;

  abstract get bufferedCount(): number;

  /** Whether the feed risks losing items if its reader goes on waiting for others. */
  isFarBehind(): boolean {
    return false;
  }

  /** Returns the next item. Must not throw. */
  abstract take(): Taken<T>;

  /** Discards the queued items. */
  abstract clear(): void;

  /** Ends the feed. Queued items can still be read. */
  end(): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.onEnd();
    this.onReadable();
  }
}

interface Waiter<T> {
  resolve(result: IteratorResult<T, undefined>): void;
  reject(reason: unknown): void;
}

/** Yields a feed's items to one reader. Exiting a `for await` loop or an `await using` scope ends it. */
export class FeedIterator<T> implements AsyncIterableIterator<T, undefined>, AsyncDisposable {
  readonly #feed: Feed<T>;
  readonly #signal: AbortSignal | undefined;
  readonly #budget: ReadBudget | undefined;
  readonly #tally: Tally = { turn: 0, count: 0 };
  readonly #waiters: Waiter<T>[] = [];
  /** Serves the waiting calls from outside `next`. */
  readonly #wake: () => void;
  #isPaused = false;
  #failure: { readonly reason: unknown } | null = null;
  #isFinished = false;
  #isServing = false;

  /** @param clock - without it, reading never pauses */
  constructor(feed: Feed<T>, signal: AbortSignal | undefined, clock?: Clock) {
    this.#feed = feed;
    this.#signal = signal;
    this.#budget = feed.budget ?? (clock && new ReadBudget(clock));
    this.#budget?.join();
    const serve = (): void => this.#serve();
    // The reader's codec must not see the async context of whoever wrote the item.
    this.#wake = feed.runsHostCode ? inContext(serve) : serve;
    feed.isHeldBack = () => this.#isPaused && this.#budget?.isContended === true;
    feed.onFailure = (reason) => this.#fail(reason);
    feed.onReadable = () => {
      // The signal must not keep an ended, unread feed in memory.
      if (feed.isEnded) removeAbortListener(signal, this.#onAbort);
      if (this.#waiters.length > 0 && !this.#isPaused) this.#wake();
    };
    if (signal?.aborted === true) this.#onAbort();
    else addAbortListener(signal, this.#onAbort);
  }

  /** Number of unread items, excluding a watch's initial snapshot. */
  get bufferedCount(): number {
    return this.#feed.bufferedCount;
  }

  /** Returns the next item. After an abort or an overflow, rejects once with the reason. */
  next(): Promise<IteratorResult<T, undefined>> {
    const failure = this.#failure;
    this.#failure = null;
    if (failure !== null) return this.throw(failure.reason);
    if (this.#isFinished) return this.return();
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
      this.#serve();
    });
  }

  /** Ends the iteration and discards unread items. */
  return(): Promise<IteratorResult<T, undefined>> {
    this.#finish();
    return Promise.resolve({ done: true, value: undefined });
  }

  /** Ends the iteration, discards unread items and rejects with `reason`. */
  throw(reason?: unknown): Promise<IteratorResult<T, undefined>> {
    this.#finish();
    // Pass on the reason unchanged, even if it is not an Error.
    // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors
    return Promise.reject(reason);
  }

  /** Ends the iteration, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  /** Returns itself, for `for await`. */
  [Symbol.asyncIterator](): this {
    return this;
  }

  readonly #onAbort = (): void => this.#fail(this.#signal?.reason);

  #serve(): void {
    // Taking an item can run user code that queues another, which must not overtake it.
    if (this.#isServing) return;
    this.#isServing = true;
    try {
      this.#resolveWaiters();
    } finally {
      this.#isServing = false;
    }
  }

  /** Resolves pending `next` calls, within this event loop turn's budget. */
  #resolveWaiters(): void {
    while (this.#waiters.length > 0 && !this.#isFinished && !this.#isPaused) {
      if (this.#budget?.allows(this.#tally) === false) {
        this.#isPaused = true;
        return this.#budget.wait(this.#tally, this.#resume);
      }
      const value = this.#feed.take();
      if (value === null) {
        if (this.#feed.isEnded) this.#finish();
        return;
      }
      this.#budget?.spend(this.#tally, this.#feed);
      if (value !== SKIPPED) this.#waiters.shift()?.resolve({ done: false, value });
    }
  }

  readonly #resume = (): void => {
    this.#isPaused = false;
    this.#wake();
  };

  #fail(reason: unknown): void {
    if (this.#isFinished) return;
    if (this.#waiters.length === 0) this.#failure = { reason };
    for (const waiter of this.#waiters.splice(0)) waiter.reject(reason);
    this.#finish();
  }

  /** Every way to end comes here. It releases the timers, the signal and the subscription. */
  #finish(): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#budget?.leave();
    this.#feed.clear();
    this.#feed.end();
    for (const waiter of this.#waiters.splice(0)) waiter.resolve({ done: true, value: undefined });
  }
}
