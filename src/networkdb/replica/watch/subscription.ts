import type { Resource } from '../../../memberlist/index.ts';
import type { Feed, LogFields, Tally } from '../../../runtime/index.ts';
import {
  addAbortListener,
  guarded,
  inContext,
  removeAbortListener,
  SKIPPED,
} from '../../../runtime/index.ts';
import { checkArgument, FUNCTION } from '../../arguments.ts';
import type { Uses } from '../context.ts';
import type { Dispatched } from './dispatcher.ts';
import { Dispatcher } from './dispatcher.ts';
import type { ReaderGroup } from './reader-groups.ts';

type Context = Uses<'failures' | 'warn' | 'watches'>;

/**
 * A listener's subscription to a channel or a table. It ends when it is closed, its `signal` aborts, or the node
 * closes.
 */
export interface Subscription extends Disposable, AsyncDisposable {
  /**
   * For a table, resolves when the listener has been called with the existing entries, or the subscription has ended. It
   * does not wait for the listener's promises.
   *
   * For a channel, resolves when the listener is sure to get what is published from then on. That takes time only with
   * `route: 'watchers'`, and rejects with `ERR_CLOSED` if the node closes first.
   */
  readonly ready: Promise<void>;
  /** Stops calling the listener, at once. Never throws, and may be called twice. */
  close(): void;
}

/**
 * The channel or table that a listener subscribes to. `open` returns a feed, which is the queue of the listener's
 * unread items.
 */
export interface Subscribed<T> {
  readonly resource: Resource;
  readonly open: () => Feed<T>;
  /**
   * Provides the promise `Subscription.ready`. It is called once the feed is open. If it is missing, that promise waits
   * for the feed's initial entries.
   */
  readonly ready?: () => Promise<void>;
  /**
   * Only for a listener that passes each item on to many recipients, one per call. Returns whether the listener wants
   * to be called with the same item again. Such a listener must not throw, and must set the async context itself.
   */
  readonly hasMore?: () => boolean;
  /**
   * Whether to open a new feed when the feed has overflowed. False for a table, because a new feed would repeat all its
   * entries.
   */
  readonly resumes: boolean;
  /** Whether an item says that the feed has overflowed and started over, so that the warning is due. */
  readonly showsOverflow?: ((item: T) => boolean) | undefined;
  /** The warning for a feed that has overflowed. */
  readonly overflow: () => { readonly text: string; readonly fields: LogFields };
}

/**
 * Passes each item of a feed to a listener. Nothing waits for the listener, so it holds up no sender and no other
 * listener.
 */
export function subscribe<T>(
  state: Context,
  source: Subscribed<T>,
  listener: (item: T) => unknown,
  signal: AbortSignal | undefined,
): Subscription {
  checkArgument('subscribe', 'listener', listener, FUNCTION);
  const { close, initialized } = new Subscriber(state, source, listener, signal);
  return {
    ready: source.ready?.() ?? initialized,
    close,
    [Symbol.dispose]: close,
    [Symbol.asyncDispose]: () => {
      close();
      return Promise.resolve();
    },
  };
}

/** Takes one item at a time from a feed, and holds it until the dispatcher says that its turn has come. */
class Subscriber<T> implements Dispatched {
  position = 0;
  readonly serial: number;
  index = 0;
  readonly tally: Tally = { turn: 0, count: 0 };
  /** Resolves when the listener has had the initial entries, or will get no more. */
  readonly initialized: Promise<void>;
  readonly deliver: () => void;
  readonly #state: Context;
  readonly #source: Subscribed<T>;
  readonly #signal: AbortSignal | undefined;
  readonly #group: ReaderGroup;
  /** Takes the next item when an idle feed becomes readable. */
  readonly #wake: () => void;
  /**
   * Delivers the items of a snapshot, which have no position in the order of arrival. They do not go through the shared
   * dispatcher, so that a large snapshot holds up no other subscriber.
   */
  #ownDispatcher: Dispatcher | null = null;
  #feed: Feed<T>;
  /** The item that is to be delivered next. Null while the subscriber waits for the feed to have one. */
  #item: T | typeof SKIPPED | null = null;
  #onInitialized: (() => void) | null = null;
  #hasOverflowed = false;
  #isClosed = false;

