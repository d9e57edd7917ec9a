import { existsSync } from 'node:fs';

import { LAST_RELEASE } from '../../testkit/released.ts';
import type { Command, CommandValues } from '../../testkit/report/command.ts';
import { numberOf, numbersOf, UsageError } from '../../testkit/report/command.ts';
import type { ReportTable } from '../../testkit/report/report.ts';
import { tableText } from '../../testkit/report/report.ts';
import { brokerVersion } from '../brokers/server.ts';
import { chosen, main } from '../framework/command.ts';
import { installPackages } from '../framework/install.ts';
import { RUNS, runsOf } from '../framework/runs.ts';
import { busyHostTable } from './busy-host.ts';
import { replicasTable } from './replicas.ts';
import { startTables } from './starts.ts';
import type { Start } from './usage.ts';
import { STARTS } from './usage.ts';

const SIDES = ['networkdb', 'Redis', LAST_RELEASE] as const;
const ROWS = [...(Object.keys(STARTS) as Start[]), 'busy', 'saves'] as const;

const COMMAND: Command = {
  name: 'npm run bench -- sizing',
  summary:
    'What large tables cost a new replica, and what a save costs many replicas. Needs Linux, Redis 7 and openssl.',
  help: `  --rows A,B      of ${ROWS.join(', ')} (default: all)
  --sides A,B     of ${SIDES.join(', ')} (default: the first two, which saves always has)
  --entries A,B   sessions in the table of a start (default: 100000)
  --bytes N       size of a session (default: 1000)
  --heaps A,B     for busy: limits of the heap in MiB, where 0 is Node's default (default: 0,256)
  --replicas A,B  for saves (default: 3,10,30)
  --saves N       saves in a run, after twice as many to warm up (default: 1500)
  --runs N        each figure is the median of so many runs, each in new processes (default: ${RUNS})`,
  options: {
    rows: { type: 'string' },
    sides: { type: 'string' },
    entries: { type: 'string' },
    bytes: { type: 'string' },
    heaps: { type: 'string' },
    replicas: { type: 'string' },
    saves: { type: 'string' },
    runs: { type: 'string' },
  },
  run,
};

async function run(values: CommandValues): Promise<number> {
  const named: readonly string[] = chosen(values, 'rows', ROWS, String) ?? ROWS;
  const rows = ROWS.filter((row) => named.includes(row));
  const sides = chosen(values, 'sides', SIDES, String) ?? SIDES.slice(0, 2);
  const counts = numbersOf(values, 'entries', [100_000], { min: 0, max: 1_000_000 });
  const bytes = numberOf(values, 'bytes', 1_000, { min: 50, max: 100_000 });
  const heapLimits = numbersOf(values, 'heaps', [0, 256], { min: 0, max: 65_536 });
  const replicas = numbersOf(values, 'replicas', [3, 10, 30], { min: 2, max: 100 });
  const saves = numberOf(values, 'saves', 1_500, { min: 1, max: 100_000 });
  const runs = runsOf(values);
  if (process.platform !== 'linux') throw new UsageError('this benchmark needs Linux');
  if (!existsSync('dist/index.js')) throw new UsageError('run npm run build first');
  const starts = rows.filter((row) => row !== 'busy' && row !== 'saves');
  const needsRedis = (starts.length > 0 && sides.includes('Redis')) || rows.includes('saves');
  console.log(
    `Node.js ${process.versions.node}${needsRedis ? `, ${await brokerVersion('redis')}` : ''}`,
  );
  const packages = needsRedis ? await installPackages('ioredis', 'benchmarks/brokers/package') : '';
  const print = (table: ReportTable): void => console.log(`\n${tableText(table)}`);
  for (const entries of starts.length > 0 ? counts : [])
    (await startTables(starts, { entries, bytes }, { sides, runs, packages })).forEach(print);
  if (rows.includes('busy')) print(await busyHostTable(counts, { bytes, heapLimits, runs }));
  if (rows.includes('saves'))
    print(await replicasTable(replicas, { bytes, saves, runs, packages }));
  return 0;
}

// An exit also ends the child processes, and removes their folders.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

await main(COMMAND);
