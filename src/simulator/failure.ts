import { CheckError } from './checkers/checker.ts';
import type { Trace } from './trace.ts';

/*
 * Adds context to simulation errors: the failing call in the scenario, the seed and the virtual time.
 *
 * The context is formatted as stack frames, because a TAP report shows only an error's message and frames.
 */

/** Captures the stack above the caller. The returned function formats it on demand. */
export function callSite(): () => string {
  const { stack } = new Error();
  return () => {
    const lines = (stack ?? '').split('\n');
    const first = lines.findIndex((line) => line.startsWith(FRAME));
    // Skip this function and its caller.
    return lines.slice(first + 2).join('\n');
  };
}

/** Replaces an error's frames with those of the failed call. @returns the same error */
export function failedAt<E extends Error>(error: E, site: () => string): E {
  const head = (error.stack ?? '').split('\n').filter((line) => !line.startsWith(FRAME));
  Reflect.set(error, 'stack', [...head, site()].join('\n'));
  return error;
}

/** Builds the error for a cluster that did not converge in time. */
export function notConverged(
  boundMs: number,
  problems: readonly string[],
  site: () => string,
): CheckError {
  const error = new CheckError({
    checker: 'convergence',
    expected: boundMs === 0 ? 'all agree now' : `all agree within ${boundMs.toFixed(0)} ms of calm`,
    found: problems.length === 1 ? '1 disagreement' : `${problems.length} disagreements`,
    history: problems.slice(0, MAX_PROBLEMS),
  });
  return failedAt(error, site);
}

/** Details attached to the error that ends a simulation. */
export interface SimulationNote {
  readonly seed: number;
  readonly virtualTimeMs: number;
  /** The last lines. */
  readonly trace: string;
}

/** Attaches the details needed to reproduce the failure. Wraps a thrown value that is not an Error. */
export function withSimulation(
  thrown: unknown,
  o: { readonly seed: number; readonly now: number; readonly trace: Trace },
): Error {
  const { seed, now, trace } = o;
  const lines = trace.toText().split('\n');
  const tail = (count: number): string => lines.slice(-count).join('\n');
  const note: SimulationNote = { seed, virtualTimeMs: now, trace: tail(TAIL_LINES) };
  const error =
    thrown instanceof Error && Object.isExtensible(thrown)
      ? thrown
      : new Error(`thrown in a simulation of seed ${seed}`, { cause: thrown });
  const where = `${FRAME}a simulation of seed ${seed}, after ${shownMs(now)} ms of virtual time; the end of its trace:`;
  const last = tail(STACK_LINES)
    .split('\n')
    .map((line) => `${FRAME}${line.trimStart()}`);
  Reflect.set(error, 'stack', [error.stack ?? String(error), where, ...last].join('\n'));
  return Object.assign(error, { simulation: note });
}

/** Rounds to microseconds, because skewed clocks produce longer fractions. */
function shownMs(ms: number): number {
  return Number(ms.toFixed(3));
}

const FRAME = '    at ';
const TAIL_LINES = 40;
const STACK_LINES = 12;
const MAX_PROBLEMS = 20;
