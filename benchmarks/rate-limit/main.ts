import { Child } from '../../testkit/child.ts';
import type { CommandValues } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import type { Server } from '../brokers/server.ts';
import { startWithTls } from '../brokers/server.ts';
import { main } from '../framework/command.ts';
import { installPackages } from '../framework/install.ts';
import { RUNS, runsOf, takeTurns } from '../framework/runs.ts';
import { comparisonTable } from '../framework/summary.ts';
import type { Order, Told } from './messages.ts';

/* Processor time counts all replicas, their pacing timers and the server. */

const SIDES = ['networkdb', 'Redis'];
const REPLICAS = 4;
const LIMIT = 100;

interface Load {
  readonly clients: number;
  readonly rate: number;
  readonly durationMs: number;
}

const MANY_CLIENTS: Load = { clients: 1_000, rate: 2_000, durationMs: 4_000 };
const SLOW_BURST: Load = { clients: 1, rate: 200, durationMs: 1_000 };
const FAST_BURST: Load = { clients: 1, rate: 2_000, durationMs: 500 };

const ROWS = [
  ['cpuMicros', 'CPU time of a request, at 2,000 a second', 'µs'],
  ['waitMicros', 'wait for the decision', 'µs'],
  ['passedSlowly', `passed of a limit of ${LIMIT}, at 200 a second`, ''],
  ['passedFast', `passed of a limit of ${LIMIT}, at 2,000 a second`, ''],
] as const;

type Replica = Child<Order, Told>;

/** Starts the replicas of one side, warms them up, and plays each load. */
async function measure(
  side: string,
  packages: string,
): Promise<Record<(typeof ROWS)[number][0], number>> {
  const redis = side === 'Redis' ? await startWithTls('redis') : null;
  const replicas: Replica[] = [];
  try {
    let port = redis?.port ?? 0;
    while (replicas.length < REPLICAS) {
      const args = [redis ? 'redis' : 'ours', `${port}`, packages, redis?.certificate ?? ''];
      const replica = Child.node<Order, Told>(new URL('./replica.js', import.meta.url), args);
      replicas.push(replica);
      const told = await replica.next();
      if (port === 0 && 'port' in told) port = told.port;
    }
    await play(replicas, redis, MANY_CLIENTS);
    return {
      ...(await play(replicas, redis, MANY_CLIENTS)),
      passedSlowly: (await play(replicas, redis, SLOW_BURST)).passed,
      passedFast: (await play(replicas, redis, FAST_BURST)).passed,
    };
  } finally {
    for (const replica of replicas) replica.kill();
    redis?.stop();
  }
}

let played = 0;

async function play(
  replicas: readonly Replica[],
  redis: Server | null,
  { clients, rate, durationMs }: Load,
): Promise<{ passed: number; cpuMicros: number; waitMicros: number }> {
  played += 1;
  const keys = Array.from({ length: clients }, (_, at) => `${played}:10.0.${at >> 8}.${at & 255}`);
  const order = {
    startAt: Date.now() + 300,
    durationMs,
    hitsPerSecond: rate / REPLICAS,
    keys,
    limit: LIMIT,
  };
  const serverMicros = async (): Promise<number> => (await redis?.cpuMicros()) ?? 0;
  const before = await serverMicros();
  const answers = await Promise.all(replicas.map((replica) => replica.ask(order)));
  const server = (await serverMicros()) - before;
  const sum = (name: 'hits' | 'passed' | 'cpuMicros' | 'waitMs'): number =>
    answers.reduce((total, told) => total + ('hits' in told ? told[name] : 0), 0);
  if (sum('passed') < Math.min(sum('hits'), LIMIT * clients))
    throw new Error(`${redis ? 'Redis' : 'networkdb'} refused too many requests`);
  return {
    passed: sum('passed'),
    cpuMicros: (sum('cpuMicros') + server) / sum('hits'),
    waitMicros: (1_000 * sum('waitMs')) / sum('hits'),
  };
}

async function run(values: CommandValues): Promise<number> {
  const runs = runsOf(values);
  const packages = await installPackages('rate-limit-redis', 'benchmarks/rate-limit/package');
  const results = await takeTurns(SIDES, runs, (side) => measure(side, packages));
  const rows = ROWS.map(([figure, name, unit]) => {
    return { name, unit, samples: results.map((ofSide) => ofSide.map((each) => each[figure])) };
  });
  console.log(tableText(comparisonTable('Rate limits', SIDES, rows)));
  return 0;
}

await main({
  name: 'npm run bench:rate-limit',
  summary:
    'The rate limiter beside rate-limit-redis, on four encrypted replicas each. Needs redis-server and openssl.',
  help: `  --runs N   runs of each side, each in new processes (default: ${RUNS})`,
  options: { runs: { type: 'string' } },
  run,
});
