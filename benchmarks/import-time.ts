import { execFileSync } from 'node:child_process';

import { installPackages } from './framework/install.ts';

/*
 * The processor time of importing the built package, beside ioredis: new processes in turns, and the median of each.
 *
 *   npm run bench:import
 */

const RUNS = 75;
const PROBE = `const before = process.cpuUsage();
await import(process.argv[1]);
const { user, system } = process.cpuUsage(before);
console.log((user + system) / 1000);`;

function importMs(name: string, cwd: string): number {
  return Number(
    execFileSync(process.execPath, ['--input-type=module', '--eval', PROBE, name], { cwd }),
  );
}

const peers = await installPackages('ioredis', 'benchmarks/rate-limit/package');
const runs = Array.from(
  { length: RUNS },
  () => [importMs('networkdb', '.'), importMs('ioredis', peers)] as const,
);
const median = (side: 0 | 1): number =>
  runs.map((run) => run[side]).sort((a, b) => a - b)[RUNS >> 1]!;
console.log(
  `import: ${median(0).toFixed(0)} ms, ioredis ${median(1).toFixed(0)} ms, ratio ${(median(0) / median(1)).toFixed(2)}`,
);
