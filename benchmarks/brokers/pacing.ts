import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';

/* Repeats an action at a given rate, at full speed, or one after the other. */

/** What a sender sends. */
export interface Load {
  readonly count: number;
  readonly bytes: number;
  /** Without it, as fast as the system takes them. */
  readonly perSecond?: number;
}

/** Sends per turn at full speed. The sender waits for all but the latest such window. */
const WINDOW = 128;

/** The same clock in all processes of a machine. */
export const now = (): number => Number(process.hrtime.bigint()) / 1e6;

/** Runs an action `count` times. @returns when it began */
export async function repeat(
  { count, perSecond }: Omit<Load, 'bytes'>,
  act: (n: number) => unknown,
): Promise<number> {
  const start = now();
  let earlier: unknown;
  for (let n = 0; n < count;) {
    const due = perSecond === undefined ? n + WINDOW : ((now() - start) * perSecond) / 1_000;
    let latest: unknown;
    for (const end = Math.min(count, due); n < end; n += 1) latest = act(n);
    if (perSecond === undefined) await Promise.all([earlier, nextTurn()]);
    else await pause(Math.max(1, start + (1_000 * n) / perSecond - now()));
    earlier = latest;
  }
  return start;
}

/** Runs an action `count` times, one after the other. @returns how long each took */
export async function timeEach(
  count: number,
  act: (n: number) => Promise<unknown>,
): Promise<number[]> {
  const durations: number[] = [];
  for (let n = 0; n < count; n += 1) {
    const start = now();
    await act(n);
    durations.push(now() - start);
  }
  return durations;
}
