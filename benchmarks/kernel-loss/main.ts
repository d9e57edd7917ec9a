import { execFileSync, spawnSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';

import type { CommandValues } from '../../testkit/report/command.ts';
import { numberOf, numbersOf, UsageError } from '../../testkit/report/command.ts';
import type { Cell } from '../../testkit/report/report.ts';
import { tableText } from '../../testkit/report/report.ts';
import { quantile } from '../../testkit/report/statistics.ts';
import { main, shown } from '../service/command.ts';
import type { Waits } from './waits.ts';
import { inSimulator, onKernel } from './waits.ts';

async function run(values: CommandValues): Promise<number> {
  const percents = numbersOf(values, 'loss', [1, 5, 10], { min: 1, max: 20 });
  const rounds = numberOf(values, 'rounds', 1_000, { min: 100, max: 100_000 });
  const runs = numberOf(values, 'runs', 5, { min: 1, max: 20 });
  // A new network namespace has no interface that is up.
  if (Object.keys(networkInterfaces()).length > 0) return runInNamespace();
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  const rows: Cell[][] = [];
  for (const percent of percents) {
    const [real, simulated]: [Waits[], Waits[]] = [[], []];
    for (let seed = 1; seed <= runs; seed += 1) {
      real.push(await onKernel(percent, rounds));
      simulated.push(await inSimulator(percent, rounds, seed));
    }
    const cells = (kind: keyof Waits): string[] => [p99Of(real, kind), p99Of(simulated, kind)];
    rows.push([`${percent} %`, ...cells('flush'), ...cells('call')]);
  }
  const title = `p99 in ms: the median of ${runs} runs, and their range`;
  const columns = ['loss', 'a flush', 'simulated', 'a call', 'simulated'];
  console.log(tableText({ title, columns, rows }));
  return 0;
}

function runInNamespace(): number {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    throw new UsageError('the members get a network namespace, which needs Linux and root');
  return spawnSync('unshare', ['--net', ...process.argv], { stdio: 'inherit' }).status ?? 1;
}

function p99Of(runs: readonly Waits[], kind: keyof Waits): string {
  const p99s = runs.map((waits) => quantile(waits[kind], 0.99));
  return `${shown(quantile(p99s, 0.5))} (${shown(Math.min(...p99s))} to ${shown(Math.max(...p99s))})`;
}

await main({
  name: 'npm run bench:loss',
  summary:
    'Flushes and calls while Linux drops packets, and the same in the simulator. Needs root, ip and nft.',
  help: `  --loss A,B    percent of all packets that are lost (default: 1,5,10, in about 20 minutes)
  --rounds N    flushes and calls in each run (default: 1000)
  --runs N      runs for each row (default: 5)`,
  options: { loss: { type: 'string' }, rounds: { type: 'string' }, runs: { type: 'string' } },
  run,
});
