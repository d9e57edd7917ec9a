import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import type { App } from '../../test/apps/app.ts';
import { installDrivers, TSC } from '../../test/apps/drivers/install.ts';
import type { CommandValues } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { median, quantile } from '../../testkit/report/statistics.ts';
import { startWithTls } from '../brokers/server.ts';
import { chosen, main } from '../framework/command.ts';
import { temporaryFolder } from '../framework/output.ts';
import { RUNS, runsOf, takeTurns } from '../framework/runs.ts';
import type { Comparison } from '../framework/summary.ts';
import { comparisonTable } from '../framework/summary.ts';
import type { Order, Told, Work } from './orders.ts';

/* Processor time counts the three processes, their pacing timer and the server. */

const SIDES = ['networkdb', 'Redis'];
const FIGURES = ['median latency', 'p99 latency', 'CPU time'];
const PER_SECOND = 500;
const COUNT = 1_000;
const WARM_UP = { count: 5_000, perSecond: 2_000 };
const SUBSCRIBE_MS = 1_000;
const LIMIT_MS = 120_000;

/**
 * `a` starts every operation. It times calls, and `b` and `c` time the messages that reach them. A row of
 * heavy operations divides all counts and rates by `slowerBy`.
 */
const ROWS: readonly { work: Work; name: string; timedAt: string; slowerBy?: number }[] = [
  { work: 'request', name: 'NestJS request to one server', timedAt: 'a' },
  { work: 'event', name: 'NestJS event to three servers', timedAt: 'bc' },
  { work: 'throttle', name: 'NestJS throttler, one hit', timedAt: 'a' },
  { work: 'graphql', name: 'GraphQL message to three servers', timedAt: 'bc' },
  { work: 'graphql-clients', name: 'GraphQL, 2 KB to 2,000 clients', timedAt: 'b', slowerBy: 10 },
  { work: 'moleculer', name: 'Moleculer call', timedAt: 'a' },
  { work: 'bentocache', name: 'BentoCache invalidation', timedAt: 'bc' },
];
const ROLES = ['a', 'b', 'c'];

/** Starts three workers, warms them up, and measures them. @returns the `FIGURES`, in microseconds */
async function measure(app: App, row: (typeof ROWS)[number], side: string): Promise<number[]> {
  const { work, timedAt, slowerBy = 1 } = row;
  const redis = side === 'Redis' ? await startWithTls('redis') : null;
  const env = redis && { REDIS_PORT: `${redis.port}`, REDIS_CERTIFICATE: redis.certificate ?? '' };
  const command = [process.execPath, 'dist/worker.js', work];
  const workers = ROLES.map((ROLE) =>
    app.startWithMessages<Order, Told>(command, { ROLE, ...env }),
  );
  const play = (count: number, perSecond: number): Promise<Told[]> => {
    const asked = ROLES.map((role, at) => {
      const order = {
        count: at === 0 ? count : 0,
        perSecond,
        arrivals: timedAt.includes(role) ? count : 0,
      };
      return workers[at]!.ask(order, undefined, LIMIT_MS);
    });
    return Promise.all(asked);
  };
  const cpuMicros = async (): Promise<number> =>
    (await play(0, 1)).reduce((sum, told) => sum + told.cpuMicros, 0) +
    ((await redis?.cpuMicros()) ?? 0);
  try {
    await Promise.all(workers.map((worker) => worker.next(undefined, LIMIT_MS)));
    // BentoCache does not say when it has subscribed, and Redis drops what is published before that.
    await delay(SUBSCRIBE_MS);
    await play(WARM_UP.count / slowerBy, WARM_UP.perSecond / slowerBy);
    const before = await cpuMicros();
    const answers = await play(COUNT / slowerBy, PER_SECOND / slowerBy);
    const spent = (await cpuMicros()) - before;
    const latencies = answers.flatMap((told) => told.latencies);
    if (!latencies.every(Number.isFinite)) throw new Error(`an operation of ${work} has failed`);
    return [median(latencies), quantile(latencies, 0.99), spent / (COUNT / slowerBy)];
  } finally {
    await Promise.all(workers.map((worker) => worker.stop('SIGKILL')));
    redis?.stop();
  }
}

async function run(values: CommandValues): Promise<number> {
  const rows = chosen(values, 'rows', ROWS, ({ work }) => work) ?? ROWS;
  const runs = runsOf(values);
  const packed = temporaryFolder('networkdb-packed-');
  execFileSync('npm', ['pack', '--silent', '--pack-destination', packed], { stdio: 'ignore' });
  const cleanUps: (() => unknown)[] = [];
  const after = (cleanUp: unknown): void => void cleanUps.push(cleanUp as () => unknown);
  const comparisons: Comparison[] = [];
  try {
    const app = await installDrivers({ after }, join(packed, readdirSync(packed)[0]!));
    await app.run(TSC);
    for (const row of rows) {
      console.error(`measuring ${row.work}`);
      const results = await takeTurns(SIDES, runs, (side) => measure(app, row, side));
      for (const [at, figure] of FIGURES.entries()) {
        const samples = results.map((ofSide) => ofSide.map((figures) => figures[at]!));
        comparisons.push({ name: `${row.name}: ${figure}`, unit: 'µs', samples });
      }
    }
  } finally {
    for (const cleanUp of cleanUps) await cleanUp();
  }
  console.log(tableText(comparisonTable('Drivers', SIDES, comparisons)));
  return 0;
}

await main({
  name: 'npm run bench -- drivers',
  summary: `Each driver beside the Redis driver that it replaces, in the real framework on three encrypted processes.
Needs redis-server and openssl.`,
  help: `  --rows A,B   of ${ROWS.map(({ work }) => work).join(', ')} (default: all)
  --runs N     runs of each row and side, each in new processes (default: ${RUNS})`,
  options: { rows: { type: 'string' }, runs: { type: 'string' } },
  run,
});
