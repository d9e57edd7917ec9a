import type { Plain, Task } from '../../framework/experiment.ts';
import type { Aim, Cell, Report, ReportTable } from '../../../testkit/report/report.ts';
import type { Share } from '../../../testkit/report/statistics.ts';
import { ratioOfSums } from '../../../testkit/report/statistics.ts';
import { CONFIGURATIONS, PAPER_SWIM } from './configurations.ts';
import type { CrashInput, CrashOutcome } from './crash.ts';
import type { CrashRun } from './crash-report.ts';
import { crashAims, crashTable, tuningTable } from './crash-report.ts';
import type { DistressInput, DistressOutcome, FalseAlarms } from './distress.ts';

interface DistressRun {
  readonly input: DistressInput;
  readonly outcome: DistressOutcome;
}

/** Builds the report. */
export function reportLifeguard(tasks: readonly Task[], outcomes: readonly Plain[]): Report {
  const distress: DistressRun[] = [];
  const crashes: CrashRun[] = [];
  for (const [at, { input }] of tasks.entries()) {
    const outcome = outcomes[at];
    if ((input as CrashInput | DistressInput).kind === 'crash') {
      crashes.push({ input: input as CrashInput, outcome: outcome as CrashOutcome });
    } else {
      distress.push({ input: input as DistressInput, outcome: outcome as DistressOutcome });
    }
  }
  const messages = distress.filter(({ input }) => input.fault === 'messages');
  const alarmsOf = (row: string): Cell =>
    messages.length === 0 ? null : percent(shareOfSwim(messages, row, 'aboutHealthy'));
  const tables = [
    alarmTable(messages),
    everybodyTable(messages),
    loadTable(messages),
    loopTable(distress.filter(({ input }) => input.fault === 'loop')),
    ...(crashes.length > 0 ? [crashTable(crashes), tuningTable(crashes, alarmsOf)] : []),
    cellTable(messages),
  ];
  return {
    tables: tables.filter(({ rows }) => rows.length > 0),
    aims: aimsOf(messages, crashes),
  };
}

function alarmTable(runs: readonly DistressRun[]): ReportTable {
  const rows = rowsIn(runs).map(({ name, paper }): Cell[] => [
    name,
    sum(runs, name, 'aboutHealthy'),
    sum(runs, name, 'amongHealthy'),
    percent(shareOfSwim(runs, name, 'aboutHealthy')),
    paper && percentOf(paper.all, PAPER_SWIM.all),
    percent(shareOfSwim(runs, name, 'amongHealthy')),
    paper && percentOf(paper.healthy, PAPER_SWIM.healthy),
    paper && paper.all,
    paper && paper.healthy,
  ]);
  const first = runs[0]?.input;
  return {
    title: `False alarms among ${first?.nodes ?? 0} members, messages held`,
    columns: [
      'row',
      'FP',
      'FP-',
      'FP % of SWIM',
      'paper',
      'FP- %',
      'paper ',
      'paper: FP',
      'paper: FP-',
    ],
    rows,
    notes: [
      'FP: failure reports about healthy (never slow) members, by any member. FP-: those made by healthy members.',
      'Brackets show 95 % confidence intervals over cells and seeds.',
      `A stalled member sends and receives nothing, then reads one packet every ${first?.readMs ?? 0} ms; its timers keep running.`,
      "The paper's rows gossip only on the 200 ms tick. Ours gossip after 2 ms.",
    ],
  };
}

/** The other definition: slow members count as running, so that every report is a false alarm. */
function everybodyTable(runs: readonly DistressRun[]): ReportTable {
  return {
    title: 'The same, including reports about slow members',
    columns: ['row', 'FP', '% of SWIM', 'paper'],
    rows: rowsIn(runs).map(({ name, paper }): Cell[] => [
      name,
      sum(runs, name, 'all'),
      percent(shareOfSwim(runs, name, 'all')),
      paper && percentOf(paper.all, PAPER_SWIM.all),
    ]),
    notes: [
      'FP: all failure reports. In every row, a member that is silent beyond the suspicion timeout is reported ' +
        'as if it had crashed.',
      "No detector that finds a crash in 12 s can reach the paper's 1.53 % by this count, so the paper must have " +
        'excluded slow members.',
    ],
  };
}

function loadTable(runs: readonly DistressRun[]): ReportTable {
  const of = (name: string, field: 'packets' | 'bytes'): number =>
    (100 * sum(runs, name, field)) / sum(runs, 'SWIM', field);
  return {
    title: 'Load in the same runs, % of SWIM',
    columns: ['row', 'packets', 'bytes', 'paper: messages', 'paper: bytes', 'overflowed packets'],
    rows: rowsIn(runs).map(({ name }): Cell[] => {
      const paper: Cell[] = name === 'Lifeguard' ? [110.59, 97.97] : [null, null];
      return [
        name,
        of(name, 'packets'),
        of(name, 'bytes'),
        ...paper,
        sum(runs, name, 'overflowed'),
      ];
    }),
    notes: ["Overflowed: packets dropped because a stalled member's 2 MiB buffer was full."],
  };
}

