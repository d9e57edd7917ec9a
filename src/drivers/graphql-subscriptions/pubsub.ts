import { PubSubEngine } from 'graphql-subscriptions';

import type { Channel, Network, TableCodec } from '../../networkdb/index.ts';
import { lossyJson } from '../../networkdb/index.ts';
import { checkFields, checkNetwork, StateError } from '../../runtime/index.ts';
import { PayloadIterator } from './payload-iterator.ts';

/*
 * For tracers, one delivery serves all listeners of a trigger. A store that is bound with `bindStore()` reaches only
 * the first of them, so a tracer should replace the event's `run` instead.
 */

/** A member of an enum may be a number. */
type Trigger = string | number;
type Triggers = Trigger | readonly Trigger[];
type Payloads<T> = ReturnType<typeof PubSubEngine.prototype.asyncIterableIterator<T>>;
type Audience = ReturnType<Channel<unknown>['audience']>;

/** Options of {@link NetworkPubSub}. */
export interface NetworkPubSubOptions {
  /**
   * Whether a message is decoded once, so that all subscribers of its trigger on this replica get the same object, as with
   * `RedisPubSub`. Resolvers must then not change a payload. Otherwise each subscriber decodes its own copy.
   *
   * @defaultValue false
   */
  readonly sharePayloads?: boolean | undefined;
}

/** A `PubSubEngine` for graphql-subscriptions, in place of `RedisPubSub`. */
export class NetworkPubSub extends PubSubEngine {
  readonly #channel: Channel<unknown>;
  readonly #sharesPayloads: boolean;
  /** Subscribers of the same triggers share one subscription to the channel. */
  readonly #audiences = new Map<string, Audience>();
  /** By ID: the function that ends the subscription. */
  readonly #subscriptions = new Map<number, () => void>();
  #lastId = 0;

  /**
   * @param name - of the channel. Engines with the same name on one network hear each other
   * @param codec - of the payloads. Without one, they are written with `JSON.stringify`
   */
  constructor(
    network: Network,
    name = 'graphql',
    codec: TableCodec<unknown> = lossyJson(),
    options: NetworkPubSubOptions = {},
  ) {
    super();
    checkNetwork('NetworkPubSub', network);
    checkFields('NetworkPubSub', options, ['sharePayloads']);
    const { sharePayloads = false } = options;
    if (typeof sharePayloads !== 'boolean') {
      const text = 'NetworkPubSub: sharePayloads must be true or false';
      throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'sharePayloads' });
    }
    this.#sharesPayloads = sharePayloads;
    this.#channel = network.channel(name, codec, { onSlow: 'drop' });
  }

  /**
   * Queues a payload for the trigger's subscribers on all replicas. It waits for none of them. A payload of `undefined`
   * arrives as `null`.
   */
  publish(trigger: Trigger, payload: unknown): Promise<void> {
    return this.#channel.publish(payload ?? null, { topics: [String(trigger)] });
  }

  /**
   * Calls a function with each payload of the triggers.
   *
   * @param _options - has no effect; `PubSubEngine` takes it
   * @returns the ID for `unsubscribe()`
   */
  async subscribe(
    triggers: Triggers,
    // As in the base class, the listener chooses the type of its payload.
    // eslint-disable-next-line @typescript-eslint/no-explicit-any
    onMessage: (payload: any, ...unused: any[]) => unknown,
    // eslint-disable-next-line @typescript-eslint/no-unused-vars
    _options?: object,
  ): Promise<number> {
    const topics = topicsOf(triggers);
    const key = JSON.stringify(topics);
    const audience =
      this.#audiences.get(key) ?? this.#channel.audience(topics, this.#sharesPayloads);
    const subscription = audience.add(onMessage);
    const id = ++this.#lastId;
    this.#audiences.set(key, audience);
    this.#subscriptions.set(id, () => {
      subscription.close();
      if (audience.isEmpty) this.#audiences.delete(key);
    });
    return Promise.resolve(id);
  }

  /** Ends a subscription. */
  unsubscribe(id: number): void {
    this.#subscriptions.get(id)?.();
    this.#subscriptions.delete(id);
  }

  /** Yields the payloads of the triggers, for a resolver's `subscribe`. */
  override asyncIterableIterator<T>(triggers: Triggers): Payloads<T> {
    // The base class names its own iterator, whose private fields no other class can match.
    return new PayloadIterator<T>(this, topicsOf(triggers)) as unknown as Payloads<T>;
  }

  /** Ends all subscriptions of this engine. */
  close(): Promise<void> {
    for (const id of this.#subscriptions.keys()) this.unsubscribe(id);
    return Promise.resolve();
  }
}

function topicsOf(triggers: Triggers): string[] {
  return [...new Set([triggers].flat().map(String))];
}
