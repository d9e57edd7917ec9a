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

/** An event that has listeners. */
interface Subscription {
  readonly deliver: AnyListener;
  /** Each listener's guarded form. */
  readonly calls: WeakMap<object, AnyListener>;
  /** For each listener that has a signal, what detaches it from that signal. */
  readonly detachers: Map<object, () => void>;
}

/** Where an emitter's events come from. */
export interface EventSource {
  /** Called with each listener that is added. @throws StateError `ERR_CLOSED` */
  assertOpen(): void;
  /**
   * Starts to pass an event to `deliver`.
   *
   * @param isHeard - whether the user has a listener for it. The library's own listeners do not count, because a node
   * prints its warnings unless the user listens to them
   */
  subscribe(name: Name, deliver: AnyListener, isHeard: () => boolean): void;
  unsubscribe(name: Name, deliver: AnyListener): void;
  /** Reports an error that a listener threw. */
  threw(name: Name, error: unknown): void;
  readonly warn: UsageWarner;
}

/** Connects an emitter to an engine, which checks for convergence only while that event has a listener. */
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
   * @param options - `signal` removes the listener when it aborts. If it has already aborted, nothing is added
   * @throws StateError with `ERR_ARGUMENT_INVALID` or `ERR_CLOSED`
   */
  override on<N extends Name>(
    name: N,
    listener: Listener<NetworkDBEventMap[N]>,
    options?: { readonly signal?: AbortSignal | undefined },
  ): this {
    return this.#addUntilAborted('on', name, options, () =>
      this.#add('on', name, listener as AnyListener),
    );
  }

  /** Like {@link NodeEmitter.on}, for the next such event only. */
  override once<N extends Name>(
    name: N,
    listener: Listener<NetworkDBEventMap[N]>,
    options?: { readonly signal?: AbortSignal | undefined },
  ): this {
    checkListener(name, listener);
    return this.#addUntilAborted('once', name, options, () =>
      super.once(name, listener as AnyListener),
    );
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

  #add(how: 'on' | 'prependListener', name: Name, listener: AnyListener): this {
    this.#source.assertOpen();
    checkListener(name, listener);
    if (this.rawListeners(name).includes(listener)) return this;
    super[how](name, listener);
    const call = (...args: unknown[]): unknown => Reflect.apply(listener, this, args);
    const { calls } = this.#subscriptions.get(name) ?? this.#subscribe(name);
    calls.set(
      listener,
      guarded(call, (error) => this.#source.threw(name, error)),
    );
    return this;
  }

  /** Lets `add` append a listener, and removes that listener when the signal in the options aborts. */
  #addUntilAborted(what: 'on' | 'once', name: Name, options: unknown, add: () => void): this {
    tolerateFields({ what, known: ['signal'] }, options, this.#source.warn);
    const { signal } = Object(options) as { readonly signal?: AbortSignal };
    checkWait({ signal });
    if (signal?.aborted === true) return this;
    const position = this.listenerCount(name);
    add();
    if (signal === undefined) return this;
    // `once` appends a wrapper, and `on` appends nothing if it already has the listener.
    const added = this.rawListeners(name)[position] as AnyListener | undefined;
    if (added === undefined) return this;
    const remove = (): void => void this.removeListener(name, added);
    addAbortListener(signal, remove);
    this.#subscriptions.get(name)?.detachers.set(added, () => removeAbortListener(signal, remove));
    return this;
  }

  #subscribe(name: Name): Subscription {
    const calls = new WeakMap<object, AnyListener>();
    const deliver: AnyListener = (...args) => {
      for (const each of this.rawListeners(name)) calls.get(each)?.(...args);
    };
    const subscription = { deliver, calls, detachers: new Map<object, () => void>() };
    this.#subscriptions.set(name, subscription);
    this.#source.subscribe(name, deliver, () => !this.rawListeners(name).every(isObserver));
    return subscription;
  }

  #dropUnused(): this {
    for (const [name, { deliver, detachers }] of this.#subscriptions) {
      const remaining = new Set<object>(detachers.size > 0 ? this.rawListeners(name) : []);
      for (const [listener, detach] of detachers) {
        if (!remaining.has(listener) && detachers.delete(listener)) detach();
      }
      if (this.listenerCount(name) > 0) continue;
      this.#subscriptions.delete(name);
      this.#source.unsubscribe(name, deliver);
    }
    return this;
  }
}
