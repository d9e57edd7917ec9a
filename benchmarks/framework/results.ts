import type { Figures } from './bench.ts';
import type { Row, Unit } from '../rows.ts';
import type { Samples } from './summary.ts';
import { medianOrNull, ratiosOf } from './summary.ts';

/* Aggregates the runs of a row, and checks its target. */

/** One row of a result. */
export interface RowResult {
  readonly name: string;
  readonly unit: Unit;
  /** For each side, beginning with ours. */
  readonly samples: readonly Samples[];
  /** The median over the runs. Null when it was never measured. */
  readonly ours: number | null;
  /** The same for the first peer that has the figure. */
  readonly peer: number | null;
  /** The median ratio of ours to that peer's; null without a peer. */
  readonly ratio: number | null;
  readonly target: number | null;
  readonly limit: number | null;
  /** Whether the target or limit is met. False if one of our runs failed, null if there is nothing to check. */
  readonly isMet: boolean | null;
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

/** Computes a row's result. @param runs - for each run, the figures of each side, which are empty if it failed */
export function resultOf(row: Row, runs: readonly (readonly Figures[])[]): RowResult {
  const { name, unit, target, limit = null, bench, size, figure } = row;
  const samples = (runs[0] ?? []).map((_, at) => runs.map((sides) => sides[at]?.[figure] ?? NaN));
  const [own = [], ...peers] = samples;
  const theirs = peers.find((peer) => peer.some(Number.isFinite)) ?? [];
  const [ours, ratio] = [medianOrNull(own), medianOrNull(ratiosOf(own, theirs))];
  const hasFailed = own.some(Number.isNaN) && (target ?? limit) !== null;
  return {
    name,
    unit,
    samples,
    ours,
    peer: medianOrNull(theirs),
    ratio,
    target,
    limit,
    isMet: hasFailed ? false : (isMet(ratio, target) ?? isMet(ours, limit)),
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
