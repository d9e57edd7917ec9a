import type { Release } from '../../testkit/released.ts';
import type { ReportTable } from '../../testkit/report/report.ts';
import { takeTurns } from '../framework/runs.ts';
import { comparisonTable, rangeText, runsNote } from '../framework/summary.ts';
import { ourHolder } from './our-starts.ts';
import { redisHolder } from './redis-starts.ts';
import type { TableSize } from './sessions.ts';
import type { Start, StartCost } from './usage.ts';
import { STARTS } from './usage.ts';

/* What it costs a new process to get a large table. */

type Side = 'networkdb' | 'Redis' | Release;

interface Settings {
  readonly sides: readonly Side[];
  readonly runs: number;
  readonly packages: string;
}

/** `of` gives NaN for a figure that a start does not have. */
type Figure = readonly [name: string, unit: string, of: (cost: StartCost) => number];

const COMPARED: readonly Figure[] = [
  [
    'CPU time of both sides',
    's',
    ({ newcomer, sender }) => (newcomer.cpuMs + (sender?.cpuMs ?? 0)) / 1e3,
  ],
  ['ready after', 's', ({ readyMs }) => readyMs / 1e3],
  ['sent', 'MB', ({ newcomer, sender }) => (newcomer.sentBytes + Number(sender?.sentBytes)) / 1e6],
  ['peak memory', 'MB', ({ newcomer }) => newcomer.peakBytes / 1e6],
];

const FIGURES: readonly Figure[] = [
  ...COMPARED,
  ['heap', 'MB', ({ heapBytes }) => Number(heapBytes) / 1e6],
  ['CPU time of the new process', 's', ({ newcomer }) => newcomer.cpuMs / 1e3],
  ['CPU time of the sender', 's', ({ sender }) => Number(sender?.cpuMs) / 1e3],
  ['peak memory of the sender', 'MB', ({ sender }) => Number(sender?.peakBytes) / 1e6],
  ['longest turn', 'ms', ({ newcomer }) => Number(newcomer.turnMs)],
  ['longest turn of the sender', 'ms', ({ sender }) => Number(sender?.turnMs)],
  ['file', 'MB', ({ fileBytes }) => Number(fileBytes) / 1e6],
];

/** @returns a table that compares the sides, if there are several, and one with all figures of the first side */
export async function startTables(
  starts: readonly Start[],
  size: TableSize,
  { sides, runs, packages }: Settings,
): Promise<ReportTable[]> {
  const costs = await takeTurns(sides, runs, (side) => measure(side, starts, size, packages));
  const samplesOf = (start: number, [, , of]: Figure): number[][] =>
    costs.map((ofSide) => ofSide.map((ofRun) => of(ofRun[start]!)));
  const title = `${size.entries} sessions of ${size.bytes} B`;
  const own = {
    title: `${title}, on ${sides[0]!}`,
    columns: ['figure', ...starts.map((start) => STARTS[start])],
    rows: FIGURES.map((figure) => [
      figure[0],
      ...starts.map((_, at) => rangeText(samplesOf(at, figure)[0]!, figure[1])),
    ]),
    notes: [runsNote(runs)],
  };
  if (sides.length === 1) return [own];
  const rows = starts.flatMap((start, at) =>
    COMPARED.map((figure) => {
      const [name, unit] = figure;
      return { name: `${STARTS[start]}: ${name}`, unit, samples: samplesOf(at, figure) };
    }),
  );
  const measured = rows.filter(({ samples }) => samples[0]!.some(Number.isFinite));
  return [comparisonTable(title, sides, measured), own];
}

/** Fills a new holder, because its processor time counts too. @returns the cost of each start */
async function measure(
  side: Side,
  starts: readonly Start[],
  size: TableSize,
  packages: string,
): Promise<StartCost[]> {
  const holder = await (side === 'Redis'
    ? redisHolder(size, packages)
    : ourHolder(size, side === 'networkdb' ? undefined : side));
  const lacksFile = !starts.includes('empty') && starts.some((start) => start !== 'join');
  if (lacksFile) await holder.measure('empty');
  const costs: StartCost[] = [];
  for (const start of starts) costs.push(await holder.measure(start));
  await holder.stop();
  return costs;
}
