import { realImmediate } from './timers.ts';

/**
 * Runs a step repeatedly. All pending promise callbacks run between steps, however long their chains.
 *
 * The simulator uses this to let the code under test settle before advancing virtual time.
 *
 * @remarks Steps are queued {@link STEPS_AHEAD} at a time. Node drains microtasks between immediates, and
 * a full event loop turn per step would take a third of the run time of an idle simulated cluster.
 * @param step - returns whether to continue
 * @returns a promise that resolves when a step returns false, and rejects if one throws
 */
export async function nodeTurns(step: () => boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    const fail: (error: unknown) => void = reject;
    let isOver = false;
    const run = (): void => {
      if (isOver) return;
      try {
        if (step()) return;
        resolve();
      } catch (error) {
        fail(error);
      }
      isOver = true;
    };
    const runSome = (): void => {
      run();
      if (isOver) return;
      for (let ahead = 1; ahead < STEPS_AHEAD; ahead += 1) realImmediate(run);
      realImmediate(runSome);
    };
    realImmediate(runSome);
  });
}

const STEPS_AHEAD = 16;
