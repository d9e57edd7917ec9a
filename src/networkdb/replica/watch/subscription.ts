import type { Place } from '../../../memberlist/index.ts';
import type { Feed, LogFields } from '../../../runtime/index.ts';
import {
  addAbortListener,
  guarded,
  inContext,
  removeAbortListener,
  SKIPPED,
} from '../../../runtime/index.ts';
import { checkArgument, FUNCTION } from '../../arguments.ts';
import type { Uses } from '../context.ts';
import type { Dispatched, DispatcherShare } from './dispatcher.ts';
import { Dispatcher } from './dispatcher.ts';

type Context = Uses<'clock' | 'failures' | 'warn' | 'watches'>;

/** A listener's subscription to a channel or a table. It ends when it is closed, its `signal` aborts, or the node closes. */
export interface Subscription extends Disposable, AsyncDisposable {
  /**
   * Resolves when the listener is sure to get what happens from then on. Only a channel with `route: 'watchers'` needs
   * time for that, and rejects with `ERR_CLOSED` if the node closes first. It does not wait for a table's existing entries.
   */
  readonly ready: Promise<void>;
  /** Stops calling the listener, at once. Never throws, and may be called twice. */
  close(): void;
}

/** What is subscribed to. */
export interface Subscribed<T> {
  readonly place: Place;
  readonly open: () => Feed<T>;
  /** Called once the feed is open. */
  readonly ready?: () => Promise<void>;
  /** Whether a new feed can take the place of one that has overflowed. A table's would repeat its entries. */
  readonly resumes: boolean;
  /** Whether an item says that the feed has overflowed and started over, so that the warning is due. */
  readonly showsOverflow?: ((item: T) => boolean) | undefined;
  /** The warning for a feed that has overflowed. */
  readonly overflow: () => { readonly text: string; readonly fields: LogFields };
}

/** Passes each item of a feed to a listener. Nothing waits for the listener, so it holds up no sender and no other listener. */
export function subscribe<T>(
  state: Context,
  source: Subscribed<T>,
  listener: (item: T) => unknown,
  signal: AbortSignal | undefined,
): Subscription {
  checkArgument('subscribe', 'listener', listener, FUNCTION);
  const { close } = new Subscriber(state, source, listener, signal);
  return {
    ready: source.ready?.() ?? Promise.resolve(),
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
  itemCount = 0;
  period: object | null = null;
  readonly deliver: () => void;
  readonly #state: Context;
  readonly #source: Subscribed<T>;
  readonly #signal: AbortSignal | undefined;
  readonly #share: DispatcherShare;
  /** Takes an item from outside `deliver`. */
  readonly #wake: () => void;
  /** For the items without a position, so that a large snapshot holds up no other subscriber. */
  #ownDispatcher: Dispatcher | null = null;
  #feed: Feed<T>;
  /** Null while it waits for the feed. */
  #item: T | typeof SKIPPED | null = null;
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
    this.#share = state.watches.dispatchers.acquire(source.place);
    this.serial = this.#share.serial;
    this.deliver = guarded(
      () => this.#deliver(listener),
      (error) => state.failures.callbackThrew('subscribe', error, source.place),
    );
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
    this.#share.release();
    this.#feed.clear();
    this.#feed.end();
  };

  #open(): Feed<T> {
    const feed = this.#source.open();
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
    try {
      if (item === SKIPPED) return undefined;
      if (this.#source.showsOverflow?.(item) === true) this.#warnOfOverflow();
      return this.#isClosed ? undefined : listener(item);
    } finally {
      this.#take();
    }
  }

  #take(): void {
    // Set first, because the codec may queue another item, which must not overtake this one.
    this.#item = SKIPPED;
    while (!this.#isClosed) {
      const feed = this.#feed;
      const item = feed.take();
      if (item === null) {
        if (this.#hasOverflowed) this.#recover();
        else if (feed.isEnded) this.close();
        else break;
        continue;
      }
      const dispatcher =
        feed.position === null
          ? (this.#ownDispatcher ??= new Dispatcher(this.#state.clock))
          : this.#share.dispatcher;
      if (item === SKIPPED && dispatcher.admit(this)) continue;
      this.#item = item;
      this.position = feed.position ?? 0;
      return dispatcher.add(this);
    }
    this.#item = null;
  }

  #recover(): void {
    this.#hasOverflowed = false;
    this.#warnOfOverflow();
    try {
      if (this.#source.resumes && !this.#isClosed) this.#feed = this.#open();
    } catch {
      // The node has left meanwhile, so no more messages would come.
    }
  }

  #warnOfOverflow(): void {
    const { text, fields } = this.#source.overflow();
    this.#state.warn.featureLimit(text, fields);
  }
}
