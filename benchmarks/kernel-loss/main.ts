import { execFileSync, spawnSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';

import type { CommandValues } from '../../testkit/report/command.ts';
import { numberOf, numbersOf, UsageError } from '../../testkit/report/command.ts';
import type { Cell } from '../../testkit/report/report.ts';
import { tableText } from '../../testkit/report/report.ts';
import { quantile } from '../../testkit/report/statistics.ts';
import { main } from '../framework/command.ts';
import { RUNS, runsOf, takeTurns } from '../framework/runs.ts';
import { rangeText, runsNote } from '../framework/summary.ts';
import type { Waits } from './waits.ts';
import { inSimulator, onKernel } from './waits.ts';

async function run(values: CommandValues): Promise<number> {
  const percents = numbersOf(values, 'loss', [1, 5, 10], { min: 1, max: 20 });
  const rounds = numberOf(values, 'rounds', 1_000, { min: 100, max: 100_000 });
  const runs = runsOf(values);
  // A new network namespace has no interface that is up.
  if (Object.keys(networkInterfaces()).length > 0) return runInNamespace();
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  const rows: Cell[][] = [];
  for (const percent of percents) {
    const sides = await takeTurns([onKernel, inSimulator], runs, (play, run) =>
      play(percent, rounds, run + 1),
    );
    const cells = (kind: keyof Waits): string[] =>
      sides.map((ofSide) =>
        rangeText(
          ofSide.map((waits) => quantile(waits[kind], 0.99)),
          'ms',
        ),
      );
    rows.push([`${percent} %`, ...cells('flush'), ...cells('call')]);
  }
  const columns = ['loss', 'a flush', 'simulated', 'a call', 'simulated'];
  console.log(
    tableText({ title: 'p99 under packet loss', columns, rows, notes: [runsNote(runs)] }),
  );
  return 0;
}

function runInNamespace(): number {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    throw new UsageError('the members get a network namespace, which needs Linux and root');
  return spawnSync('unshare', ['--net', ...process.argv], { stdio: 'inherit' }).status ?? 1;
}

await main({
  name: 'npm run bench -- loss',
  summary:
    'Flushes and calls while Linux drops packets, and the same in the simulator. Needs root, ip and nft.',
  help: `  --loss A,B    percent of all packets that are lost (default: 1,5,10, in about 20 minutes)
  --rounds N    flushes and calls in each run (default: 1000)
  --runs N      runs for each row (default: ${RUNS})`,
  options: { loss: { type: 'string' }, rounds: { type: 'string' }, runs: { type: 'string' } },
  run,
});
