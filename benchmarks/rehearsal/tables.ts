import type { Cell, ReportTable } from '../../testkit/report/report.ts';
import { median, quantile } from '../../testkit/report/statistics.ts';
import type { Comparison } from '../framework/summary.ts';
import { comparisonTable, rangeText, runsNote } from '../framework/summary.ts';
import { SLOW_MS } from '../service/request.ts';
import type { Result, Tally } from './tally.ts';
import { FAILED, faultCount, warningCodes, warningCount, WRONG } from './tally.ts';

/** For each side, the result of each run. */
type Results = readonly (readonly Result[])[];

type Figure = (tallies: readonly Tally[]) => number;

const timesOf = (all: readonly Tally[]): number[] => all.flatMap(({ requestsMs }) => requestsMs);

const FIGURES: Readonly<Record<string, Figure>> = {
  requests: (all) => timesOf(all).length,
  wrong: (all) => faultCount(all, WRONG),
  failed: (all) => faultCount(all, FAILED),
  slow: (all) => timesOf(all).filter((ms) => ms > SLOW_MS).length,
  warnings: (all) => all.flatMap(({ warnings }) => warnings).length,
  'p99, ms': (all) => quantile(timesOf(all), 0.99),
  'start, ms': (all) => median(all.flatMap(({ startsMs }) => startsMs)),
  'stop, ms': (all) =>
    quantile(
      all.flatMap(({ stopsMs }) => stopsMs),
      1,
    ),
  'CPU, s': (all) => all.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / 1_000,
  'peak, MB': (all) => Math.max(...all.map(({ peakBytes }) => peakBytes)) / 1e6,
};

/** A figure in each run of a side, for one event or for all. */
function samplesOf(runs: readonly Result[], figure: Figure, event = 'all'): number[] {
  return runs.map(({ tallies }) =>
    figure(tallies.filter((tally) => event === 'all' || tally.event === event)),
  );
}

const sidesOf = (results: Results): string[] => results.map((runs) => runs[0]!.side);
const eventsOf = (results: Results): string[] => results[0]![0]!.tallies.map(({ event }) => event);

/** A row for each event and side, and then the totals. */
export function overview(results: Results): ReportTable {
  const rowsOf = (event: string): Cell[][] =>
    results.map((runs, at) => [
      at === 0 ? event : null,
      runs[0]!.side,
      ...Object.values(FIGURES).map((figure) =>
        rangeText(samplesOf(runs, figure, event).map(Math.round)),
      ),
    ]);
  return {
    title: 'Rehearsal',
    columns: ['event', 'side', ...Object.keys(FIGURES)],
    rows: [...eventsOf(results), 'all'].flatMap(rowsOf),
    notes: [
      runsNote(results[0]!.length),
      `A slow request takes over ${SLOW_MS} ms. The start is the median, and the stop is the longest. CPU and peak memory count all processes, with Redis.`,
    ],
  };
}

const SEEN_BY_VISITORS = [
  ['wrong', 'wrong pages', ''],
  ['failed', 'failed', ''],
  ['p99, ms', 'p99', 'ms'],
] as const;

/** The table for the manual: what the visitors saw in each event after the start. */
export function comparison(results: Results): ReportTable {
  const rowsOf = (event: string): Comparison[] =>
    SEEN_BY_VISITORS.map(([figure, name, unit]) => {
      const samples = results.map((runs) => samplesOf(runs, FIGURES[figure]!, event));
      return { name: `${event}: ${name}`, unit, isCount: unit === '', samples };
    });
  const rows = eventsOf(results).slice(1).flatMap(rowsOf);
  return comparisonTable('What the visitors saw', sidesOf(results), rows);
}

/** What workers on another network save. There is no such table unless both sides have run. */
export function savings(results: Results): ReportTable[] {
  const [apart, shared] = ['apart', 'networkdb'].map(
    (side) => results[sidesOf(results).indexOf(side)],
  );
  if (shared === undefined || apart === undefined) return [];
  const rows = ['peak, MB', 'CPU, s'].map((name) => {
    const samples = [apart, shared].map((runs) => samplesOf(runs, FIGURES[name]!));
    return { name: `all processes: ${name}`, unit: '', samples };
  });
  const title = 'Workers on another network than the sessions';
  return [comparisonTable(title, ['workers apart', 'one network'], rows)];
}

/** The faults and warnings by their kind, with the texts that explain them. */
export function breakdown(results: Results): ReportTable {
  const row = (name: string, figure: Figure): Cell[] => [
    name,
    ...results.map((runs) => rangeText(samplesOf(runs, figure))),
  ];
  const codes = warningCodes(results.flat().flatMap(({ tallies }) => tallies));
  const texts = results
    .flat()
    .flatMap(({ side, tallies }) =>
      tallies.flatMap((tally) => textsOf(tally).map((text) => `${side}, ${tally.event}: ${text}`)),
    );
  return {
    title: 'Faults and warnings',
    columns: ['in all events', ...sidesOf(results)],
    rows: [
      row('finished visits', (all) => all.reduce((sum, { visits }) => sum + visits, 0)),
      ...[...WRONG, ...FAILED].map((kind) => row(kind, (all) => faultCount(all, [kind]))),
      ...codes.map((code) => row(code, (all) => warningCount(all, code))),
    ],
    notes: [...new Set(texts)],
  };
}

/** The distinct errors, and one message for each code of a warning. */
function textsOf({ faults, warnings }: Tally): string[] {
  const messages = new Map(warnings.map(({ code, message }) => [code, `${code}: ${message}`]));
  return [...new Set(faults.flatMap(({ detail }) => detail ?? [])), ...messages.values()];
}
