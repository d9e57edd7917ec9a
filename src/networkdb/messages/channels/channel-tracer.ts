import type { LaneId, MessageHeaders } from '../../../codec/index.ts';
import { NO_TOPICS } from '../../../codec/index.ts';
import { caught, inContext, SKIPPED } from '../../../runtime/index.ts';
import type { TracedNode, TraceEvents } from '../../tracing/events.ts';
import { TRACING } from '../../tracing/events.ts';
import type { ReceivedHeaders } from '../../tracing/headers.ts';
import { NO_HEADERS } from '../../tracing/headers.ts';
import type { ChannelMessage, MessageDecoder } from './channel-feed.ts';
import { TOPICS } from './channel-watch.ts';

type Item<T> = Required<ChannelMessage<T>>;

/** The two steps in which a subscription reads a message. */
interface Reading<T> {
  readonly decode: MessageDecoder<Item<T>>;
  readonly listener: (item: Item<T>) => unknown;
}

/** Runs a listener in the trace of a message. Never throws. */
export type TracedCall = (listener: () => unknown) => void;

/** Publishes the tracing events of one channel. */
export class ChannelTracer {
  readonly #subject: Pick<TraceEvents['publish'], 'node' | 'network' | 'channel'>;

  constructor(node: TracedNode, { network, name }: LaneId) {
    this.#subject = { node, network, channel: name };
  }

  /**
   * Runs `send` inside a `publish` trace. @param given - the caller's topics. They may be invalid, because `send`
   * checks them only later
   */
  publish(
    member: string | null,
    given: unknown,
    send: (headers: MessageHeaders) => Promise<void>,
  ): Promise<void> {
    const { node, network, channel } = this.#subject;
    const [areTopics] = TOPICS;
    const topics = areTopics(given) ? [...(given as string[])] : NO_TOPICS;
    const event = { node, network, channel, member, topics, headers: {} };
    return TRACING.publish.trace(event, () => send(event.headers));
  }

  /**
   * Traces a watch's message when it is decoded, which is when the watch yields it. The trace cannot enclose the body
   * of the user's loop, because the library does not call that.
   */
  watch<T>(decode: MessageDecoder<Item<T>>): MessageDecoder<Item<T>> {
    return (bytes, arrival, index) => {
      const item = decode(bytes, arrival, index);
      if (TRACING.deliver.hasSubscribers && item !== SKIPPED)
        trace(this.#event('watch', item, arrival.headers?.of(index), () => undefined));
      return item;
    };
  }

  /**
   * Adds tracing to a subscription. A subscription holds one message at a time, so its listener always gets the message
   * that was decoded last. The decoder can therefore remember that message's headers for the listener.
   *
   * @param report - gets the failure of a traced listener, in the async context that the tracer gave it
   */
  subscription<T>({ decode, listener }: Reading<T>, report: (error: unknown) => void): Reading<T> {
    let headers: ReceivedHeaders | null = null;
    let lastIndex = 0;
    const deliver = (item: Item<T>): void =>
      this.delivery(item, headers?.of(lastIndex), report)(() => listener(item));
    return {
      decode: (bytes, arrival, index) => {
        headers = arrival.headers;
        lastIndex = index;
        return decode(bytes, arrival, index);
      },
      listener: (item) => (TRACING.deliver.hasSubscribers ? deliver(item) : listener(item)),
    };
  }

  /**
   * Returns a function that runs the listeners of one message. The first listener gets a trace event, and further
   * listeners run in the async context that the tracer has made for that event. If a further listener fails, the
   * failure gets a trace event of its own, because the first event may have ended already, or may never end.
   */
  delivery<T>(
    item: Item<T>,
    headers: MessageHeaders | undefined,
    report: (error: unknown) => void,
  ): TracedCall {
    let run: (() => unknown) | null = null;
    const event = this.#event('subscribe', item, headers, () => run?.());
    const traceFailure = (error: unknown): unknown =>
      trace(
        this.#event('subscribe', item, headers, () => {
          throw error;
        }),
      );
    return (listener) => {
      const isFirst = run === null;
      let fail = report;
      run = () => {
        fail = inContext(report);
        return listener();
      };
      caught(
        () => (isFirst ? trace(event) : event.run()),
        (error) => (isFirst ? fail(error) : caught(traceFailure, fail)(error)),
      )();
    };
  }

  #event<T>(
    reader: TraceEvents['deliver']['reader'],
    item: Item<T>,
    received: MessageHeaders | undefined,
    run: () => unknown,
  ): TraceEvents['deliver'] {
    const { node, network, channel } = this.#subject;
    const { from, topics } = item;
    const headers = received ?? NO_HEADERS;
    return { node, network, channel, from, topics, reader, item, headers, run };
  }
}

function trace(event: TraceEvents['deliver']): unknown {
  return TRACING.deliver.trace(event, () => event.run());
}
