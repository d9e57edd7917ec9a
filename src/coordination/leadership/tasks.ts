import { addAbortListener, removeAbortListener, StateError } from '../../runtime/index.ts';

/** The running calls of a store. Each ends with its caller's signal, or when the store closes. */
export class Tasks {
  readonly #running = new Set<AbortController>();
  #isClosed = false;

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** @throws StateError with `ERR_CLOSED` */
  assertOpen(): void {
    if (this.#isClosed) throw closed();
  }

  /** Starts a task. The caller must `end` it. @throws StateError with `ERR_CLOSED` */
  begin(outer: AbortSignal | undefined): { signal: AbortSignal; end: () => void } {
    this.assertOpen();
    const task = new AbortController();
    const onAbort = (): void => {
      task.abort(outer?.reason);
    };
    if (outer?.aborted === true) onAbort();
    else addAbortListener(outer, onAbort);
    this.#running.add(task);
    const end = (): void => {
      removeAbortListener(outer, onAbort);
      this.#running.delete(task);
    };
    return { signal: task.signal, end };
  }

  /** Runs an iteration as a task, from its first step on. */
  async *iterate<T>(
    outer: AbortSignal | undefined,
    run: (signal: AbortSignal) => AsyncIterable<T>,
  ): AsyncGenerator<T, void, undefined> {
    const { signal, end } = this.begin(outer);
    try {
      yield* run(signal);
    } finally {
      end();
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const task of this.#running) task.abort(closed());
  }
}

/** Reads `aborted` after an await, where TypeScript would wrongly keep an earlier narrowing. */
export function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}

function closed(): StateError {
  return new StateError('ERR_CLOSED', 'this store is closed');
}
