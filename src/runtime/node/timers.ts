import { performance } from 'node:perf_hooks';
import * as timers from 'node:timers';
import { scheduler } from 'node:timers/promises';

import type { Timer } from '../time/clock.ts';

/*
 * Real timers, whatever a test runner has put in place of the global ones. Sockets run in real time, so a node on
 * fake timers would hang while they stand still, and take its peers for dead when they jump. Its periodic tasks
 * would also make `runAllTimers()` endless.
 *
 * Node's functions are taken when this module loads. If they are fake by then, `scheduler` stands in. It is slower,
 * but no runner replaces the methods of its class.
 */

const { setTimeout, clearTimeout, setImmediate, clearImmediate } = timers;
const areReal = isReal(setTimeout, 'setTimeout') && isReal(setImmediate, 'setImmediate');
const schedulerClass = Object.getPrototypeOf(scheduler) as {
  wait(ms: number, options: { signal: AbortSignal; ref: boolean }): Promise<void>;
  yield(): Promise<void>;
};

/** Sinon and spies put their `now` on the object, and leave that of its class alone. Bun has only the object's. */
const performanceClass = Object.getPrototypeOf(performance) as Partial<typeof performance>;

/** Monotonic milliseconds. */
export const realNow: () => number = (performanceClass.now ?? performance.now).bind(performance);

/** Bun, Deno and Electron run their loops in other ways, and do not report the time that these wait. */
export const canWatchTurns: boolean =
  areReal && !['bun', 'deno', 'electron'].some((name) => name in process.versions);
const { nodeTiming } = performance;

/** How long the event loop has waited for input in all. Only if {@link canWatchTurns}. */
export function realIdleMs(): number {
  return nodeTiming.idleTime;
}

/** Like `setTimeout`. @param keepsAlive - whether it keeps the process from exiting */
export function realTimeout(delayMs: number, run: () => void, keepsAlive = true): Timer {
  if (areReal) {
    const handle = setTimeout(run, delayMs);
    if (!keepsAlive) handle.unref();
    return { cancel: () => clearTimeout(handle) };
  }
  const end = new AbortController();
  const { signal } = end;
  return runAfter(
    schedulerClass.wait.call(scheduler, delayMs, { signal, ref: keepsAlive }),
    end,
    run,
  );
}

/** Like `setInterval`, but it does not keep the process from exiting. */
export function realInterval(intervalMs: number, run: () => void): Timer {
  const fire = (): void => {
    timer = realTimeout(intervalMs, fire, false);
    run();
  };
  let timer = realTimeout(intervalMs, fire, false);
  return { cancel: () => timer.cancel() };
}

/** Like `setImmediate`. @param keepsAwake - if false, it runs only once something else wakes the event loop */
export function realImmediate(run: () => void, keepsAwake = true): Timer {
  if (!areReal) return runAfter(schedulerClass.yield.call(scheduler), new AbortController(), run);
  const handle = setImmediate(run);
  if (!keepsAwake) handle.unref();
  return { cancel: () => clearImmediate(handle) };
}

/** Runs a function once the present call has returned. Jest fakes both `process.nextTick` and `queueMicrotask`. */
export function soon(run: () => void): void {
  void Promise.resolve().then(run);
}

function runAfter(wait: Promise<void>, end: AbortController, run: () => void): Timer {
  const runUnlessCancelled = (): void => {
    if (!end.signal.aborted) run();
  };
  void wait.then(runUnlessCancelled, () => undefined);
  return { cancel: () => end.abort() };
}

/** The fakes of `node:test` have other names. Those of Sinon, which Vitest and Jest use, carry their clock. */
function isReal(timer: { readonly name: string }, name: string): boolean {
  return timer.name === name && !('clock' in timer);
}
