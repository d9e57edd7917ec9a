import type { ReportTable } from '../../testkit/report/report.ts';
import type { Figures } from '../framework/bench.ts';
import type { Comparison } from '../framework/summary.ts';
import {
  comparisonTable,
  medianOrNull,
  medianText,
  ratiosOf,
  ratioText,
} from '../framework/summary.ts';
import type { Job, Plan } from './play.ts';

/* The rows of the report, and our aims. */

const UNITS = { ms: 1, kB: 1e3, MB: 1e6, '': 1 };

/** By figure, the highest ratio to Go that we accept. */
type Aims = Readonly<Partial<Record<string, number>>>;

const AIMS: Aims = {
  'start bytes': 0.08,
  'start cpuMs': 0.45,
  'stop bytes': 0.35,
  'stop cpuMs': 0.8,
  'kill bytes': 0.35,
  'kill cpuMs': 0.8,
  'write bytes': 0.25,
  'write cpuMs': 0.4,
  'join bytes': 0.55,
  'join cpuMs': 0.5,
  'idle bytes': 0.35,
  'idle cpuMs': 0.7,
};
/** Members with a process each share neither wake-ups nor compiled code. */
const AIMS_APART: Aims = { 'write cpuMs': 0.5, 'idle cpuMs': 0.8 };

type Row = readonly [name: string, figure: string, unit: keyof typeof UNITS];

const COSTS: readonly Row[] = [
  ['bytes', 'bytes', 'kB'],
  ['CPU time', 'cpuMs', 'ms'],
];
const OWN_CPU: Row = ['CPU time of that member', 'ownCpuMs', 'ms'];
const DIALS: Row = ['connections', 'dials', ''];
const KNOWN: Row = ['until all know', 'knownMs', 'ms'];

const ROWS: Readonly<Record<Job, readonly [title: string, ...rows: Row[]]>> = {
  start: [
    'a start',
    ...COSTS,
    OWN_CPU,
    DIALS,
    KNOWN,
    ['until that member is ready', 'doneMs', 'ms'],
    ['memory of that member afterwards', 'ownBytes', 'MB'],
  ],
  stop: [
    'a stop',
    ...COSTS,
    OWN_CPU,
    DIALS,
    KNOWN,
    ['until that member has stopped', 'doneMs', 'ms'],
  ],
  kill: ['a kill', ...COSTS, DIALS, KNOWN],
  write: ['a write', ...COSTS, KNOWN],
  join: [
    'a joiner',
    ...COSTS,
    OWN_CPU,
    ['until it has the table', 'knownMs', 'ms'],
    ['its peak memory', 'peakBytes', 'MB'],
  ],
  idle: ['an idle second', ...COSTS, ['memory of all members', 'allBytes', 'MB']],
};

/** @param results - for each side, the figures of each run */
export function tableOf(
  { jobs, size, processes }: Pick<Plan, 'jobs' | 'size' | 'processes'>,
  sides: readonly string[],
  results: readonly (readonly Figures[])[],
): ReportTable {
  const rows = jobs.flatMap((job) => {
    const [subject, ...ofJob] = ROWS[job];
    return ofJob.map(([name, figure, unit]): Row => [
      `${subject}: ${name}`,
      `${job} ${figure}`,
      unit,
    ]);
  });
  rows.push(['removals of running instances', 'removals', '']);
  const compared = rows.map(([name, figure, unit]): Comparison => {
    const read = (figures: Figures): number => (figures[figure] ?? NaN) / UNITS[unit];
    return { name, unit, isCount: unit === '', samples: results.map((side) => side.map(read)) };
  });
  const title = `The core jobs among ${size} members in ${processes} processes`;
  const table = comparisonTable(title, sides, compared);
  const go = sides.indexOf('Go');
  if (go < 1) return table;
  const aims = compared.map(({ samples }, at) => {
    const aim = (processes === size ? AIMS_APART : AIMS)[rows[at]![1]];
    const ratio = medianOrNull(ratiosOf(samples[0]!, samples[go]!));
    if (aim === undefined || ratio === null) return '';
    return `${aim}: ${ratio >= 0 && ratio <= aim ? 'met' : 'missed'}`;
  });
  return {
    ...table,
    columns: [...table.columns, 'aim beside Go'],
    rows: table.rows.map((cells, at) => [...cells, aims[at]!]),
  };
}

/** The table of `docs/reference/performance.md`: our medians, and their ratios to Go. Those that we lose are bold. */
export function summaryOf(
  { entries, jobs, writesPerSecond }: Pick<Plan, 'entries' | 'jobs' | 'writesPerSecond'>,
  sides: readonly string[],
  results: readonly (readonly Figures[])[],
): ReportTable {
  const [ours = [], go = []] = [results[0], results[sides.indexOf('Go')]];
  const titles: Partial<Record<Job, string>> = {
    write: `a write of 100 bytes, at ${writesPerSecond} a second`,
    join: `a joiner fetches ${entries.toLocaleString('en')} entries`,
  };
  const cells = (figure: string, unit: keyof typeof UNITS): string[] => {
    const read = (runs: readonly Figures[]): number[] =>
      runs.map((figures) => (figures[figure] ?? NaN) / UNITS[unit]);
    const ratio = medianText(ratiosOf(read(ours), read(go)), '', ratioText);
    return [medianText(read(ours), unit), Number(ratio) > 1 ? `**${ratio}**` : ratio];
  };
  return {
    title: 'For the performance page',
    columns: ['job', 'bytes', 'ratio to Go', 'CPU time', 'ratio', 'until all know', 'ratio'],
    rows: jobs.map((job) => [
      titles[job] ?? ROWS[job][0],
      ...cells(`${job} bytes`, 'kB'),
      ...cells(`${job} cpuMs`, 'ms'),
      ...cells(`${job} knownMs`, 'ms'),
    ]),
  };
}
