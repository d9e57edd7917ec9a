import { setImmediate as turn } from 'node:timers/promises';

import type { VirtualClock } from '../../src/simulator/index.ts';

/** Runs the timers of the next `ms` milliseconds, and lets promises settle after each. */
export async function passTime(clock: VirtualClock, ms: number): Promise<void> {
  const end = { isOver: false };
  clock.schedule(ms, () => (end.isOver = true));
  do await turn();
  while (!end.isOver && clock.runNext());
}
