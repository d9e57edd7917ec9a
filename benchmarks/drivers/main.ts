import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import { installDrivers, TSC } from '../../test/apps/drivers/install.ts';
import { median, quantile } from '../../testkit/report/statistics.ts';
import { startWithTls } from '../brokers/server.ts';
import { temporaryFolder } from '../framework/output.ts';
import type { Order, Told, Work } from './orders.ts';

/*
 * Each of our drivers beside the Redis driver that it replaces: the real framework in three processes,
 * encrypted on both sides, in turns.
 *
 *   npm run bench:drivers [-- WORK...]
 *
 * Processor time counts the three processes, their pacing timer and the server. Each figure is the median of three runs.
 */

const RUNS = 3;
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

const works: readonly string[] = ROWS.map(({ work }) => work);
const chosen = process.argv.length > 2 ? process.argv.slice(2) : works;
if (!chosen.every((work) => works.includes(work)))
  throw new Error(`choose from ${works.join(', ')}`);

const redis = await startWithTls('redis');
const packed = temporaryFolder('networkdb-packed-');
execFileSync('npm', ['pack', '--silent', '--pack-destination', packed], { stdio: 'ignore' });
const cleanUps: (() => unknown)[] = [];
const after = (cleanUp: unknown): void => void cleanUps.push(cleanUp as () => unknown);
const app = await installDrivers({ after }, join(packed, readdirSync(packed)[0]!));

/** Starts three workers. @returns them, and a function that measures one run */
async function startSide(
  { work, timedAt, slowerBy = 1 }: (typeof ROWS)[number],
  isOnRedis: boolean,
) {
  const env = { REDIS_PORT: `${redis.port}`, REDIS_CERTIFICATE: redis.certificate ?? '' };
  const command = [process.execPath, 'dist/worker.js', work];
  const workers = ROLES.map((ROLE) =>
    app.startWithMessages<Order, Told>(command, { ROLE, ...(isOnRedis ? env : {}) }),
  );
  await Promise.all(workers.map((worker) => worker.next(undefined, LIMIT_MS)));
  // BentoCache does not say when it has subscribed, and Redis drops what is published before that.
  await delay(SUBSCRIBE_MS);
  const play = async (count: number, perSecond: number) => {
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
    (isOnRedis ? await redis.cpuMicros() : 0);
  const measure = async (): Promise<number[]> => {
    const before = await cpuMicros();
    const latencies = (await play(COUNT / slowerBy, PER_SECOND / slowerBy)).flatMap(
      (told) => told.latencies,
    );
    const spent = (await cpuMicros()) - before;
    if (!latencies.every(Number.isFinite)) throw new Error(`an operation of ${work} has failed`);
    return [median(latencies), quantile(latencies, 0.99), spent / (COUNT / slowerBy)];
  };
  await play(WARM_UP.count / slowerBy, WARM_UP.perSecond / slowerBy);
  return { workers, measure };
}

try {
  await app.run(TSC);
  console.log('| work | figure | networkdb | Redis | ratio |\n| --- | --- | --- | --- | --- |');
  for (const row of ROWS.filter(({ work }) => chosen.includes(work))) {
    const sides = [await startSide(row, false), await startSide(row, true)];
    const runs: number[][][] = [];
    while (runs.length < RUNS) runs.push([await sides[0]!.measure(), await sides[1]!.measure()]);
    for (const [at, figure] of ['median latency', 'p99 latency', 'processor time'].entries()) {
      const [ours = 0, theirs = 0] = [0, 1].map((side) =>
        median(runs.map((run) => run[side]![at]!)),
      );
      const micros = (value: number): string => `${Math.round(value).toLocaleString('en')} µs`;
      const cells = [row.name, figure, micros(ours), micros(theirs), (ours / theirs).toFixed(2)];
      console.log(`| ${cells.join(' | ')} |`);
    }
    await Promise.all(sides.flatMap(({ workers }) => workers.map((each) => each.stop('SIGKILL'))));
  }
} finally {
  redis.stop();
  for (const cleanUp of cleanUps) await cleanUp();
}
