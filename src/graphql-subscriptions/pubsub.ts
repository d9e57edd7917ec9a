import { PubSubEngine } from 'graphql-subscriptions';

import type { Channel, Network, Subscription, TableCodec } from '../networkdb/index.ts';
import { json } from '../networkdb/index.ts';
import type { Clock } from '../runtime/index.ts';
import { checkNetwork, waitAtMost } from '../runtime/index.ts';

/** A member of an enum may be a number. */
type Trigger = string | number;
type Triggers = Trigger | readonly Trigger[];
type Payloads<T> = ReturnType<typeof PubSubEngine.prototype.asyncIterableIterator<T>>;

/**
 * This engine sends to all members, so a subscription hears it at once. The copied driver of 1.0 sends only to the
 * subscribers that it knows of, and gets this long to learn of a new one.
 */
const READY_MS = 100;

/** A `PubSubEngine` for graphql-subscriptions, in place of `RedisPubSub`. */
export class NetworkPubSub extends PubSubEngine {
  readonly #channel: Channel<unknown>;
  readonly #clock: Clock;
  readonly #subscriptions = new Map<number, Subscription>();
  #lastId = 0;

  /**
   * @param name - of the channel. Engines with the same name on one network hear each other
   * @param codec - of the payloads
   */
  constructor(network: Network, name = 'graphql', codec: TableCodec<unknown> = json()) {
    super();
    checkNetwork('NetworkPubSub', network);
    this.#channel = network.channel(name, codec, { onSlow: 'drop' });
    this.#clock = network.node.clock;
  }

  /** Queues a payload for the trigger's subscribers on all replicas. It waits for none of them. */
  publish(trigger: Trigger, payload: unknown): Promise<void> {
    return this.#channel.publish(payload ?? null, { topics: [String(trigger)] });
  }

  /** Calls a function with each payload of the triggers. @returns the ID for `unsubscribe()` */
  async subscribe(triggers: Triggers, onMessage: (payload: unknown) => unknown): Promise<number> {
    const options = { topics: topicsOf(triggers), local: true };
    const subscription = this.#channel.subscribe(({ message }) => onMessage(message), options);
    const id = ++this.#lastId;
    this.#subscriptions.set(id, subscription);
    await waitAtMost(this.#clock, READY_MS, subscription.ready);
    return id;
  }

  /** Ends a subscription. */
  unsubscribe(id: number): void {
    this.#subscriptions.get(id)?.close();
    this.#subscriptions.delete(id);
  }

  /** Yields the payloads of the triggers, for a resolver's `subscribe`. */
  override asyncIterableIterator<T>(triggers: Triggers): Payloads<T> {
    return super.asyncIterableIterator<T>(topicsOf(triggers));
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
