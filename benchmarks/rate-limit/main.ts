import { Child } from '../../testkit/child.ts';
import { startWithTls } from '../brokers/server.ts';
import { installPackages } from '../framework/install.ts';
import type { Order, Told } from './messages.ts';

/*
 * networkdb/rate-limit beside rate-limit-redis: four replicas each, encrypted, in turns.
 *
 *   npm run bench:rate-limit
 *
 * Processor time counts all replicas, their pacing timers and the server. Each figure is the median of three runs.
 */

const REPLICAS = 4;
const RUNS = 3;
const LIMIT = 100;
const WORKLOADS = [
  { name: '1,000 clients, 2,000 requests/s', keyCount: 1_000, rate: 2_000, durationMs: 4_000 },
  { name: 'one client, 200 requests/s', keyCount: 1, rate: 200, durationMs: 1_500 },
  { name: 'one client, 2,000 requests/s', keyCount: 1, rate: 2_000, durationMs: 1_000 },
];

const packages = await installPackages('rate-limit-redis', 'benchmarks/rate-limit/package');
const redis = await startWithTls('redis');

async function startReplicas(side: 'ours' | 'redis'): Promise<Child<Order, Told>[]> {
  const replicas: Child<Order, Told>[] = [];
  let port = side === 'ours' ? 0 : redis.port;
  while (replicas.length < REPLICAS) {
    const args = [side, `${port}`, packages, redis.certificate ?? ''];
    const replica = Child.node<Order, Told>(new URL('./replica.js', import.meta.url), args);
    const told = await replica.next();
    if (port === 0 && 'port' in told) port = told.port;
    replicas.push(replica);
  }
  return replicas;
}

const sides = { ours: await startReplicas('ours'), redis: await startReplicas('redis') };
let played = 0;

async function play(
  side: keyof typeof sides,
  { keyCount, rate, durationMs }: (typeof WORKLOADS)[number],
) {
  played += 1;
  const keys = Array.from({ length: keyCount }, (_, at) => `${played}:10.0.${at >> 8}.${at & 255}`);
  const order = {
    startAt: Date.now() + 300,
    durationMs,
    hitsPerSecond: rate / REPLICAS,
    keys,
    limit: LIMIT,
  };
  const before = await redis.cpuMicros();
  const answers = await Promise.all(sides[side].map((replica) => replica.ask(order)));
  const server = side === 'redis' ? (await redis.cpuMicros()) - before : 0;
  const sum = (name: 'hits' | 'passed' | 'cpuMicros' | 'waitMs'): number =>
    answers.reduce((total, told) => total + ('hits' in told ? told[name] : 0), 0);
  if (sum('passed') < Math.min(sum('hits'), LIMIT * keyCount))
    throw new Error(`${side} refused too many requests`);
  if (keyCount === 1) return { [`passed, of a limit of ${LIMIT}`]: sum('passed') };
  return {
    'processor time per request, µs': (sum('cpuMicros') + server) / sum('hits'),
    'wait for a decision, µs': (1_000 * sum('waitMs')) / sum('hits'),
  };
}

await play('ours', WORKLOADS[0]!);
await play('redis', WORKLOADS[0]!);
console.log(
  '| workload | figure | networkdb | rate-limit-redis | ratio |\n| --- | --- | --- | --- | --- |',
);
for (const workload of WORKLOADS) {
  const runs: Record<keyof typeof sides, Partial<Record<string, number>>>[] = [];
  while (runs.length < RUNS)
    runs.push({ ours: await play('ours', workload), redis: await play('redis', workload) });
  for (const figure of Object.keys(runs[0]!.ours)) {
    const median = (side: keyof typeof sides): number =>
      runs.map((run) => run[side][figure]!).sort((a, b) => a - b)[RUNS >> 1]!;
    const [ours, theirs] = [median('ours'), median('redis')];
    console.log(
      `| ${workload.name} | ${figure} | ${ours.toFixed(0)} | ${theirs.toFixed(0)} | ${(ours / theirs).toFixed(2)} |`,
    );
  }
}
redis.stop();
for (const replica of Object.values(sides).flat()) replica.kill();
