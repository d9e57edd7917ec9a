import { TimeoutError } from '../errors.ts';
import type { Clock } from './clock.ts';
import { addAbortListener, removeAbortListener } from './waiters.ts';

/** How long to wait for a callback of the application. */
export interface WaitLimit {
  readonly clock: Clock;
  /** The name of the callback. */
  readonly what: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Waits for a callback's result, which may never come. A later rejection is ignored.
 *
 * @throws TimeoutError with `ERR_TIMEOUT`; the signal's reason; what the callback rejects with
 */
export function within<T>(waitLimit: WaitLimit, result: T | PromiseLike<T>): Promise<T> {
  const { clock, what, timeoutMs, signal } = waitLimit;
  return new Promise<T>((resolve, reject) => {
    const end = (): void => {
      timer.cancel();
      removeAbortListener(signal, onAbort);
    };
    const fail = (reason: unknown): void => {
      end();
      // Pass on the reason unchanged, even if it is not an Error.
      // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors
      reject(reason);
    };
    const onAbort = (): void => fail(signal?.reason);
    const timer = clock.schedule(timeoutMs, () => {
      const text = `${what} did not finish within ${timeoutMs} ms`;
      fail(new TimeoutError('ERR_TIMEOUT', text, { timeoutMs }));
    });
    Promise.resolve(result).then((value) => {
      end();
      resolve(value);
    }, fail);
    if (signal?.aborted === true) onAbort();
    else addAbortListener(signal, onAbort);
  });
}

/** Waits for work that the caller can go on without. @throws what the work rejects with in that time */
export function waitAtMost(clock: Clock, ms: number, work: Promise<unknown>): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const timer = clock.schedule(ms, () => resolve(undefined));
    work.finally(() => timer.cancel()).then(resolve, reject);
  });
}
