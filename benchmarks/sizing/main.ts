import { RELEASES } from '../../testkit/released.ts';
import type { Command, CommandValues } from '../../testkit/report/command.ts';
import { numberOf, numbersOf, readValues, UsageError } from '../../testkit/report/command.ts';
import type { Cell } from '../../testkit/report/report.ts';
import { tableText } from '../../testkit/report/report.ts';
import { median } from '../../testkit/report/statistics.ts';
import { brokerVersion } from '../brokers/server.ts';
import { installPackages } from '../framework/install.ts';
import { busyHostTable } from './busy-host.ts';
import { ourHolder } from './our-starts.ts';
import { redisHolder } from './redis-starts.ts';
import { replicasTable } from './replicas.ts';
import type { Holder, Start, StartCost } from './usage.ts';
import { STARTS } from './usage.ts';

const SIDES = ['networkdb', 'Redis', ...RELEASES.slice(-1)] as const;
const ROWS = [...(Object.keys(STARTS) as Start[]), 'busy', 'saves'] as const;

/** NaN stands for a figure that a start does not have. */
const FIGURES: Readonly<Record<string, (cost: StartCost) => number>> = {
  'CPU time of both sides, s': ({ newcomer, sender }) =>
    (newcomer.cpuMs + (sender?.cpuMs ?? 0)) / 1e3,
  'CPU time of the sender, s': ({ sender }) => Number(sender?.cpuMs) / 1e3,
  'ready after, s': ({ readyMs }) => readyMs / 1e3,
  'sent, MB': ({ newcomer, sender }) => (newcomer.sentBytes + Number(sender?.sentBytes)) / 1e6,
  'heap, MB': ({ heapBytes }) => Number(heapBytes) / 1e6,
  'peak memory, MB': ({ newcomer }) => newcomer.peakBytes / 1e6,
  'peak memory of the sender, MB': ({ sender }) => Number(sender?.peakBytes) / 1e6,
  'longest turn, ms': ({ newcomer }) => Number(newcomer.turnMs),
  'longest turn of the sender, ms': ({ sender }) => Number(sender?.turnMs),
  'file, MB': ({ fileBytes }) => Number(fileBytes) / 1e6,
};

const COMMAND: Command = {
  name: 'npm run bench:sizing',
  summary:
    'What large tables cost a new replica, and what a save costs many replicas. Needs Linux, Redis 7 and openssl.',
  help: `  --rows A,B      of ${ROWS.join(', ')} (default: all)
  --sides A,B     of ${SIDES.join(', ')} (default: the first two, which saves always has)
  --entries A,B   sessions in the table of a start (default: 100000)
  --bytes N       size of a session (default: 1000)
  --heaps A,B     for busy: limits of the heap in MiB, where 0 is Node's default (default: 0,256)
  --replicas A,B  for saves (default: 3,10,30)
  --saves N       saves in a run, after twice as many to warm up (default: 1500)
  --runs N        each figure is the median of so many runs (default: 3)`,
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
  const rows: readonly (typeof ROWS)[number][] = namesOf(values, 'rows', ROWS) ?? ROWS;
  const sides = namesOf(values, 'sides', SIDES) ?? SIDES.slice(0, 2);
  const counts = numbersOf(values, 'entries', [100_000], { min: 0, max: 1_000_000 });
  const bytes = numberOf(values, 'bytes', 1_000, { min: 50, max: 100_000 });
  const heapLimits = numbersOf(values, 'heaps', [0, 256], { min: 0, max: 65_536 });
  const replicas = numbersOf(values, 'replicas', [3, 10, 30], { min: 2, max: 100 });
  const saves = numberOf(values, 'saves', 1_500, { min: 1, max: 100_000 });
  const runs = numberOf(values, 'runs', 3, { min: 1, max: 100 });
  if (process.platform !== 'linux') throw new UsageError('this benchmark needs Linux');
  const starts = rows.filter((row) => row !== 'busy' && row !== 'saves');
  const needsRedis = (starts.length > 0 && sides.includes('Redis')) || rows.includes('saves');
  console.log(
    `Node.js ${process.versions.node}${needsRedis ? `, ${await brokerVersion('redis')}` : ''}`,
  );
  const packages = needsRedis ? await installPackages('ioredis', 'benchmarks/brokers/package') : '';
  for (const entries of starts.length > 0 ? counts : []) {
    const size = { entries, bytes };
    const holders: Holder[] = [];
    for (const side of sides) {
      if (side === 'Redis') holders.push(await redisHolder(size, packages));
      else holders.push(await ourHolder(size, side === 'networkdb' ? undefined : side));
    }
    const lacksFile = !starts.includes('empty') && starts.some((start) => start !== 'join');
    if (lacksFile) for (const holder of holders) await holder.measure('empty');
    const columns = ['', ...sides, ...sides.slice(1).map((side) => `ratio to ${side}`)];
    for (const start of starts) {
      const title = `${entries} sessions of ${bytes} B: ${STARTS[start]}`;
      console.log(`\n${tableText({ title, columns, rows: await compare(holders, start, runs) })}`);
    }
    for (const holder of holders) await holder.stop();
  }
  if (rows.includes('busy'))
    console.log(`\n${tableText(await busyHostTable(counts, { bytes, heapLimits, runs }))}`);
  if (rows.includes('saves'))
    console.log(`\n${tableText(await replicasTable(replicas, { bytes, saves, runs, packages }))}`);
  return 0;
}

/** The sides take turns. @returns a row for each figure that the first side has */
async function compare(holders: readonly Holder[], start: Start, runs: number): Promise<Cell[][]> {
  const costs = holders.map((): StartCost[] => []);
  for (let done = 0; done < runs; done += 1)
    for (const [at, holder] of holders.entries()) costs[at]!.push(await holder.measure(start));
  return Object.entries(FIGURES).flatMap(([name, figure]) => {
    const [first = NaN, ...others] = costs.map((ofSide) => median(ofSide.map(figure)));
    return Number.isNaN(first)
      ? []
      : [[name, first, ...others, ...others.map((other) => first / other)]];
  });
}

/** The names given for an option, in the order of `all`. */
function namesOf<Name extends string>(
  values: CommandValues,
  option: string,
  all: readonly Name[],
): Name[] | undefined {
  const given = (values[option] as string | undefined)?.split(',');
  const unknown = given?.find((name) => !all.includes(name as Name));
  if (unknown !== undefined)
    throw new UsageError(`--${option} takes ${all.join(', ')}, not ${unknown}`);
  return given && all.filter((name) => given.includes(name));
}

// An exit also ends the child processes, and removes their folders.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

try {
  const values = readValues(COMMAND, process.argv.slice(2));
  if (values['help'] === true)
    console.log(`${COMMAND.name}\n\n${COMMAND.summary}\n\n${COMMAND.help}`);
  else process.exitCode = await COMMAND.run(values);
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  console.error(error.message);
  process.exit(2);
}
