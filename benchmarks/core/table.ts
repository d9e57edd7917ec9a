import type { ReportTable } from '../../testkit/report/report.ts';
import type { Figures } from '../framework/bench.ts';
import type { Comparison, Samples } from '../framework/summary.ts';
import {
  comparisonTable,
  medianOrNull,
  medianText,
  ratiosOf,
  ratioText,
} from '../framework/summary.ts';
import type { Estimate } from './noise.ts';
import { endsOf, standsOut, TOO_NOISY, verdictOf } from './noise.ts';
import type { Job, Plan } from './play.ts';
import { RARE_PER_SECOND } from './play.ts';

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
const AIMS_APART: Aims = {
  'write cpuMs': 0.5,
  'aged cpuMs': 1,
  'rare cpuMs': 0.7,
  'idle cpuMs': 0.8,
};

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
  aged: ['a write in aged processes', ...COSTS, KNOWN],
  rare: [`a write at ${RARE_PER_SECOND} a second, in aged processes`, ...COSTS, KNOWN],
  join: [
    'a joiner',
    ...COSTS,
    OWN_CPU,
    ['until it has the table', 'knownMs', 'ms'],
    ['its peak memory', 'peakBytes', 'MB'],
  ],
  idle: ['an idle second', ...COSTS, ['memory of all members', 'allBytes', 'MB']],
};

/**
 * A figure of each run. One that was measured directly has an interval without width. One that is a difference from the
 * idle cluster is NaN unless it stands out from the noise. A count may be zero, so it always stays.
 */
function estimatesOf(runs: readonly Figures[], figure: string, unit: Row[2]): Estimate[] {
  return runs.map((figures) => {
    const read = (key: string): number => (figures[key] ?? NaN) / UNITS[unit];
    const middle = read(figure);
    if (!hasNoise(figures, figure)) return { low: middle, middle, high: middle };
    const [low, high] = [read(`${figure} low`), read(`${figure} high`)];
    const estimate = { low, middle: Math.max(0, middle), high };
    return unit === '' || standsOut(estimate) ? estimate : { low: NaN, middle: NaN, high: NaN };
  });
}

function hasNoise(figures: Figures | undefined, figure: string): boolean {
  return figures?.[`${figure} low`] !== undefined;
}

/** The lowest or the highest ratio that the intervals allow, as the median of the runs. */
function ratioAt(
  end: 'low' | 'high',
  ours: readonly Estimate[],
  go: readonly Estimate[],
): number | null {
  return medianOrNull(ratiosOf(endsOf(ours, end), endsOf(go, end === 'low' ? 'high' : 'low')));
}

function aimText(aim: number | undefined, low: number | null, high: number | null): string {
  if (aim === undefined || low === null || high === null) return '';
  return `${aim}: ${high <= aim ? 'met' : low > aim ? 'missed' : 'within the noise'}`;
}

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
  const estimates = rows.map(([, figure, unit]) =>
    results.map((runs) => estimatesOf(runs, figure, unit)),
  );
  const compared = rows.map(([name, , unit], at): Comparison => {
    const samples = estimates[at]!.map((runs) => endsOf(runs, 'middle'));
    return { name, unit, isCount: unit === '', samples };
  });
  const title = `The core jobs among ${size} members in ${processes} processes`;
  const table = comparisonTable(title, sides, compared);
  const go = sides.indexOf('Go');
  const cellsOf = ([, figure, unit]: Row, at: number): ReportTable['rows'][number] => {
    const [ours = [], ...peers] = estimates[at]!;
    const cells = [...table.rows[at]!];
    const isNoisy = hasNoise(results[0]?.[0], figure);
    if (isNoisy) {
      // The cells are the name, ours, the figure and the ratio of each peer, and the result.
      for (const column of sides.keys().map((side) => 2 * side || 1)) cells[column] ||= TOO_NOISY;
      if (peers.length > 0) cells[cells.length - 1] = verdictOf(ours, peers);
    }
    if (go < 1) return cells;
    const [low, high] = [
      ratioAt('low', ours, peers[go - 1]!),
      ratioAt('high', ours, peers[go - 1]!),
    ];
    const hasInterval = isNoisy && unit !== '' && low !== null && high !== null;
    const aim = (processes === size ? AIMS_APART : AIMS)[figure];
    return [
      ...cells,
      hasInterval ? `${ratioText(low)}–${ratioText(high)}` : '',
      aimText(aim, low, high),
    ];
  };
  const more = go < 1 ? [] : ['ratio to Go within the noise', 'aim beside Go'];
  return { ...table, columns: [...table.columns, ...more], rows: rows.map(cellsOf) };
}

/** The table of `benchmarks/README.md`: our medians, and their ratios to Go. Those that we lose are bold. */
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
    const read = (runs: readonly Figures[]): Samples =>
      endsOf(estimatesOf(runs, figure, unit), 'middle');
    const ratio = medianText(ratiosOf(read(ours), read(go)), '', ratioText);
    const absent = hasNoise(ours[0], figure) ? TOO_NOISY : '';
    return [
      medianText(read(ours), unit) || absent,
      Number(ratio) > 1 ? `**${ratio}**` : ratio || absent,
    ];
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
