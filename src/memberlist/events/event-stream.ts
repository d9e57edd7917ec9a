import { checkWait, Feed, FeedIterator, Fifo, StateError } from '../../runtime/index.ts';
import type { Opaque, ToleratedFields } from '../../runtime/index.ts';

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

/** The names in {@link EventStreamOptions}. */
export const EVENT_STREAM_FIELDS: ToleratedFields = { what: 'events', known: ['signal', 'buffer'] };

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
export class EventStream<Events extends { [Name in keyof Events]: unknown[] }> extends FeedIterator<
  EventItem<Events>
> {
  /**
   * @param onLost - runs for each event that was dropped
   * @throws StateError with `ERR_ARGUMENT_INVALID`
   */
  constructor(source: Opaque<EventSource>, options: EventStreamOptions, onLost: () => void) {
    const given: unknown = options;
    checkWait(typeof given === 'object' && given !== null ? { signal: options.signal } : given);
    const { signal, buffer = DEFAULT_EVENT_BUFFER } = options;
    if (!Number.isSafeInteger(buffer) || buffer < 1) {
      const text = 'buffer must be an integer of 1 or more';
      throw new StateError('ERR_ARGUMENT_INVALID', text, { buffer });
    }
    const feed = new EventFeed<EventItem<Events>>(buffer, onLost);
    source.tap(feed);
    feed.onEnd = () => source.untap(feed);
    super(feed, signal);
  }
}

/** Drops the oldest events when it is full. */
class EventFeed<Item> extends Feed<Item> implements EventTap {
  readonly #items = new Fifo<Item>();
  readonly #limit: number;
  readonly #onLost: () => void;
  #lost = 0;

  constructor(limit: number, onLost: () => void) {
    super();
    this.#limit = limit;
    this.#onLost = onLost;
  }

  get bufferedCount(): number {
    return this.#items.length;
  }

  push(kind: PropertyKey, detail: unknown): void {
    this.#items.push(Object.freeze({ kind, detail }) as Item);
    if (this.#items.length <= this.#limit) return this.onReadable();
    this.#items.take();
    this.#lost += 1;
    this.#onLost();
  }

  take(): Item | null {
    const detail = this.#lost;
    if (detail === 0) return this.#items.take() ?? null;
    this.#lost = 0;
    return Object.freeze({ kind: 'lost', detail }) as Item;
  }

  clear(): void {
    this.#items.clear();
  }
}

const DEFAULT_EVENT_BUFFER = 1024;
