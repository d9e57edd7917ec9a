import type { Cell, ReportTable } from '../../testkit/report/report.ts';
import { median, quantile } from '../../testkit/report/statistics.ts';
import { shown } from '../service/command.ts';
import { SLOW_MS } from '../service/request.ts';
import type { Result, Tally } from './tally.ts';
import { FAILED, faultCount, warningCodes, warningCount, WRONG } from './tally.ts';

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

/** A row for each event and side, and then the totals. */
export function overview(results: readonly Result[]): ReportTable {
  const rowsOf = (event: string, pick: (tally: Tally) => boolean): Cell[][] =>
    results.map(({ side, tallies }, at) => [
      at === 0 ? event : null,
      side,
      ...Object.values(FIGURES)
        .map((figure) => figure(tallies.filter(pick)))
        .map((value) => (Number.isNaN(value) ? null : shown(value))),
    ]);
  const events = results[0]!.tallies.flatMap(({ event }) =>
    rowsOf(event, (each) => each.event === event),
  );
  return {
    title: 'Rehearsal',
    columns: ['event', 'side', ...Object.keys(FIGURES)],
    rows: [...events, ...rowsOf('all', () => true)],
    notes: [
      `A slow request takes over ${SLOW_MS} ms. The start is the median, and the stop is the longest. CPU and peak memory count all processes, with Redis.`,
    ],
  };
}

/** What workers on another network save. There is no such table unless both sides have run. */
export function savings(results: readonly Result[]): ReportTable[] {
  const [shared, apart] = ['networkdb', 'apart'].map((name) =>
    results.find(({ side }) => side === name),
  );
  if (shared === undefined || apart === undefined) return [];
  const rows = ['peak, MB', 'CPU, s'].map((name) => {
    const [before, after] = [FIGURES[name]!(shared.tallies), FIGURES[name]!(apart.tallies)];
    return [name, shown(before), shown(after), (after / before).toFixed(2)];
  });
  const columns = ['all processes', 'one network', 'workers apart', 'ratio'];
  return [{ title: 'Workers on another network than the sessions', columns, rows }];
}

/** The faults and warnings by their kind, with the texts that explain them. */
export function breakdown(results: readonly Result[]): ReportTable {
  const row = (name: string, figure: Figure): Cell[] => [
    name,
    ...results.map(({ tallies }) => shown(figure(tallies))),
  ];
  const codes = warningCodes(results.flatMap(({ tallies }) => tallies));
  return {
    title: 'Faults and warnings',
    columns: ['in all events', ...results.map(({ side }) => side)],
    rows: [
      row('finished visits', (all) => all.reduce((sum, { visits }) => sum + visits, 0)),
      ...[...WRONG, ...FAILED].map((kind) => row(kind, (all) => faultCount(all, [kind]))),
      ...codes.map((code) => row(code, (all) => warningCount(all, code))),
    ],
    notes: results.flatMap(({ side, tallies }) =>
      tallies.flatMap((tally) => textsOf(tally).map((text) => `${side}, ${tally.event}: ${text}`)),
    ),
  };
}

/** The distinct errors, and one message for each code of a warning. */
function textsOf({ faults, warnings }: Tally): string[] {
  const messages = new Map(warnings.map(({ code, message }) => [code, `${code}: ${message}`]));
  return [...new Set(faults.flatMap(({ detail }) => detail ?? [])), ...messages.values()];
}