  constructor(
    state: Context,
    source: Subscribed<T>,
    listener: (item: T) => unknown,
    signal: AbortSignal | undefined,
  ) {
    this.#state = state;
    this.#source = source;
    this.#signal = signal;
    this.#feed = this.#open();
    this.#group = state.watches.readers.of(source.resource);
    this.#group.budget.join();
    this.serial = this.#group.dispatcher.nextSerial();
    this.initialized = new Promise((resolve) => (this.#onInitialized = resolve));
    const deliver = (): unknown => this.#deliver(listener);
    const report = (error: unknown): void =>
      state.failures.callbackThrew('subscribe', error, source.resource);
    this.deliver = source.hasMore === undefined ? guarded(deliver, report) : deliver;
    const take = (): void => this.#take();
    // The codec must not see the async context of whoever wrote the item.
    this.#wake = this.#feed.runsHostCode ? inContext(take) : take;
    if (signal?.aborted === true) this.close();
    else addAbortListener(signal, this.close);
    this.#take();
  }

  readonly close = (): void => {
    if (this.#isClosed) return;
    this.#isClosed = true;
    removeAbortListener(this.#signal, this.close);
    this.#noteInitialized();
    this.#group.budget.leave();
    this.#feed.clear();
    this.#feed.end();
  };

  #open(): Feed<T> {
    const feed = this.#source.open();
    feed.isHeldBack = () => this.#group.budget.isContended;
    feed.onReadable = () => {
      if (this.#item === null) this.#wake();
    };
    feed.onFailure = () => {
      this.#hasOverflowed = true;
      feed.clear();
      feed.end();
    };
    return feed;
  }

  #deliver(listener: (item: T) => unknown): unknown {
    const item = this.#item as T | typeof SKIPPED;
    this.#spend();
    try {
      if (item === SKIPPED) return undefined;
      if (this.#source.showsOverflow?.(item) === true) this.#warnOfOverflow();
      return this.#isClosed ? undefined : listener(item);
    } finally {
      if (this.#source.hasMore?.() === true && !this.#isClosed) this.#repeat();
      else this.#take();
    }
  }

  #repeat(): void {
    // Undo this call's charge to the reader's own limit, which counts each item once. The limit that all readers share
    // still counts every call.
    this.tally.count -= 1;
    this.#group.dispatcher.add(this);
  }

  #spend(): void {
    this.#group.budget.spend(this.tally, this.#feed);
  }

  #noteInitialized(): void {
    this.#onInitialized?.();
    this.#onInitialized = null;
  }

  #take(): void {
    // Set `#item` before reading the feed. Reading runs the codec, which may cause another item to be queued. While
    // `#item` is null, that would start a nested `#take()`, and the new item would overtake this one.
    this.#item = SKIPPED;
    while (!this.#isClosed) {
      const feed = this.#feed;
      const item = feed.take();
      if (!feed.isInitial) this.#noteInitialized();
      if (item === null) {
        if (this.#hasOverflowed) this.#recover();
        else if (feed.isEnded) this.close();
        else break;
        continue;
      }
      const { budget, dispatcher } = this.#group;
      if (item === SKIPPED && budget.allows(this.tally)) {
        this.#spend();
        continue;
      }
      this.#item = item;
      this.position = feed.position ?? 0;
      if (feed.position !== null) return dispatcher.add(this);
      return (this.#ownDispatcher ??= new Dispatcher(budget)).add(this);
    }
    this.#item = null;
  }

  #recover(): void {
    this.#hasOverflowed = false;
    this.#warnOfOverflow();
    try {
      if (this.#source.resumes && !this.#isClosed) this.#feed = this.#open();
    } catch {
      // Opening fails if the node has left meanwhile. No more messages would come, so the subscription just ends.
    }
  }

  #warnOfOverflow(): void {
    const { text, fields } = this.#source.overflow();
    this.#state.warn.featureLimit(text, fields);
  }
}
