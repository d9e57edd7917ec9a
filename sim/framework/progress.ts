import type { VirtualClock } from '../../src/simulator/index.ts';

/**
 * Progress reporting. A run reports the fraction completed and its current activity. Updates are throttled, so it may
 * report as often as it likes. If the fraction is expensive to compute, pass a function: it is called only for updates
 * that are delivered.
 */

/** Reports progress: a fraction from 0 to 1 (or a function that returns it) and the current activity. */
export type OnProgress = (share: number | (() => number), what: string) => void;

/** Discards progress updates. */
export const ignoreProgress: OnProgress = () => undefined;

/** Maps a stage's progress into the whole run's. @param from - fraction at its start @param to - at its end */
export function stage(onProgress: OnProgress, from: number, to: number): OnProgress {
  return (share, what) => {
    onProgress(() => from + (to - from) * valueOf(share), what);
  };
}

/**
 * Throttles updates, always passing the first. Keeps the fraction within 0 to 1 and never lets it decrease.
 *
 * @param pauseMs - real milliseconds between updates
 */
export function throttled(
  pauseMs: number,
  hear: (share: number, what: string) => void,
  now: () => number = () => performance.now(),
): OnProgress {
  let heardAt = -Infinity;
  let highest = 0;
  return (share, what) => {
    if (now() - heardAt < pauseMs) return;
    heardAt = now();
    highest = Math.max(highest, Math.min(1, valueOf(share)));
    hear(highest, what);
  };
}

/** Advances virtual time and reports progress. */
export function runWithProgress(
  clock: VirtualClock,
  ms: number,
  onProgress: OnProgress,
  what: string,
): void {
  const startedAt = clock.now();
  clock.runUntil(() => {
    onProgress(() => (clock.now() - startedAt) / ms, what);
    return false;
  }, ms);
}

function valueOf(share: number | (() => number)): number {
  return typeof share === 'number' ? share : share();
}
