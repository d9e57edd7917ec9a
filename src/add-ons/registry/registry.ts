import { isDeepStrictEqual } from 'node:util';

import type { Network, Subscription, TableCodec } from '../../networkdb/index.ts';
import type { WaitOptions } from '../../runtime/index.ts';
import {
  addAbortListener,
  checkFields,
  checkNetwork,
  checkWait,
  closedError,
  guarded,
  removeAbortListener,
  StateError,
  utf8Length,
  WAIT_FIELDS,
  Waiters,
} from '../../runtime/index.ts';
import type { RegisterOptions } from './health-check.ts';
import { readCheckOptions } from './health-check.ts';
import type { Observer } from './service.ts';
import { Service, tableOf } from './service.ts';
import { encode, listedValues } from './values.ts';

/** Options of {@link Registry.pick}. */
export interface PickOptions<T> {
  /** The value, or the values, that a request has already tried. Equal values count too. */
  readonly except?: T | readonly T[] | ReadonlySet<T> | undefined;
}

const MAX_NAME_BYTES = 200;

/**
 * The instances of one service. Each member can be one of them, and each holds the whole list, so reads are local and
 * synchronous. All handles of a service on a node share its instance and its list.
 */
export class Registry<T> implements AsyncDisposable {
  /** The service's name. */
  readonly name: string;
  readonly #codec: TableCodec<T>;
  readonly #service: Service;
  /** This handle's subscriptions and waits. */
  readonly #observers = new Set<Observer>();
  #closing: Promise<void> | null = null;

  /** Use {@link registry}. */
  constructor(network: Network, name: string, codec: TableCodec<T>) {
    checkNetwork('registry', network);
    if (typeof name !== 'string' || name === '' || utf8Length(name) > MAX_NAME_BYTES) {
      const text = `registry: the name of a service must be text of 1 to ${MAX_NAME_BYTES} bytes`;
      throw new StateError('ERR_NAME_INVALID', text, { name, limitBytes: MAX_NAME_BYTES });
    }
    // The table checks the codec. It would take a missing one for that of bytes.
    network.table(tableOf(name), (codec as TableCodec<T> | undefined) ?? (null as never));
    this.name = name;
    this.#codec = codec;
    this.#service = Service.open(network, name);
  }

