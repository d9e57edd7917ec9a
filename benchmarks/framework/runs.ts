import type { CommandValues } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';

/*
 * How every benchmark repeats its measurements. A run starts its own processes, because measurements in one process
 * share its compiled code and its heap, and so agree better than a second attempt would.
 */

/** A published figure is the median of at least this many runs. */
export const RUNS = 5;

/** Reads `--runs`. @throws UsageError */
export function runsOf(values: CommandValues, fallback: number = RUNS): number {
  return numberOf(values, 'runs', fallback, { min: 1, max: 1_000 });
}

/** The same items, beginning one later in each run, so that none always comes first. */
export function rotated<T>(items: readonly T[], run: number): T[] {
  const first = run % items.length;
  return [...items.slice(first), ...items.slice(0, first)];
}

/** Measures each side once, one after the other. @returns the results in the order of `sides` */
export async function runOnce<Side, Result>(
  sides: readonly Side[],
  run: number,
  measure: (side: Side, run: number) => Promise<Result> | Result,
): Promise<Result[]> {
  const results: Result[] = [];
  for (const [at, side] of rotated([...sides.entries()], run))
    results[at] = await measure(side, run);
  return results;
}

/**
 * Measures the sides in turns, so that a change in the machine's speed affects all of them.
 *
 * @returns for each side, the result of each run
 */
export async function takeTurns<Side, Result>(
  sides: readonly Side[],
  runs: number,
  measure: (side: Side, run: number) => Promise<Result> | Result,
): Promise<Result[][]> {
  const byRun: Result[][] = [];
  while (byRun.length < runs) byRun.push(await runOnce(sides, byRun.length, measure));
  return sides.map((_, at) => byRun.map((results) => results[at]!));
}
