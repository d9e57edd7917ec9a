import {
  addAbortListener,
  checkWait,
  removeAbortListener,
  StateError,
} from '../../runtime/index.ts';

/** An item in an event stream: the event's name and its payload. */
export type EventItem<Events extends { [Name in keyof Events]: unknown[] }> =
  | {
      [Name in keyof Events]: { readonly kind: Name; readonly detail: Events[Name][0] };
    }[keyof Events]
  /** The reader fell behind, and this many of the oldest events were dropped before the next item. */
  | { readonly kind: 'lost'; readonly detail: number };

/** Options for reading events as a stream. */
export interface EventStreamOptions {
  /** Ends the stream; a waiting `next` rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Maximum number of buffered events. On overflow, the oldest are dropped and reported as `lost`.
   *
   * @defaultValue 1024
   */
  readonly buffer?: number | undefined;
}

/** Receives every event from a source, and is notified when the source ends. */
export interface EventTap {
  push(kind: PropertyKey, detail: unknown): void;
  end(): void;
}

/** A source that an event stream can subscribe to. */
export interface EventSource {
  tap(tap: EventTap): void;
  untap(tap: EventTap): void;
}

/**
 * Events in order, for one reader; leaving a `for await` loop ends it.
 *
 * It buffers up to `buffer` events, starting when it is created. Only the reader, the signal or the
 * source can end it. If the source ends, buffered events can still be read.
 */
export class EventStream<
  Events extends { [Name in keyof Events]: unknown[] },
> implements AsyncIterableIterator<EventItem<Events>, undefined> {
  readonly #source: EventSource;
  readonly #buffer: number;
  readonly #onLost: () => void;
  readonly #tap: EventTap;
  readonly #signal: AbortSignal | undefined;
  readonly #waiters: {
    readonly resolve: (result: IteratorResult<EventItem<Events>, undefined>) => void;
    readonly reject: (reason: unknown) => void;
  }[] = [];
  #items: EventItem<Events>[] = [];
  /** Index in `#items` of the next unread event. */
  #head = 0;
  #lost = 0;
  #isEnded = false;
  #failure: { readonly reason: unknown } | null = null;

  /**
   * @param onLost - runs for each event that was dropped
   * @throws StateError with `ERR_ARGUMENT_INVALID`
   */
  constructor(source: EventSource, options: EventStreamOptions, onLost: () => void) {
    const { signal, buffer = DEFAULT_EVENT_BUFFER } = checked(options);
    this.#source = source;
    this.#buffer = buffer;
    this.#onLost = onLost;
    this.#signal = signal;
    this.#tap = {
      push: (kind, detail) => {
        this.#push(Object.freeze({ kind, detail }) as EventItem<Events>);
      },
      end: () => {
        this.#end();
      },
    };
    source.tap(this.#tap);
    if (signal?.aborted === true) this.#onAbort();
    else addAbortListener(signal, this.#onAbort);
  }

  next(): Promise<IteratorResult<EventItem<Events>, undefined>> {
    const item = this.#take();
    if (item !== null) return Promise.resolve({ done: false, value: item });
    if (this.#failure !== null) {
      const { reason } = this.#failure;
      this.#failure = null;
      // Pass on the abort reason unchanged, even if it is not an Error.
      // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors
      return Promise.reject(reason);
    }
    if (this.#isEnded) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve, reject) => this.#waiters.push({ resolve, reject }));
  }

  return(): Promise<IteratorResult<EventItem<Events>, undefined>> {
    this.#forget();
    this.#end();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  readonly #onAbort = (): void => {
    if (this.#isEnded) return;
    this.#forget();
    const waiters = this.#waiters.splice(0);
    const reason: unknown = this.#signal?.reason;
    if (waiters.length === 0) this.#failure = { reason };
    for (const waiter of waiters) waiter.reject(reason);
    this.#end();
  };

  #push(item: EventItem<Events>): void {
    const waiter = this.#waiters.shift();
    if (waiter !== undefined) return waiter.resolve({ done: false, value: item });
    this.#items.push(item);
    if (this.#items.length - this.#head <= this.#buffer) return;
    this.#skip();
    this.#lost += 1;
    this.#onLost();
  }

  #take(): EventItem<Events> | null {
    if (this.#lost > 0) {
      const detail = this.#lost;
      this.#lost = 0;
      return Object.freeze({ kind: 'lost', detail });
    }
    const item = this.#items[this.#head];
    if (item === undefined) return null;
    this.#skip();
    return item;
  }

  /** Advances past the next item, and periodically frees consumed items. */
  #skip(): void {
    this.#head += 1;
    if (this.#head < this.#items.length && this.#head < COMPACT_AT) return;
    this.#items = this.#items.slice(this.#head);
    this.#head = 0;
  }

  #forget(): void {
    this.#items = [];
    this.#head = 0;
    this.#lost = 0;
  }

  #end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#source.untap(this.#tap);
    removeAbortListener(this.#signal, this.#onAbort);
    for (const waiter of this.#waiters.splice(0)) waiter.resolve({ done: true, value: undefined });
  }
}

function checked(options: EventStreamOptions): EventStreamOptions {
  const given: unknown = options;
  const isObject = typeof given === 'object' && given !== null;
  checkWait(isObject ? { signal: options.signal } : given);
  const { buffer } = options;
  if (buffer === undefined || (Number.isSafeInteger(buffer) && buffer > 0)) return options;
  const text = 'buffer must be an integer of 1 or more';
  throw new StateError('ERR_ARGUMENT_INVALID', text, { buffer });
}

const DEFAULT_EVENT_BUFFER = 1024;
const COMPACT_AT = 1024;
