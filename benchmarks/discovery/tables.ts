import type { ReportTable } from '../../testkit/report/report.ts';
import type { Figures } from '../framework/bench.ts';
import type { Samples } from '../framework/summary.ts';
import { rangeText, resultOf, runsNote } from '../framework/summary.ts';
import type { EventName } from './events.ts';
import { CUT_OFF_MS, EVENTS, FAULT_MS, OUTAGE_MS, STEADY } from './events.ts';
import type { Side } from './sides.ts';
import { BALANCER_SIDES } from './sides.ts';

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
  slow: `a backend is slow for ${FAULT_MS / 1_000} s`,
  errors: `a backend answers 500 for ${FAULT_MS / 1_000} s`,
  unreachable: `one gateway cannot reach a backend for ${FAULT_MS / 1_000} s`,
  database: `a slow database delays all checks for ${FAULT_MS / 1_000} s`,
  'cut-off': `both gateways are cut off from the registry for ${CUT_OFF_MS / 1_000} s`,
};

function forEachEvent(figure: string, unit: string): Row[] {
  return EVENTS.flatMap((event) =>
    event === 'idle' || event === 'steady'
      ? []
      : { name: EVENT_TITLES[event], event, figure, unit },
  );
}

const STEADY_TITLE = `an idle second of all after ${STEADY.restMs / 60_000} min`;
const TWICE = 'POSTs that ran twice';

const TABLES: Readonly<Record<string, readonly Row[]>> = {
  'failed requests': forEachEvent('failed', ''),
  [TWICE]: forEachEvent('twice', ''),
  "the busiest backend's share": forEachEvent('busiestPercent', '%').filter(
    ({ event }) => event === 'database' || event === 'cut-off',
  ),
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
    { name: `${STEADY_TITLE}: CPU time`, event: 'steady', figure: 'cpuMs', unit: 'ms' },
    { name: `${STEADY_TITLE}: bytes`, event: 'steady', figure: 'bytes', unit: '' },
    { name: `${STEADY_TITLE}: packets`, event: 'steady', figure: 'packets', unit: '' },
  ],
};

/**
 * Shows each side's median and range, for lists and balancers apart. A row's result is that of our defaults beside
 * the peers that repeat no POST.
 *
 * @param runs - for each run, the outcomes in the order of `sides`
 */
export function discoveryTables(
  title: string,
  sides: readonly Side[],
  runs: readonly (readonly Outcome[])[],
): ReportTable[] {
  const tablesOf = (
    kind: string,
    group: readonly Side[],
    subjects: readonly string[],
  ): ReportTable[] => {
    const outcomes = runs.map((run) => group.map((side) => run[sides.indexOf(side)]!));
    return subjects.map((subject) =>
      tableOf(`${title}, ${kind}: ${subject}`, TABLES[subject]!, group, outcomes),
    );
  };
  const balancers = sides.filter((side) => BALANCER_SIDES.includes(side));
  const lists = sides.filter((side) => !balancers.includes(side));
  const subjects = Object.keys(TABLES);
  return [
    ...tablesOf(
      'lists',
      lists,
      subjects.filter((subject) => subject !== TWICE),
    ),
    ...tablesOf('balancers', balancers, subjects),
  ].filter(({ rows }) => rows.length > 0);
}

function tableOf(
  title: string,
  rows: readonly Row[],
  sides: readonly Side[],
  runs: readonly (readonly Outcome[])[],
): ReportTable {
  const cellsOf = ({ name, event, figure, unit }: Row): string[][] => {
    const samples = sides.map((_, at) =>
      runs.map((run) => run[at]?.figures[event]?.[figure] ?? NaN),
    );
    if (!samples.flat().some(Number.isFinite)) return [];
    return [[name, ...samples.map((each) => cellOf(each, unit)), resultAmong(sides, samples)]];
  };
  return {
    title,
    columns: ['event', ...sides.map((side) => side.title), 'result'],
    rows: rows.flatMap(cellsOf),
    notes: [runsNote(runs.length)],
  };
}

function cellOf(samples: Samples, unit: string): string {
  const count = samples.filter(Number.isFinite).length;
  if (count === 0) return 'in no run';
  const text = rangeText(samples, unit);
  return count === samples.length ? text : `${text} in only ${count} of the runs`;
}

function resultAmong(sides: readonly Side[], samples: readonly Samples[]): string {
  const ours = samples[sides.findIndex(({ name }) => name === 'networkdb' || name === 'fetch')];
  const peers = samples.filter((_, at) => isSafePeer(sides[at]!));
  return resultOf(ours ?? [], peers);
}

function isSafePeer({ settings }: Side): boolean {
  return settings.system === 'moleculer' ? !settings.repeatsPosts : settings.system !== 'networkdb';
}
