import type { Clock } from './clock.ts';
import { addAbortListener, removeAbortListener } from './waiters.ts';

/**
 * Waits for `ms` milliseconds. Aborting leaves no timer or listener behind.
 *
 * @throws the signal's reason
 */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      timer.cancel();
      reject(signal?.reason as Error);
    };
    const timer = clock.schedule(ms, () => {
      removeAbortListener(signal, onAbort);
      resolve();
    });
    if (signal?.aborted === true) onAbort();
    else addAbortListener(signal, onAbort);
  });
}
