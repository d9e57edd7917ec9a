import type { Channel } from 'node:diagnostics_channel';
import { channel, subscribe, unsubscribe } from 'node:diagnostics_channel';

import { isThenable } from './callbacks.ts';

/*
 * A `TracingChannel` is five channels with agreed names. This file publishes on them itself, because a handler may or
 * may not return a promise, and `tracePromise()` cannot serve both. For a plain result it prints a warning, and
 * publishes no `asyncEnd`.
 */

/** How a traced operation has ended. */
export interface TraceOutcome {
  /** What it has returned or resolved to. */
  result?: unknown;
  /** What it has thrown or rejected with. The property exists only after a failure. */
  error?: unknown;
}

/** A driver's listener resolves to this if its framework has dealt with an error. Only the trace then shows a failure. */
export class HandledError {
  readonly error: Error;

  constructor(error: Error) {
    this.error = error;
  }
}

/** The reason with which a driver aborts a call whose caller has all that it wants. Such a call has not failed. */
export const SATISFIED: symbol = Symbol.for('networkdb satisfied');

/** The `TracingChannel` of one kind of operation. Every operation ends with `asyncEnd`, also a synchronous one. */
export class TracePoint<Event extends TraceOutcome> {
  readonly #start: Channel;
  readonly #end: Channel;
  readonly #asyncStart: Channel;
  readonly #asyncEnd: Channel;
  readonly #error: Channel;

  constructor(name: string) {
    this.#start = channel(`tracing:${name}:start`);
    this.#end = channel(`tracing:${name}:end`);
    this.#asyncStart = channel(`tracing:${name}:asyncStart`);
    this.#asyncEnd = channel(`tracing:${name}:asyncEnd`);
    this.#error = channel(`tracing:${name}:error`);
  }

  /** Check this before making an event, so that tracing costs nothing while it is off. */
  get hasSubscribers(): boolean {
    return (
      this.#start.hasSubscribers ||
      this.#end.hasSubscribers ||
      this.#asyncStart.hasSubscribers ||
      this.#asyncEnd.hasSubscribers ||
      this.#error.hasSubscribers
    );
  }

  /** Runs an operation, and publishes its events. @returns its result, with a promise in place of any thenable */
  trace<Result>(event: Event, run: () => Result): Result {
    let isPending = false;
    const traced = (): unknown => {
      try {
        const result = run();
        isPending = isThenable(result);
        return isPending ? this.#await(event, result) : (event.result = result);
      } catch (error) {
        this.fail(event, error);
        throw error;
      } finally {
        this.#end.publish(event);
        if (!isPending) this.#finish(event);
      }
    };
    return this.#start.runStores(event, traced) as Result;
  }

  /** Listens to the first and the last event of each operation. @returns the function that stops that */
  subscribe(onStart: (event: Event) => void, onFinish: (event: Event) => void): () => void {
    const [start, finish] = [onStart, onFinish] as [Listener, Listener];
    subscribe(this.#start.name, start);
    subscribe(this.#asyncEnd.name, finish);
    return () => {
      unsubscribe(this.#start.name, start);
      unsubscribe(this.#asyncEnd.name, finish);
    };
  }

  async #await(event: Event, pending: unknown): Promise<unknown> {
    try {
      const result = await pending;
      if (result instanceof HandledError) this.fail(event, result.error);
      else event.result = result;
      return result;
    } catch (error) {
      if (error !== SATISFIED) this.fail(event, error);
      throw error;
    } finally {
      this.#finish(event);
    }
  }

  /** Marks a running operation as failed. `trace` does so for one that throws or rejects. */
  fail(event: Event, error: unknown): void {
    event.error = error;
    this.#error.publish(event);
  }

  #finish(event: Event): void {
    this.#asyncStart.runStores(event, () => this.#asyncEnd.publish(event));
  }
}

type Listener = (event: unknown) => void;
