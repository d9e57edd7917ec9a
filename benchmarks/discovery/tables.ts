import type { ReportTable } from '../../testkit/report/report.ts';
import type { Figures } from '../framework/bench.ts';
import type { Samples } from '../framework/summary.ts';
import { rangeText, runsNote } from '../framework/summary.ts';
import type { EventName } from './events.ts';
import { EVENTS, OUTAGE_MS } from './events.ts';
import type { Side } from './sides.ts';

/** What one side has measured in one run. */
export interface Outcome {
  readonly figures: Partial<Record<EventName, Figures>>;
  /** Why it lacks the later events. */
  readonly error?: string;
}

interface Row {
  readonly name: string;
  readonly event: EventName;
  readonly figure: string;
  readonly unit: string;
}

const EVENT_TITLES = {
  start: 'a start',
  stop: 'a stop',
  kill: 'a kill',
  freeze: 'a freeze',
  check: 'a failing check',
  outage: `a deploy while the server is down for ${OUTAGE_MS / 1_000} s`,
};

function forEachEvent(figure: string, unit: string): Row[] {
  return EVENTS.flatMap((event) =>
    event === 'idle' ? [] : { name: EVENT_TITLES[event], event, figure, unit },
  );
}

const TABLES: Readonly<Record<string, readonly Row[]>> = {
  'failed requests': forEachEvent('failed', ''),
  'time until the list is right': forEachEvent('rightMs', 'ms'),
  costs: [
    { name: 'a start: the import', event: 'start', figure: 'importMs', unit: 'ms' },
    { name: 'a start: the join', event: 'start', figure: 'joinMs', unit: 'ms' },
    { name: 'a start: from then until listed', event: 'start', figure: 'listedMs', unit: 'ms' },
    { name: "a start: the backend's CPU time", event: 'start', figure: 'cpuMs', unit: 'ms' },
    { name: 'a stop: until the backend has ended', event: 'stop', figure: 'endedMs', unit: 'ms' },
    { name: 'an idle second of all: CPU time', event: 'idle', figure: 'cpuMs', unit: 'ms' },
    { name: 'an idle second of all: bytes', event: 'idle', figure: 'bytes', unit: '' },
    { name: 'an idle second of all: packets', event: 'idle', figure: 'packets', unit: '' },
  ],
};

/**
 * Shows each side's median and range. A row is bold if our defaults lose it to some peer in every run.
 *
 * @param runs - for each run, the outcomes in the order of `sides`
 */
export function discoveryTables(
  title: string,
  sides: readonly Side[],
  runs: readonly (readonly Outcome[])[],
): ReportTable[] {
  const cellsOf = ({ name, event, figure, unit }: Row): string[][] => {
    const samples = sides.map((_, at) =>
      runs.map((run) => run[at]?.figures[event]?.[figure] ?? NaN),
    );
    if (!samples.flat().some(Number.isFinite)) return [];
    return [
      [isLost(sides, samples) ? `**${name}**` : name, ...samples.map((each) => cellOf(each, unit))],
    ];
  };
  return Object.entries(TABLES)
    .map(([subject, rows]) => ({
      title: `${title}: ${subject}`,
      columns: ['event', ...sides.map((side) => side.title)],
      rows: rows.flatMap(cellsOf),
      notes: [runsNote(runs.length)],
    }))
    .filter(({ rows }) => rows.length > 0);
}

function cellOf(samples: Samples, unit: string): string {
  const count = samples.filter(Number.isFinite).length;
  const text = rangeText(samples, unit);
  return count === samples.length ? text : `${text} in only ${count} of the runs`.trim();
}

function isLost(sides: readonly Side[], samples: readonly Samples[]): boolean {
  const ours = samples[sides.findIndex(({ name }) => name === 'networkdb')];
  const peers = samples.filter((_, at) => sides[at]!.settings.system !== 'networkdb');
  return peers.some((theirs) => ours?.every((value, run) => value > theirs[run]!));
}
