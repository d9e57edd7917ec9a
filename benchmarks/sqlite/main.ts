import { fileURLToPath } from 'node:url';

import type { CommandValues } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { chosen, main } from '../framework/command.ts';
import { play } from '../framework/programs.ts';
import { RUNS, runsOf, takeTurns } from '../framework/runs.ts';
import { medianText, rangeText, ratiosOf, ratioText, runsNote } from '../framework/summary.ts';
import { JOBS } from './measure.ts';

const PLAYER = fileURLToPath(new URL('./player.ts', import.meta.url));
const SIZES = [1_000, 100_000];
const PEERS = [0, 2];
const KINDS = ['owned', 'lasting'];

async function run(values: CommandValues): Promise<number> {
  const sizes = chosen(values, 'sizes', SIZES, String) ?? SIZES;
  const parts = (values['calls'] as string | undefined)?.split(',');
  const player = { name: 'all', program: process.execPath, args: [PLAYER] };
  for (const peers of chosen(values, 'peers', PEERS, String) ?? PEERS) {
    const results = await takeTurns(sizes, runsOf(values), (size) =>
      play(player, `${peers}`, { size, budgetMs: 0, parts }),
    );
    const cellsOf = (job: string): string[] =>
      results.flatMap((runs) => {
        const samplesOf = (side: string) => runs.map((figures) => figures[`${side} ${job}`] ?? NaN);
        const theirs = samplesOf('sqlite');
        const ratios = KINDS.map((kind) =>
          rangeText(ratiosOf(samplesOf(kind), theirs), '', ratioText),
        );
        return [medianText(theirs, 'µs'), ...ratios];
      });
    const rows = Object.keys(JOBS).map((job) => [job, ...cellsOf(job)]);
    const columns = sizes.flatMap((size) => [
      `SQLite, ${size.toLocaleString('en')} entries`,
      ...KINDS,
    ]);
    console.log(
      tableText({
        title: `${peers === 0 ? 'A lone member' : `A member with ${peers} peers`}: CPU time, to SQLite's`,
        columns: ['call', ...columns],
        rows: rows.filter(([, first]) => first !== ''),
        notes: [runsNote(runsOf(values))],
      }),
    );
  }
  return 0;
}

await main({
  name: 'npm run bench -- sqlite',
  summary: "The CPU time of a table's calls, beside node:sqlite in memory.",
  help: [
    `  --runs N        runs of each size (default: ${RUNS})`,
    `  --sizes LIST    entries, of ${SIZES.join(', ')} (default: both)`,
    `  --peers LIST    other members, of ${PEERS.join(', ')} (default: both)`,
    '  --calls LIST    only the calls whose names have one of these words',
  ].join('\n'),
  options: {
    runs: { type: 'string' },
    sizes: { type: 'string' },
    peers: { type: 'string' },
    calls: { type: 'string' },
  },
  run,
});
