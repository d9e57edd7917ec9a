import type { ReportTable } from '../../testkit/report/report.ts';
import { mean } from '../../testkit/report/statistics.ts';
import { negated, rangeText, resultOf, runsNote } from '../framework/summary.ts';
import type { Result } from './play.ts';

/** The results of all balancers for one row and seed. */
export interface Round {
  readonly name: string;
  /** Stands for our p99 if none of our calls has succeeded. */
  readonly timeoutMs: number | undefined;
  readonly baselines: Readonly<Record<string, Result>>;
  readonly fetch: Result;
  readonly hedged: Result | undefined;
}

/** The p99 is that of successes. So a baseline sets no p99 if it succeeds so many points less often than another. */
const CONTENDER_POINTS = 5;

const twoPlaces = (value: number): string => value.toFixed(2);
const onePlace = (value: number): string => value.toFixed(1);

function bestSuccess({ baselines }: Round): number {
  return Math.max(...Object.values(baselines).map(({ successPercent }) => successPercent));
}

function bestP99(round: Round): number {
  const least = bestSuccess(round) - CONTENDER_POINTS;
  const contenders = Object.values(round.baselines).filter(
    ({ successPercent }) => successPercent >= least,
  );
  return Math.min(...contenders.map(({ p99Ms }) => p99Ms));
}

function p99Ratio(round: Round): number {
  const { p99Ms } = round.fetch;
  return (Number.isNaN(p99Ms) ? (round.timeoutMs ?? NaN) : p99Ms) / bestP99(round);
}

/** By how many points a result's successes fall short of the best baseline's. NaN without a result. */
function shortfall(round: Round, result: Result | undefined): number {
  return Math.max(0, bestSuccess(round) - (result?.successPercent ?? NaN));
}

/** @param runs - for each seed, the same rows in the same order */
export function balancingTables(runs: readonly (readonly Round[])[]): ReportTable[] {
  const rows = runs[0]!.map((_, at) => runs.map((run) => run[at]!));
  const baselines = Object.keys(rows[0]![0]!.baselines);
  const cellsOf = (
    rounds: readonly Round[],
    figure: keyof Result,
    format?: (value: number) => string,
  ): string[] =>
    [
      rounds.map(({ fetch }) => fetch),
      rounds.map(({ hedged }) => hedged),
      ...baselines.map((name) => rounds.map((round) => round.baselines[name])),
    ].map((results) =>
      rangeText(
        results.map((result) => result?.[figure] ?? NaN),
        '',
        format,
      ),
    );
  const ours = ['`fetch()`', 'with `hedgeMs`'];
  return [
    {
      title: 'the p99 of the successes, in ms',
      columns: ['row', ...ours, ...baselines, '`fetch()` to the best', 'result'],
      rows: rows.map((rounds) => [
        rounds[0]!.name,
        ...cellsOf(rounds, 'p99Ms'),
        rangeText(rounds.map(p99Ratio), '', twoPlaces),
        resultOf(rounds.map(p99Ratio), [rounds.map(() => 1)]),
      ]),
    },
    {
      title: 'the calls that succeed, in %',
      columns: ['row', ...ours, ...baselines, 'our tries for a call', 'with `hedgeMs`', 'result'],
      rows: rows.map((rounds) => [
        rounds[0]!.name,
        ...cellsOf(rounds, 'successPercent', onePlace),
        ...cellsOf(rounds, 'tries', twoPlaces).slice(0, ours.length),
        resultOf(negated(rounds.map(({ fetch }) => fetch.successPercent)), [
          negated(rounds.map(bestSuccess)),
        ]),
      ]),
    },
    summaryTable(runs),
  ];
}

function summaryTable(runs: readonly (readonly Round[])[]): ReportTable {
  /** The name of the row with the highest figure in any run. */
  const worstRow = (figureOf: (round: Round) => number): string =>
    runs
      .flat()
      .filter((round) => figureOf(round) > 0)
      .toSorted((a, b) => figureOf(b) - figureOf(a))[0]?.name ?? '';
  const shortfallCells = (side: 'fetch' | 'hedged'): string[] => {
    const figureOf = (round: Round): number => shortfall(round, round[side]);
    const worst = runs.map((run) => Math.max(...run.map(figureOf).filter(Number.isFinite)));
    return [rangeText(worst, '', onePlace), worstRow(figureOf)];
  };
  const means = runs.map((run) => Math.exp(mean(run.map((round) => Math.log(p99Ratio(round))))));
  return {
    title: 'all rows, beside the best baseline of each',
    columns: ['figure', 'value', 'the worst row'],
    rows: [
      ['our p99 to theirs, geometric mean', rangeText(means, '', twoPlaces), worstRow(p99Ratio)],
      ['successes short of theirs in the worst row, in points', ...shortfallCells('fetch')],
      ['the same with `hedgeMs`', ...shortfallCells('hedged')],
    ],
    notes: [runsNote(runs.length)],
  };
}