  /**
   * Lists this member while it is ready, does not drain, and passes the check. Call it once your server listens. A
   * second call replaces the value and the options.
   *
   * @throws ConfigError `ERR_CONFIG_INVALID`; StateError `ERR_TABLE_CODEC`, `ERR_CLOSED`, and what `Table.set` throws.
   * Nothing has changed then
   */
  register(value: T, options: RegisterOptions = {}): void {
    const service = this.#open();
    service.registration.register(encode(this.#codec, value), readCheckOptions(options));
    service.registrant = this;
  }

  /**
   * Takes this member off the list, until the next `register()`. `db.stop()` does that by itself, before its callback.
   *
   * @returns once requests have stopped coming: the other members have confirmed the withdrawal, and one more second has
   * passed. It waits for no suspect, and for at most 2 s for the others; the node then raises `WARN_LIMIT`. It never
   * rejects
   */
  withdraw(): Promise<void> {
    return this.#closing ?? this.#service.registration.withdraw();
  }

  /**
   * The values of the instances that should get requests now, in the order of their members' names. The array and its
   * values are frozen.
   *
   * @throws StateError `ERR_CLOSED`
   */
  list(): readonly T[] {
    const { network, node } = this.#service;
    if (!node.isOpen) throw closedError();
    // A closed handle no longer keeps the list up to date, so it opens the service for this one read.
    const service = this.#closing === null ? this.#service : Service.open(network, this.name);
    service.isRead = true;
    const values = listedValues(service, this.#codec);
    if (this.#closing !== null) service.removeUser();
    return values;
  }

  /**
   * Returns the values of {@link Registry.list} in turn, or undefined if none is left.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_CLOSED`
   */
  pick(options?: PickOptions<T>): T | undefined {
    if (options !== undefined) checkFields('pick', options, ['except']);
    const [list, { turns }] = [this.list(), this.#service];
    const tried = triedValues(options?.except);
    if (tried.length === 0) return list[(turns.first += 1) % list.length];
    for (let left = list.length; left > 0; left -= 1) {
      const value = list[(turns.retry += 1) % list.length];
      if (!tried.some((other) => isDeepStrictEqual(other, value))) return value;
    }
    return undefined;
  }

  /**
   * Calls a listener with {@link Registry.list}, at once and after each change. If it throws or rejects, the node raises
   * `WARN_USAGE`, and the subscription goes on.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_CLOSED`
   */
  subscribe(
    listener: (instances: readonly T[]) => unknown,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Subscription {
    checkWait(options);
    checkFields('subscribe', options, ['signal']);
    if (typeof listener !== 'function') {
      const text = 'subscribe: the listener must be a function';
      throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'listener' });
    }
    const { node } = this.#open();
    const call = guarded(listener, (error) =>
      node.warnOfUsage(`registry: a listener of ${this.name} threw`, { service: this.name, error }),
    );
    let last: readonly T[] | null = null;
    const changed = (): void => {
      const list = this.list();
      if (last?.length !== list.length || list.some((value, at) => value !== last?.[at]))
        call((last = list));
    };
    const close = (): void => {
      removeAbortListener(options.signal, close);
      this.#remove(observer);
    };
    const observer = { changed, ended: close };
    if (options.signal?.aborted !== true) {
      addAbortListener(options.signal, close);
      this.#add(observer);
    }
    const ready = Promise.resolve();
    return {
      ready,
      close,
      [Symbol.dispose]: close,
      [Symbol.asyncDispose]: () => (close(), ready),
    };
  }

  /**
   * Waits until the list is not empty.
   *
   * @param wait - by default there is no timeout
   * @returns what {@link Registry.pick} returns then
   * @throws TimeoutError `ERR_TIMEOUT`; the signal's reason; StateError `ERR_ARGUMENT_INVALID`, `ERR_CLOSED`
   */
  async waitForInstance(wait: WaitOptions = {}): Promise<T> {
    checkWait(wait);
    checkFields('waitForInstance', wait, WAIT_FIELDS);
    const observer: Observer = {
      changed: () => {
        if (this.list().length > 0) waiter.resolve(this.pick() as T);
      },
      ended: () => waiter.reject(closedError()),
    };
    const waiter = new Waiters(this.#open().node.clock).create<T>(
      `an instance of ${this.name}`,
      wait,
      () => this.#remove(observer),
    );
    if (waiter.isOpen) this.#add(observer);
    return waiter.promise;
  }

  /**
   * Ends this handle's subscriptions and waits. If it is the handle that has registered, it also withdraws. It never
   * rejects. Afterwards `list()` and `pick()` still work, but more slowly.
   */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  /** Closes the handle. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const service = this.#service;
    for (const observer of [...this.#observers]) observer.ended();
    if (service.registrant === this) {
      service.registrant = null;
      await service.registration.withdraw();
    }
    service.removeUser();
  }

  #open(): Service {
    if (this.#closing !== null || !this.#service.node.isOpen) throw closedError();
    return this.#service;
  }

  #add(observer: Observer): void {
    this.#observers.add(observer);
    this.#service.observers.add(observer);
    observer.changed();
  }

  #remove(observer: Observer): void {
    this.#observers.delete(observer);
    this.#service.observers.delete(observer);
  }
}

/**
 * Opens the list of a service's instances. Backends and their clients make the same call, on the same network.
 *
 * @param service - any name of up to 200 bytes
 * @param codec - encodes an instance's value, such as its address; must be the same on all members
 * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_NAME_INVALID`, `ERR_CLOSED`
 */
export function registry<T>(network: Network, service: string, codec: TableCodec<T>): Registry<T> {
  return new Registry(network, service, codec);
}

/** An array may be one value or several, so it counts as both. */
function triedValues(except: unknown): readonly unknown[] {
  if (except === undefined) return [];
  const several =
    Array.isArray(except) || except instanceof Set ? [...(except as unknown[])] : null;
  if (several === null) return [except];
  return several.length === 0 ? [] : [except, ...several];
}
