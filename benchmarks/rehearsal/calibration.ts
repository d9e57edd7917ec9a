import type { Cell, ReportTable } from '../../testkit/report/report.ts';
import type { Result } from './tally.ts';
import { checksOf, limitOf, regressions } from './verdict.ts';

/**
 * Shows how much rehearsals of the same code differ, beside the verdict's allowances. Any of them could have been the
 * checkout and any other the release, so all pairs count, in both directions.
 */
export function calibration(equals: readonly Result[]): ReportTable {
  const checks = checksOf(equals);
  const rows = [...new Set(checks.map(({ subject }) => subject))].map((subject): Cell[] => {
    const ranges = checks
      .filter((check) => check.subject === subject)
      .map(({ scope, allowance, countIn }) => {
        const counts = equals.map(countIn);
        return { scope, allowance, low: Math.min(...counts), high: Math.max(...counts) };
      });
    const needed = Math.max(0, ...ranges.map(({ low, high }) => high - limitOf(low, 0)));
    const { scope, allowance, low, high } = ranges.reduce((widest, range) =>
      range.high - range.low > widest.high - widest.low ? range : widest,
    );
    const where = high === low ? null : `${low} and ${high}, in ${scope ?? 'all events'}`;
    return [subject, high - low, where, needed, allowance, needed <= allowance ? 'yes' : 'NO'];
  });
  const failures = equals.flatMap((ours) =>
    equals.filter((other) => other !== ours && regressions(ours, other).length > 0),
  );
  const pairs = equals.length * (equals.length - 1);
  return {
    title: `Differences among ${equals.length} rehearsals of ${equals[0]!.side}`,
    columns: ['fault', 'largest difference', 'between', 'allowance needed', 'allowance', 'enough'],
    rows,
    notes: [
      'The allowance needed is the least with which every pair passes.',
      `With the present allowances, ${failures.length} of ${pairs} pairs fail.`,
    ],
  };
}
