import type { PubSubEngine } from 'graphql-subscriptions';

import { Fifo } from '../../runtime/index.ts';

type Result<T> = IteratorResult<T, undefined>;

/**
 * One client's payloads. It subscribes at the first `next()`, through the engine's methods, which a subclass may override.
 *
 * The iterator of graphql-subscriptions does the same, but emulates its async functions. That costs more for each client
 * than the rest of a delivery.
 */
export class PayloadIterator<T> implements AsyncIterableIterator<T, undefined> {
  readonly #engine: PubSubEngine;
  readonly #triggers: readonly string[];
  readonly #unread = new Fifo<Result<T>>();
  readonly #readers = new Fifo<(result: Result<T>) => void>();
  #ids: readonly Promise<number>[] | null = null;
  #isEnded = false;

  constructor(engine: PubSubEngine, triggers: readonly string[]) {
    this.#engine = engine;
    this.#triggers = triggers;
  }

  next(): Promise<Result<T>> {
    if (this.#isEnded) return this.return();
    if (this.#ids === null) return this.#start();
    const unread = this.#unread.take();
    return unread === undefined ? this.#nextArrival() : Promise.resolve(unread);
  }

  async return(): Promise<Result<T>> {
    const end = { value: undefined, done: true } as const;
    if (this.#isEnded) return end;
    this.#isEnded = true;
    this.#unread.clear();
    while (this.#readers.length > 0) this.#readers.take()?.(end);
    for (const id of await Promise.allSettled(this.#ids ?? []))
      if (id.status === 'fulfilled') this.#engine.unsubscribe(id.value);
    return end;
  }

  async throw(error: unknown): Promise<never> {
    await this.return();
    throw error;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #start(): Promise<Result<T>> {
    const first = this.#nextArrival();
    this.#ids = this.#triggers.map(async (each) => this.#engine.subscribe(each, this.#arrived, {}));
    await Promise.all(this.#ids).catch((error: unknown) => this.throw(error));
    return first;
  }

  #nextArrival(): Promise<Result<T>> {
    return new Promise((resolve) => this.#readers.push(resolve));
  }

  readonly #arrived = (value: T): void => {
    const reader = this.#readers.take();
    if (reader !== undefined) reader({ value, done: false });
    else if (!this.#isEnded) this.#unread.push({ value, done: false });
  };
}
