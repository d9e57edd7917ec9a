import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';

import { StateError } from '../errors.ts';

/*
 * Every function that the host application hands over for later is wrapped here, at the moment it is handed over.
 * Which wrapper depends on who learns of its failure:
 *
 *   guarded       nobody waits for it, as with a listener     a throw or a rejection is reported
 *   synchronous   the protocol needs its answer at once       a throw reaches the caller, and a promise is refused
 *   inContext     the caller awaits it, as with a handler     both reach the caller, which also limits the wait
 *
 * All three run it in the `AsyncLocalStorage` context of that moment. Otherwise it would inherit the context of
 * whichever request happened to open the socket or start the timer that leads to it.
 */

/** Returns a function that calls `callback` in the present async context, wherever it is called from. */
export function inContext<Args extends unknown[], Result>(
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  const registered = new AsyncResource(RESOURCE_TYPE);
  // `enterWith()` changes the running resource. So each call has its own, or the next would see that store.
  const call = (args: Args): Result =>
    new AsyncResource(RESOURCE_TYPE).runInAsyncScope(callback, undefined, ...args);
  return (...args) => registered.runInAsyncScope(call, undefined, args);
}

/**
 * Like {@link inContext}, for a callback whose result nobody waits for. The returned function never throws.
 *
 * @param report - gets what the callback throws or rejects with; must not throw
 */
export function guarded<Args extends unknown[]>(
  callback: (...args: Args) => unknown,
  report: (error: unknown) => void,
): (...args: Args) => void {
  return inContext(caught(callback, report));
}

/** Like {@link guarded}, in the context of each call. */
export function caught<Args extends unknown[]>(
  callback: (...args: Args) => unknown,
  report: (error: unknown) => void,
): (...args: Args) => void {
  return (...args) => {
    try {
      const result = callback(...args);
      if (isThenable(result)) result.then(undefined, report);
    } catch (error) {
      report(error);
    }
  };
}

/** Like {@link inContext}, for a callback that must answer at once. @throws as {@link refusePromise} */
export function synchronous<Args extends unknown[], Result>(
  name: string,
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  return inContext((...args: Args) => refusePromise(name, callback(...args)));
}

/**
 * Returns a callback's answer, unless it is a promise. That is truthy whatever it would say, and nobody would handle
 * its rejection.
 *
 * @throws StateError with `ERR_ARGUMENT_INVALID`
 */
export function refusePromise<Result>(name: string, result: Result): Result {
  if (!isThenable(result)) return result;
  result.then(undefined, () => undefined);
  const text = `${name} returned a promise, but must be synchronous`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: name });
}

/** Whether a value is a promise, also one of another library or realm. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function';
}

const RESOURCE_TYPE = 'networkdb';

/** Lets the library know that a call comes from inside a callback of the host, also after an `await`. */
export class CallScope<Value> {
  readonly #storage = new AsyncLocalStorage<Value>();

  /** The value of the enclosing `run`, if there is one. */
  get current(): Value | undefined {
    return this.#storage.getStore();
  }

  run<Result>(value: Value, callback: () => Result): Result {
    return this.#storage.run(value, callback);
  }
}
