import { quantile } from '../../../../testkit/report/statistics.ts';
import type { Mix } from './mix.ts';
import { BREAKS_AT_MS } from './mix.ts';
import type { Comparison, Result } from './play.ts';

/**
 * What is wrong with a run. On healthy instances, ordinary users must fare about as well as with round robin, and stay on
 * their routes. Beside a bad instance, they must lose at most a quarter as many calls.
 */
export function harmsOf({ fault }: Mix, comparison: Omit<Comparison, 'spoiled'>): string[] {
  const { inventedFailures, ours, roundRobin } = comparison;
  const failed = (results: readonly Result[]): number =>
    results.filter(({ atMs, isGood }) => !isGood && (fault === null || atMs >= BREAKS_AT_MS))
      .length;
  const p99 = (results: readonly Result[]): number =>
    quantile(
      results.map(({ tookMs }) => tookMs),
      0.99,
    );
  const percent = ours.length / 100;
  const limits: Record<string, readonly [figure: number, limit: number]> =
    fault === null
      ? {
          'failed calls': [failed(ours), failed(roundRobin)],
          'p99 in ms': [p99(ours), 2 * p99(roundRobin) + 50],
          'stray calls': [ours.filter(({ hasStrayed }) => hasStrayed).length, 2 * percent],
          'invented failures': [inventedFailures, percent],
        }
      : { 'failed calls': [failed(ours), Math.max(failed(roundRobin) / 4, 2 * percent)] };
  return Object.entries(limits).flatMap(([what, [figure, limit]]) =>
    figure > limit ? `${what}: ${Math.round(figure)}, above ${Math.round(limit)}` : [],
  );
}
