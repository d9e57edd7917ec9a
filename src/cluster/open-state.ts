import type { Clock, GossipError, WaitOptions } from '../runtime/index.ts';
import { closedError, StateError, Waiters } from '../runtime/index.ts';

/**
 * Tracks whether a member is open, has left or is closed, and holds the API calls that are still waiting for a result.
 */
export class OpenState {
  readonly waiters: Waiters;
  phase: 'open' | 'left' | 'closed' = 'open';
  /** Set by the first `close()`, which may still wait for a leave. */
  closing: Promise<void> | null = null;
  /** Once the simulated process is dead, creates the error that every call throws. */
  death: (() => StateError) | null = null;

  constructor(clock: Clock) {
    this.waiters = new Waiters(clock);
  }

  /** @throws StateError with `ERR_CLOSED` */
  assertOpen(): void {
    if (this.death !== null) throw this.death();
    if (this.phase === 'closed' || this.closing !== null) throw closedError();
  }

  /** @throws StateError with `ERR_LEFT` or `ERR_CLOSED` */
  assertActive(): void {
    this.assertOpen();
    if (this.phase === 'left') throw new StateError('ERR_LEFT', 'this node has left its cluster');
  }

  /** Awaits an operation that takes a callback. @param start - returns a function that cancels it, if it has one */
  await<T>(
    what: string,
    wait: WaitOptions,
    start: (done: (error: GossipError | null, result?: T) => void) => (() => void) | null,
  ): Promise<T> {
    let cancel: (() => void) | null = null;
    const waiter = this.waiters.create<T>(what, wait, () => cancel?.());
    if (!waiter.isOpen) return waiter.promise;
    cancel = start((error, result) => {
      if (error === null) waiter.resolve(result as T);
      else waiter.reject(error);
    });
    return waiter.promise;
  }
}
