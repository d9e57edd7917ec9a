import { EventEmitter } from 'node:events';

import type { Listener } from '../../../memberlist/index.ts';
import type { UsageWarner } from '../../../runtime/index.ts';
import {
  addAbortListener,
  checkWait,
  closedError,
  guarded,
  isObserver,
  removeAbortListener,
  tolerateFields,
} from '../../../runtime/index.ts';
import type { TableEngine } from './engine.ts';
import type { NetworkDBEventMap } from './event-map.ts';
import { checkListener } from './event-map.ts';

type Name = keyof NetworkDBEventMap;
type AnyListener = (...args: unknown[]) => void;

/** What the emitter keeps for one event name while that event has listeners. */
interface Subscription {
  readonly deliver: AnyListener;
  /** For each listener, a wrapper that catches its errors and keeps its async context. */
  readonly calls: WeakMap<object, AnyListener>;
  /**
   * For each listener that has only ever been added with a signal: its signals, each with the function that handles the
   * abort. A listener that was also added without a signal has no entry, because no abort removes it.
   */
  readonly signals: Map<object, Map<AbortSignal, () => void>>;
}

/** Where an emitter's events come from. */
export interface EventSource {
  /** Throws unless the node is open. Called whenever a listener is added. @throws StateError `ERR_CLOSED` */
  assertOpen(): void;
  /**
   * Starts to pass an event to `deliver`.
   *
   * @param isHeard - whether the user has a listener for the event. The library's own listeners do not count, because a
   * node prints its warnings unless the user listens to them
   */
  subscribe(name: Name, deliver: AnyListener, isHeard: () => boolean): void;
  unsubscribe(name: Name, deliver: AnyListener): void;
  /** Reports an error that a listener threw. */
  threw(name: Name, error: unknown): void;
  readonly warn: UsageWarner;
}

/**
 * Connects an emitter to an engine. The engine checks for convergence only while the event `converged` has a listener.
 */
export function eventSource(engine: TableEngine): EventSource {
  const { convergence, listeners, state } = engine;
  return {
    assertOpen() {
      state.life.assertOpen();
      if (state.life.isClosing) throw closedError();
    },
    subscribe(name, deliver, isHeard) {
      listeners.observe(name, deliver, isHeard);
      if (name === 'converged') convergence.start((event) => listeners.emit(name, event));
    },
    unsubscribe(name, deliver) {
      listeners.off(name, deliver);
      if (name === 'converged') convergence.stop();
    },
    threw: (name, error) => state.failures.listenerThrew(`on ${name}`, error),
    warn: state.warn,
  };
}

/**
 * The events of a node, as a Node.js `EventEmitter`, so that `once()` and `on()` of `node:events` work.
 *
 * It differs from a plain emitter in these ways. A listener that throws or rejects does not disturb the node or other
 * listeners, and raises the warning `WARN_LISTENER`. A listener is added only once. Unknown event names are refused.
 * `error` is never emitted. Each listener runs in the `AsyncLocalStorage` context in which it was added.
 */
export class NodeEmitter extends EventEmitter {
  readonly #source: EventSource;
  readonly #subscriptions = new Map<Name, Subscription>();

  /** @internal */
  constructor(source: EventSource) {
    super();
    this.#source = source;
    this.setMaxListeners(0);
  }

  /**
   * Adds an event listener. See {@link NetworkDBEventMap}.
   *
   * @param options - `signal` removes the listener when it aborts. If it has already aborted, nothing is added. A
   * listener that was added several times is called once, and stays until all of its signals have aborted
   * @throws StateError with `ERR_ARGUMENT_INVALID` or `ERR_CLOSED`
   */
  override on<N extends Name>(
    name: N,
    listener: Listener<NetworkDBEventMap[N]>,
    options?: { readonly signal?: AbortSignal | undefined },
  ): this {
    return this.#add('on', name, listener as AnyListener, this.#signalOf('on', options));
  }

  /** Like {@link NodeEmitter.on}, for the next such event only. */
  override once<N extends Name>(
    name: N,
    listener: Listener<NetworkDBEventMap[N]>,
    options?: { readonly signal?: AbortSignal | undefined },
  ): this {
    checkListener(name, listener);
    const signal = this.#signalOf('once', options);
    if (signal?.aborted === true) return this;
    super.once(name, listener as AnyListener);
    // `super.once()` has appended a wrapper of the listener, and the signal must remove that wrapper.
    if (signal !== undefined)
      this.#keepUntil(signal, name, this.rawListeners(name).at(-1) as AnyListener);
    return this;
  }

