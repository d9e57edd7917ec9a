import type { Timer, WaitOptions } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/**
 * Waits until the changes and messages that have arrived are delivered to their readers (listeners, and loops over a
 * watch). A leave does this because a program usually exits right afterwards. It does not wait for a listener's
 * promise, or for a loop that is busy with an item. Never rejects.
 *
 * @returns false if the wait timed out or was aborted while readers still had items to get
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
 * Like {@link untilRead}. If the time runs out, it lifts the limit on how many items the readers together may get in
 * one turn of the event loop, and gives them one more turn.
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
