import { execFileSync } from 'node:child_process';

import type { CommandValues } from '../testkit/report/command.ts';
import { tableText } from '../testkit/report/report.ts';
import { main } from './framework/command.ts';
import { installPackages } from './framework/install.ts';
import { runsOf, takeTurns } from './framework/runs.ts';
import { comparisonTable } from './framework/summary.ts';

/** A run is short, so more of them cost little. */
const IMPORT_RUNS = 25;
const PROBE = `const before = process.cpuUsage();
await import(process.argv[1]);
const { user, system } = process.cpuUsage(before);
console.log((user + system) / 1000);`;

function importMs(name: string, cwd: string): number {
  return Number(
    execFileSync(process.execPath, ['--input-type=module', '--eval', PROBE, name], { cwd }),
  );
}

async function run(values: CommandValues): Promise<number> {
  const runs = runsOf(values, IMPORT_RUNS);
  const packages = await installPackages('ioredis', 'benchmarks/rate-limit/package');
  const sides = ['networkdb', 'ioredis'];
  const samples = await takeTurns(sides, runs, (name) =>
    importMs(name, name === 'networkdb' ? '.' : packages),
  );
  const row = { name: 'importing the package, CPU time', unit: 'ms', samples };
  console.log(tableText(comparisonTable('Import', sides, [row])));
  return 0;
}

await main({
  name: 'npm run bench -- import',
  summary: 'The processor time of importing the built package in a new process, beside ioredis.',
  help: `  --runs N   imports of each package (default: ${IMPORT_RUNS})`,
  options: { runs: { type: 'string' } },
  run,
});