  /** Removes an event listener. Safe to call after closing. */
  override off<N extends Name>(name: N, listener: Listener<NetworkDBEventMap[N]>): this {
    return this.removeListener(name, listener);
  }

  /** Another name for {@link NodeEmitter.on}. */
  override addListener<N extends Name>(
    name: N,
    listener: Listener<NetworkDBEventMap[N]>,
    options?: { readonly signal?: AbortSignal | undefined },
  ): this {
    return this.on(name, listener, options);
  }

  /** Like {@link NodeEmitter.on}, ahead of the other listeners. */
  override prependListener<N extends Name>(
    name: N,
    listener: Listener<NetworkDBEventMap[N]>,
  ): this {
    return this.#add('prependListener', name, listener as AnyListener);
  }

  /** Another name for {@link NodeEmitter.off}. */
  override removeListener<N extends Name>(name: N, listener: Listener<NetworkDBEventMap[N]>): this {
    if (typeof listener === 'function') super.removeListener(name, listener as AnyListener);
    return this.#dropUnused();
  }

  /** Removes all listeners, or those of one event. */
  override removeAllListeners(...name: [name?: string | symbol | undefined]): this {
    super.removeAllListeners(...name);
    return this.#dropUnused();
  }

  #add(
    how: 'on' | 'prependListener',
    name: Name,
    listener: AnyListener,
    signal?: AbortSignal,
  ): this {
    if (signal?.aborted === true) return this;
    this.#source.assertOpen();
    checkListener(name, listener);
    if (this.rawListeners(name).includes(listener)) {
      if (signal === undefined) this.#releaseSignals(name, listener);
      else if (this.#subscriptions.get(name)?.signals.has(listener) === true)
        this.#keepUntil(signal, name, listener);
      return this;
    }
    super[how](name, listener);
    const call = (...args: unknown[]): unknown => Reflect.apply(listener, this, args);
    const { calls } = this.#subscriptions.get(name) ?? this.#subscribe(name);
    calls.set(
      listener,
      guarded(call, (error) => this.#source.threw(name, error)),
    );
    if (signal !== undefined) this.#keepUntil(signal, name, listener);
    return this;
  }

  #signalOf(what: 'on' | 'once', options: unknown): AbortSignal | undefined {
    if (options instanceof AbortSignal) return options;
    tolerateFields({ what, known: ['signal'] }, options, this.#source.warn);
    const { signal } = Object(options) as { readonly signal?: AbortSignal };
    checkWait({ signal });
    return signal;
  }

  /** Adds a signal to a listener. The listener is removed once all of its signals have aborted. */
  #keepUntil(signal: AbortSignal, name: Name, listener: AnyListener): void {
    const signals = this.#subscriptions.get(name)?.signals;
    const own = signals?.get(listener) ?? new Map<AbortSignal, () => void>();
    if (own.has(signal)) return;
    const onAbort = (): void => {
      own.delete(signal);
      if (own.size === 0) this.removeListener(name, listener);
    };
    signals?.set(listener, own.set(signal, onAbort));
    addAbortListener(signal, onAbort);
  }

  #releaseSignals(name: Name, listener: object): void {
    const signals = this.#subscriptions.get(name)?.signals;
    for (const [signal, onAbort] of signals?.get(listener) ?? [])
      removeAbortListener(signal, onAbort);
    signals?.delete(listener);
  }

  #subscribe(name: Name): Subscription {
    const calls = new WeakMap<object, AnyListener>();
    const deliver: AnyListener = (...args) => {
      for (const each of this.rawListeners(name)) calls.get(each)?.(...args);
    };
    const subscription: Subscription = { deliver, calls, signals: new Map() };
    this.#subscriptions.set(name, subscription);
    this.#source.subscribe(name, deliver, () => !this.rawListeners(name).every(isObserver));
    return subscription;
  }

  #dropUnused(): this {
    for (const [name, { deliver, signals }] of this.#subscriptions) {
      const remaining = new Set<object>(signals.size > 0 ? this.rawListeners(name) : []);
      for (const listener of signals.keys()) {
        if (!remaining.has(listener)) this.#releaseSignals(name, listener);
      }
      if (this.listenerCount(name) > 0) continue;
      this.#subscriptions.delete(name);
      this.#source.unsubscribe(name, deliver);
    }
    return this;
  }
}
