import { guarded, SKIPPED } from '../../../runtime/index.ts';
import type { Subscription } from '../../replica/watch/subscription.ts';
import { TRACING } from '../../tracing/events.ts';
import type { Arrival, ChannelMessage, MessageDecoder } from './channel-feed.ts';
import type { ChannelTracer, TracedCall } from './channel-tracer.ts';

/*
 * An audience is a group of listeners, such as the clients of a driver, that share one subscription to a channel. So a
 * message is queued and traced once, however many clients want it.
 *
 * The subscription calls the audience once per listener with the same message, until all listeners have had it. So each
 * listener's call counts against the channel's budget for one turn of the event loop, and no later message overtakes
 * it.
 */

type Item = Required<ChannelMessage<unknown>>;

/** A message that has not been decoded. */
export interface RawMessage {
  readonly bytes: Uint8Array;
  readonly arrival: Arrival;
  readonly index: number;
}

/** What an audience uses of its channel. */
export interface AudienceParts {
  readonly subscribe: (pass: (message: RawMessage) => void, hasMore: () => boolean) => Subscription;
  /**
   * Prepares for a new listener. Returns the position, in this node's order of arrival, of the first message that the
   * listener gets.
   *
   * @throws the errors of `Channel.subscribe`
   */
  readonly admit: () => { readonly position: number; readonly ready: Promise<void> };
  readonly decode: MessageDecoder<Item>;
  /** Whether a message is decoded only once, so that all listeners get the same object. */
  readonly decodesOnce: boolean;
  readonly tracer: ChannelTracer | null;
  readonly report: (error: unknown) => void;
}

interface Listener {
  /** The position, in this node's order of arrival, of the first message that the listener may get. */
  readonly position: number;
  readonly call: (round: Round) => void;
  isClosed: boolean;
}

/** One message on its way through the listeners. */
interface Round {
  readonly message: RawMessage;
  readonly rest: Iterator<Listener, undefined>;
  next: Listener | undefined;
  item: Item | typeof SKIPPED | null;
  traced: TracedCall | null;
}

/**
 * Delivers to each listener the same messages as if it had subscribed separately. A listener runs in the async context
 * in which it was added.
 */
export class Audience {
  readonly #parts: AudienceParts;
  readonly #listeners = new Set<Listener>();
  readonly #subscription: Subscription;
  #round: Round | null = null;

  constructor(parts: AudienceParts) {
    this.#parts = parts;
    this.#subscription = parts.subscribe(this.#callNext, () => this.#round !== null);
  }

  /**
   * Whether no listener is left. The last listener to close also closes the subscription, so an empty audience cannot
   * be reused.
   */
  get isEmpty(): boolean {
    return this.#listeners.size === 0;
  }

  add(onMessage: (message: unknown) => unknown): Pick<Subscription, 'close' | 'ready'> {
    const { position, ready } = this.#parts.admit();
    const call = guarded((round: Round) => this.#deliver(round, onMessage), this.#parts.report);
    const listener = { position, call, isClosed: false };
    this.#listeners.add(listener);
    const close = (): void => {
      listener.isClosed = true;
      this.#listeners.delete(listener);
      if (this.isEmpty) this.#subscription.close();
    };
    return { ready, close };
  }

  readonly #callNext = (message: RawMessage): void => {
    const round = this.#round ?? this.#begin(message);
    const listener = round.next;
    const position = message.arrival.position + message.index;
    // Listeners are sorted by position. If this one was added after the message arrived, so were all that follow it.
    const isDue = listener !== undefined && listener.position <= position;
    if (isDue && !listener.isClosed) listener.call(round);
    round.next = isDue ? round.rest.next().value : undefined;
    this.#round = round.next === undefined ? null : round;
  };

  #begin(message: RawMessage): Round {
    const rest = this.#listeners.values();
    return { message, rest, next: rest.next().value, item: null, traced: null };
  }

  #deliver(round: Round, onMessage: (message: unknown) => unknown): unknown {
    const { decode, decodesOnce, report, tracer } = this.#parts;
    const { bytes, arrival, index } = round.message;
    const item = round.item ?? decode(bytes, arrival, index);
    if (decodesOnce) round.item = item;
    if (item === SKIPPED) return undefined;
    if (tracer === null || !TRACING.deliver.hasSubscribers) return onMessage(item.message);
    round.traced ??= tracer.delivery(item, arrival.headers?.of(index), report);
    round.traced(() => onMessage(item.message));
    return undefined;
  }
}
