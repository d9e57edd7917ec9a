import { median } from '../../testkit/report/statistics.ts';
import type { Figures } from './bench.ts';
import type { Row, Unit } from '../rows.ts';

/** Aggregates the runs of a row. It shows the pair of runs with the median ratio, so that its cells agree. */

/** One row of a result. */
export interface RowResult {
  readonly name: string;
  readonly unit: Unit;
  /** Without a pair, the median over the runs. Null when it was never measured. */
  readonly ours: number | null;
  readonly peer: number | null;
  /** `ours` divided by `peer`; null without a peer. */
  readonly ratio: number | null;
  /** The smallest and largest ratio. */
  readonly ratioSpread: readonly [number, number] | null;
  readonly target: number | null;
  readonly limit: number | null;
  /** Whether the target or limit is met. False if one of our runs failed, null if there is nothing to check. */
  readonly isMet: boolean | null;
  readonly runs: number;
  /** The source of the row. */
  readonly bench: string;
  readonly size: number;
  readonly figure: string;
}

/** A run that failed its check or timed out. */
export interface Failure {
  readonly side: string;
  readonly bench: string;
  readonly size: number;
  readonly reason: string;
}

/** The figures of one run per side, empty if it failed. `peer` is null without `--against`. */
export interface PairOfRuns {
  readonly ours: Figures;
  readonly peer: Figures | null;
}

/** Computes a row's result from its benchmark's runs. */
export function resultOf(row: Row, pairs: readonly PairOfRuns[]): RowResult {
  const { name, unit, target, limit = null, bench, size, figure } = row;
  const ours = pairs.flatMap((pair) => pair.ours[figure] ?? []);
  const peer = pairs.flatMap((pair) => pair.peer?.[figure] ?? []);
  const compared = pairs.flatMap((pair) => {
    const [a, b] = [pair.ours[figure], pair.peer?.[figure]];
    return a === undefined || b === undefined || b === 0
      ? []
      : [{ ours: a, peer: b, ratio: a / b }];
  });
  const ratios = compared.map(({ ratio }) => ratio);
  const shown = compared.toSorted((a, b) => a.ratio - b.ratio)[compared.length >> 1];
  const middle = (values: readonly number[]): number | null =>
    values.length === 0 ? null : median(values);
  const ratio = shown?.ratio ?? null;
  const own = shown?.ours ?? middle(ours);
  const hasFailed = ours.length < pairs.length && (target ?? limit) !== null;
  return {
    name,
    unit,
    ours: own,
    peer: shown?.peer ?? middle(peer),
    ratio,
    ratioSpread: ratios.length === 0 ? null : [Math.min(...ratios), Math.max(...ratios)],
    target,
    limit,
    isMet: hasFailed ? false : (isMet(ratio, target) ?? isMet(own, limit)),
    runs: pairs.length,
    bench,
    size,
    figure,
  };
}

function isMet(value: number | null, most: number | null): boolean | null {
  return value === null || most === null ? null : value <= most;
}

/** How a figure scales, as the exponent k in size^k. */
export interface Growth {
  readonly bench: string;
  readonly figure: string;
  readonly from: number;
  readonly to: number;
  readonly ours: number | null;
  readonly peer: number | null;
}

/** The growth of every figure that was measured at several sizes, from the smallest to the largest. */
export function growthOf(results: readonly RowResult[]): Growth[] {
  const groups = new Map<string, RowResult[]>();
  for (const result of results) {
    if (result.limit !== null) continue;
    const key = `${result.bench} ${result.figure}`;
    groups.set(key, [...(groups.get(key) ?? []), result]);
  }
  return [...groups.values()].flatMap((group) => {
    const bySize = group.toSorted((a, b) => a.size - b.size);
    const [least, most] = [bySize[0], bySize.at(-1)];
    if (least === undefined || most === undefined || least.size === most.size) return [];
    const exponent = (a: number | null, b: number | null): number | null =>
      a === null || b === null || a <= 0
        ? null
        : Math.log(b / a) / Math.log(most.size / least.size);
    return {
      bench: least.bench,
      figure: least.figure,
      from: least.size,
      to: most.size,
      ours: exponent(least.ours, most.ours),
      peer: exponent(least.peer, most.peer),
    };
  });
}
