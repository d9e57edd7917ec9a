import type { ReportTable } from '../../testkit/report/report.ts';
import type { Unit } from '../rows.ts';
import type { Failure, Growth, RowResult } from './results.ts';
import { comparisonTable, rangeText } from './summary.ts';

/** The results and the environment in which they were measured. */
export interface BenchReport {
  readonly command: string;
  readonly date: string;
  readonly commit: string;
  readonly node: string;
  readonly cpu: string;
  /** The load average at the start, and the number of CPUs. */
  readonly load: readonly [loadAverage: number, processors: number];
  /** The version of Go, Redis or NATS. Null if there is none. */
  readonly peer: string | null;
  /** The names of the sides, beginning with ours. */
  readonly sides: readonly string[];
  readonly rows: readonly RowResult[];
  readonly growth: readonly Growth[];
  /** Runs that failed. */
  readonly failures: readonly Failure[];
}

const UNIT_TEXTS: Readonly<Record<Unit, string>> = {
  ns: 'ns',
  us: 'µs',
  ms: 'ms',
  'us cpu': 'µs CPU',
  'ms cpu': 'ms CPU',
  'ms cpu/s': 'ms CPU/s',
  bytes: 'B',
  'bytes/s': 'B/s',
  members: '',
  dials: 'dials',
  times: '',
};

/** The table for the manual. */
export function rowsTable({ rows, sides }: BenchReport): ReportTable {
  const comparisons = rows.map(({ name, unit, samples }) => {
    return { name, samples, unit: UNIT_TEXTS[unit], isCount: UNIT_TEXTS[unit] === '' };
  });
  return comparisonTable('Rows', sides, comparisons);
}

/** The range of each side's own figure, and whether the row meets its target. */
export function targetsTable({ rows, sides }: BenchReport): ReportTable {
  const shown = [...sides.keys()].filter((at) =>
    rows.some(({ samples }) => samples[at]?.some(Number.isFinite)),
  );
  return {
    title: 'Ranges and targets',
    columns: ['work', ...shown.map((at) => sides[at]!), 'at most', 'met'],
    rows: rows.map(({ name, unit, samples, target, limit, isMet }) => [
      name,
      ...shown.map((at) => rangeText(samples[at]!, UNIT_TEXTS[unit])),
      target ?? (limit === null ? '' : rangeText([limit], UNIT_TEXTS[unit])),
      isMet === null ? '' : isMet ? 'yes' : 'NO',
    ]),
  };
}

/** How figures scale with input size. */
export function growthTable({ growth }: BenchReport): ReportTable {
  return {
    title: 'Growth',
    columns: ['benchmark', 'figure', 'sizes', 'exponent, ours', 'exponent, peer'],
    rows: growth.map(({ bench, figure, from, to, ours, peer }) => {
      return [bench, figure, `${from} to ${to}`, ours, peer];
    }),
  };
}

/** Lists the failed runs. Empty if there are none. */
export function failuresText({ failures }: BenchReport): string {
  return failures
    .map(({ side, bench, size, reason }) => {
      return `failed: ${bench}:${size}, ${side}: ${reason.replaceAll('\n', '\n  ')}\n`;
    })
    .join('');
}
