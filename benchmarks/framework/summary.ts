import type { ReportTable } from '../../testkit/report/report.ts';
import { median } from '../../testkit/report/statistics.ts';

/* Turns the runs of a benchmark into the cells and tables of the manual: medians, each with its range. */

/** One value for each run. A run that failed, or that has no such figure, gives NaN. */
export type Samples = readonly number[];

/** One figure, measured on all sides. */
export interface Comparison {
  readonly name: string;
  readonly unit: string;
  /** For each side. The first is ours. */
  readonly samples: readonly Samples[];
  /** Whether it counts events such as failures, whose ratio would say nothing. */
  readonly isCount?: boolean;
}

const measured = (samples: Samples): number[] => samples.filter(Number.isFinite);

/** The median of the runs that have the figure, or null if none has. */
export function medianOrNull(samples: Samples): number | null {
  return measured(samples).length === 0 ? null : median(measured(samples));
}

/** Ours divided by the peer's, for each run in which both have the figure. There are none if the peer had a zero. */
export function ratiosOf(ours: Samples, peer: Samples): number[] {
  return peer.includes(0) ? [] : measured(ours.map((value, run) => value / (peer[run] ?? NaN)));
}

/**
 * We lose a figure if some peer's is lower in every run, and win it if ours is lower than every peer's in every run.
 * Only the runs in which both sides have the figure count. Without any, there is no result.
 */
export function resultOf(ours: Samples, peers: readonly Samples[]): string {
  const margins = peers
    .map((theirs) => measured(ours.map((value, run) => (theirs[run] ?? NaN) - value)))
    .filter((ofPeer) => ofPeer.length > 0);
  if (margins.length === 0) return '';
  if (margins.some((ofPeer) => ofPeer.every((margin) => margin < 0))) return 'lost';
  return margins.flat().every((margin) => margin > 0) ? 'won' : 'tied';
}

/** For `resultOf()`, where more is better. */
export const negated = (samples: Samples): Samples => samples.map((value) => -value);

/** Keeps three digits, or two below 1, and all digits before the point. */
function numberText(value: number): string {
  if (Math.abs(value) >= 100) return Math.round(value).toLocaleString('en');
  return String(Number(value.toPrecision(Math.abs(value) < 1 ? 2 : 3)));
}

export function ratioText(ratio: number): string {
  if (ratio > 0 && ratio < 0.01) return ratio.toPrecision(1);
  return ratio.toFixed(ratio < 10 ? 2 : 1);
}

export function medianText(samples: Samples, unit: string, format = numberText): string {
  const middle = medianOrNull(samples);
  return middle === null ? '' : `${format(middle)} ${unit}`.trim();
}

/** The median with the lowest and highest value, such as `12 ms (9–15)`. Runs that all agree show no range. */
export function rangeText(samples: Samples, unit = '', format = numberText): string {
  const [values, middle] = [measured(samples), medianText(samples, unit, format)];
  if (values.length === 0) return middle;
  const [low, high] = [format(Math.min(...values)), format(Math.max(...values))];
  return low === high ? middle : `${middle} (${low}–${high})`;
}

/**
 * Shows our median, and for each peer its median and the median ratio with its range. A figure without a ratio shows
 * its own range. The last column has the row's result. A peer without any figure is left out.
 *
 * @param sides - their names, beginning with ours
 */
export function comparisonTable(
  title: string,
  sides: readonly string[],
  rows: readonly Comparison[],
): ReportTable {
  const hasFigures = (at: number): boolean =>
    rows.some(({ samples }) => measured(samples[at] ?? []).length > 0);
  const peers = [...sides.keys()].slice(1).filter(hasFigures);
  return {
    title,
    columns: [
      'work',
      sides[0]!,
      ...peers.flatMap((at) => [sides[at]!, 'ratio']),
      ...(peers.length > 0 ? ['result'] : []),
    ],
    rows: rows.map((row) => cellsOf(row, peers)),
    notes: [runsNote(Math.max(...rows.map(({ samples }) => samples[0]?.length ?? 0)))],
  };
}

/** Says how many runs a table stands for. */
export function runsNote(runs: number): string {
  if (runs === 1) return 'These are the figures of one run.';
  return `These are medians of ${runs} runs, with the lowest and highest value in brackets.`;
}

function cellsOf({ name, unit, samples, isCount }: Comparison, peers: readonly number[]): string[] {
  const [ours = []] = samples;
  const compared = peers.map((at) => {
    const theirs = samples[at] ?? [];
    return { theirs, ratios: isCount === true ? [] : ratiosOf(ours, theirs) };
  });
  const withRatio = compared.filter(({ ratios }) => ratios.length > 0);
  const runs = Math.min(...samples.map((side) => measured(side).length || ours.length));
  const label = runs < ours.length ? `${name} (only ${runs} of the runs)` : name;
  return [
    label,
    withRatio.length > 0 ? medianText(ours, unit) : rangeText(ours, unit),
    ...compared.flatMap(({ theirs, ratios }) => [
      ratios.length > 0 ? medianText(theirs, unit) : rangeText(theirs, unit),
      rangeText(ratios, '', ratioText),
    ]),
    ...(peers.length > 0 ? [resultOf(ours, samples.slice(1))] : []),
  ];
}