function loopTable(runs: readonly DistressRun[]): ReportTable {
  const first = runs[0]?.input;
  const cell =
    first === undefined ? '' : `D ${first.stillMs}, I ${first.runMs}, C ${first.distressed}`;
  return {
    title: `The same with timers and input frozen together: ${cell}`,
    columns: ['row', 'FP', 'FP-', 'all failure reports'],
    rows: rowsIn(runs).map(({ name }): Cell[] => [
      name,
      sum(runs, name, 'aboutHealthy'),
      sum(runs, name, 'amongHealthy'),
      sum(runs, name, 'all'),
    ]),
    notes: [
      'This is how a Node process stalls. It reads pending input before it suspects another member.',
    ],
  };
}

function cellTable(runs: readonly DistressRun[]): ReportTable {
  const rows = rowsIn(runs).map(({ name }) => name);
  const cells = new Map<string, DistressRun[]>();
  for (const run of runs) {
    const { stillMs, runMs, distressed } = run.input;
    const key = `${stillMs} ${runMs} ${distressed}`;
    cells.set(key, [...(cells.get(key) ?? []), run]);
  }
  return {
    title: 'FP by cell: C members stall for D ms and run for I ms',
    columns: ['D', 'I', 'C', ...rows],
    rows: [...cells].map(([key, inCell]): Cell[] => [
      ...key.split(' ').map(Number),
      ...rows.map((name) => sum(inCell, name, 'aboutHealthy')),
    ]),
  };
}

function aimsOf(runs: readonly DistressRun[], crashes: readonly CrashRun[]): Aim[] {
  const aims: Aim[] = [];
  const hasRow = (name: string): boolean => runs.some((r) => r.input.configuration === name);
  const add = (name: string, field: keyof FalseAlarms, what: string, limit: number): void => {
    if (!hasRow(name) || !hasRow('SWIM')) return;
    const base = sum(runs, 'SWIM', field);
    const { share } = shareOfSwim(runs, name, field);
    aims.push({
      what,
      ours: base === 0 ? null : 100 * share,
      peer: field === 'amongHealthy' ? 1.89 : 1.53,
      aim: `<= ${limit} % of SWIM${field === 'amongHealthy' ? ', full grid' : ''}`,
      isMet: isTooSmall(runs, field, base) ? null : 100 * share <= limit,
    });
  };
  add('ours', 'aboutHealthy', 'false alarms about members that were never slow, % of SWIM', 1);
  add('ours', 'all', 'false alarms about any member, including slow ones, % of SWIM', 1);
  add('ours', 'amongHealthy', 'false alarms among members that were never slow, % of SWIM', 1.9);
  add(
    'ours-4',
    'aboutHealthy',
    'false alarms at alpha 4 about members that were never slow, % of SWIM',
    1.53,
  );
  add(
    'ours-4',
    'all',
    'false alarms at alpha 4 about any member, including slow ones, % of SWIM',
    1.53,
  );
  return [...aims, ...crashAims(crashes)];
}

/** With fewer false alarms in the SWIM baseline, percentages of it are meaningless. */
const LEAST_ALARMS = 20;
/** Cells in the paper's full grid. The FP- aim applies only to the full grid. */
const FULL_GRID_CELLS = 9 * 7 * 5;

function isTooSmall(runs: readonly DistressRun[], field: keyof FalseAlarms, base: number): boolean {
  if (base < LEAST_ALARMS) return true;
  if (field !== 'amongHealthy') return false;
  const cells = runs.map(({ input: i }) => [i.stillMs, i.runMs, i.distressed].join(' '));
  return new Set(cells).size < FULL_GRID_CELLS;
}

function rowsIn(runs: readonly DistressRun[]): typeof CONFIGURATIONS {
  return CONFIGURATIONS.filter(({ name }) => runs.some((r) => r.input.configuration === name));
}

type Counted = Exclude<keyof DistressOutcome, symbol>;

function sum(runs: readonly DistressRun[], name: string, field: Counted): number {
  return runs
    .filter(({ input }) => input.configuration === name)
    .reduce((total, { outcome }) => total + outcome[field], 0);
}

function shareOfSwim(runs: readonly DistressRun[], name: string, field: Counted): Share {
  const trialOf = ({ input: i }: DistressRun): string =>
    [i.stillMs, i.runMs, i.distressed, i.seed].join(' ');
  const bases = new Map(
    runs
      .filter(({ input }) => input.configuration === 'SWIM')
      .map((run) => [trialOf(run), run.outcome[field]]),
  );
  return ratioOfSums(
    runs
      .filter(({ input }) => input.configuration === name)
      .map((run) => ({ ours: run.outcome[field], base: bases.get(trialOf(run)) ?? 0 })),
  );
}

function percent({ share, low, high }: Share): Cell {
  if (!Number.isFinite(share)) return null;
  const shown = [share, low, high].map((each) => (100 * each).toFixed(1));
  return `${shown[0]} (${shown[1]} to ${shown[2]})`;
}

function percentOf(part: number, whole: number): number {
  return (100 * part) / whole;
}
