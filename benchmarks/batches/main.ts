import { fileURLToPath } from 'node:url';

import type { CommandValues } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { main } from '../framework/command.ts';
import { play } from '../framework/programs.ts';
import { RUNS, runsOf, takeTurns } from '../framework/runs.ts';
import { comparisonTable } from '../framework/summary.ts';
import { FIGURES, SIDES } from './measure.ts';

const PLAYER = fileURLToPath(new URL('./player.ts', import.meta.url));
const SIZES = [3, 10_000];

async function run(values: CommandValues): Promise<number> {
  for (const size of SIZES) {
    const results = await takeTurns(SIDES, runsOf(values), (name) =>
      play({ name, program: process.execPath, args: [PLAYER] }, name, { size, budgetMs: 0 }),
    );
    const rows = Object.entries(FIGURES).map(([figure, [name, unit]]) => ({
      name,
      unit,
      samples: results.map((runs) => runs.map((figures) => figures[figure] ?? NaN)),
    }));
    const title = `Changes of ${size.toLocaleString('en')} writes`;
    console.log(tableText(comparisonTable(title, SIDES, rows)));
  }
  return 0;
}

await main({
  name: 'npm run bench -- batches',
  summary: 'The cost of network.batch(), beside the same writes made singly.',
  help: `  --runs N   runs of each side (default: ${RUNS})`,
  options: { runs: { type: 'string' } },
  run,
});
