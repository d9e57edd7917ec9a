import type { ReportTable } from '../../testkit/report/report.ts';
import { cellText } from '../../testkit/report/report.ts';
import type { Failure, Growth, RowResult } from './results.ts';

/** The results and the environment in which they were measured. */
export interface BenchReport {
  readonly command: string;
  readonly date: string;
  readonly commit: string;
  readonly node: string;
  readonly cpu: string;
  /** The load average at the start, and the number of CPUs. */
  readonly load: readonly [loadAverage: number, processors: number];
  /** The version of Go, swim, Redis, NATS or the release. Null without `--against`. */
  readonly peer: string | null;
  readonly rows: readonly RowResult[];
  readonly growth: readonly Growth[];
  /** Runs that failed. */
  readonly failures: readonly Failure[];
}

/** The main table: our result, the peer's and the target. */
export function rowsTable({ rows, peer }: BenchReport): ReportTable {
  return {
    title: 'Rows',
    columns: ['row', 'unit', 'ours', peerName(peer), 'ratio', 'least to most', 'at most', 'met'],
    rows: rows.map((row) => [
      row.name,
      row.unit,
      row.ours,
      row.peer,
      row.ratio,
      row.ratioSpread === null ? '' : row.ratioSpread.map(cellText).join(' to '),
      row.target ?? (row.limit === null ? '' : `${row.limit} ${row.unit}`),
      row.isMet === null ? '' : row.isMet ? 'yes' : 'NO',
    ]),
    notes: [
      'A row shows the pair of runs with the median ratio, or without a peer the median run.',
    ],
  };
}

const peerName = (peer: string | null): string =>
  ['swim', 'Redis', 'NATS', 'floor', 'released'].find((name) => peer?.startsWith(name)) ?? 'Go';

/** How figures scale with input size. */
export function growthTable({ growth, peer: version }: BenchReport): ReportTable {
  return {
    title: 'Growth',
    columns: ['benchmark', 'figure', 'sizes', 'exponent, ours', `exponent, ${peerName(version)}`],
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
