import type { Timer, WaitOptions } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/**
 * Waits until no listener or loop waits for its turn, because a program usually exits after it has left. It does not wait
 * for a listener's promise, or for a loop that is busy with an item. Never rejects.
 *
 * @returns false if the wait ended first
 */
export function untilRead(
  { clock, waiters, watches }: Uses<'clock' | 'waiters' | 'watches'>,
  wait: WaitOptions,
): Promise<boolean> {
  // Readers run in microtasks, so check in a later turn of the event loop whether any still have items.
  const checkLater = (): Timer =>
    clock.afterPendingInput(() => {
      if (watches.isDelivering) timer = checkLater();
      else waiter.resolve(true);
    });
  let timer = checkLater();
  const waiter = waiters.create<boolean>('listeners to get what has arrived', wait);
  return waiter.promise.catch(() => {
    timer.cancel();
    return !watches.isDelivering;
  });
}

/**
 * Like {@link untilRead}. When the time is up, it lifts the readers' shared limit and gives them one more turn of the
 * event loop.
 */
export async function finishReads(
  state: Uses<'clock' | 'waiters' | 'watches'>,
  wait: WaitOptions,
): Promise<void> {
  if (await untilRead(state, wait)) return;
  state.watches.readers.hurry();
  const turn = state.waiters.create<null>('the last step of listeners', wait);
  const timer = state.clock.afterPendingInput(() => turn.resolve(null));
  await turn.promise.catch(() => timer.cancel());
}
