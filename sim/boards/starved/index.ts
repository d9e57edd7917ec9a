import type { Board, Plain, Task } from '../../framework/board.ts';
import { numberOf } from '../../../testkit/report/command.ts';
import type { Aim, Cell, Report } from '../../../testkit/report/report.ts';
import { verdict } from '../../../testkit/report/report.ts';
import { mean, median } from '../../../testkit/report/statistics.ts';
import { entryBytes } from '../../tables/entries.ts';
import type { StarvedInput, StarvedOutcome } from './play.ts';
import { playStarved } from './play.ts';

/** Restarts on a machine that is short of CPU. */

/** The fewest restarts that give a meaningful median. */
const ENOUGH = 10;

/** Compares CPU-starved members with idle ones. */
export const starved: Board = {
  name: 'starved',
  summary: 'restarts of CPU-starved members: sync time and table traffic',
  help: `  --nodes N       members (default 12)
  --entries N     entries in the table (default 4400, 1 MB)
  --restarts N    restarts in a cluster, one every 20 s (default 10)
  --seeds N       clusters (default 2)
`,
  options: {
    nodes: { type: 'string' },
    entries: { type: 'string' },
    restarts: { type: 'string' },
    seeds: { type: 'string' },
  },
  plan(values, seed): readonly Task[] {
    const nodes = numberOf(values, 'nodes', 12, { min: 3, max: 100 });
    const entries = numberOf(values, 'entries', 4_400, { min: 1, max: 100_000 });
    const restarts = numberOf(values, 'restarts', 10, { min: 1, max: 1_000 });
    const runs = numberOf(values, 'seeds', 2, { min: 1, max: 1_000 });
    return [false, true].flatMap((isStarved) =>
      Array.from({ length: runs }, (_, at): Task => {
        const title = `${nodes} ${isStarved ? 'starved' : 'idle'} members`;
        return { title, input: { isStarved, nodes, entries, restarts, seed: seed + at } };
      }),
    );
  },
  async play(input, tell): Promise<Plain> {
    return (await playStarved(input as unknown as StarvedInput, tell)) as unknown as Plain;
  },
  report(tasks, outcomes) {
    const inputs = tasks.map(({ input }) => input as unknown as StarvedInput);
    return starvedReport(inputs, outcomes as unknown as readonly StarvedOutcome[]);
  },
};

/** Builds the report. */
export function starvedReport(
  inputs: readonly StarvedInput[],
  outcomes: readonly StarvedOutcome[],
): Report {
  const rowOf = (isStarved: boolean): Cell[] => {
    const played = outcomes.filter((_, at) => inputs[at]?.isStarved === isStarved);
    const seconds = played.flatMap(({ joinMs }) => joinMs).map((ms) => ms / 1000);
    const tables = played.flatMap(({ joinerTables }) => joinerTables);
    return [
      ...[isStarved ? 'starved' : 'idle', seconds.length],
      ...[median(seconds), Math.max(...seconds)],
      ...[median(tables), Math.max(...tables)],
      mean(played.map(({ tablesPerRestart }) => tablesPerRestart)),
    ];
  };
  const starvedRow = rowOf(true);
  const [, restarts, waitS, , , mostTables] = starvedRow as [string, ...number[]];
  const isEnough = (restarts ?? 0) >= ENOUGH;
  const aim = (what: string, ours: number | undefined, most: number, unit: string): Aim => ({
    ...{ what, ours: ours ?? null, peer: null, aim: `at most ${most} ${unit}` },
    isMet: verdict((ours ?? Infinity) <= most, isEnough),
  });
  const [input] = inputs;
  const megabytes = ((input?.entries ?? 0) * entryBytes('node0')) / 1e6;
  return {
    tables: [
      {
        title: `Restarts among ${input?.nodes ?? 0} members with ${megabytes.toFixed(1)} MB of tables`,
        columns: [
          ...['members', 'restarts', 'wait for the tables, median s', 'longest s'],
          ...[
            'table copies sent by a restarted member, median',
            'most',
            'table copies sent by all members per restart',
          ],
        ],
        rows: [rowOf(false), starvedRow],
        notes: [
          'A starved member runs for 3 of each 100 ms and sends 100 KB a second. One is killed every 20 s.',
        ],
      },
    ],
    aims: [
      aim('starved members: median wait for the tables', waitS, 10, 's'),
      aim('starved members: table copies sent by a restarted member', mostTables, 3, 'tables'),
    ],
    plots: [],
  };
}
