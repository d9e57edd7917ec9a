import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { Child } from '../../testkit/child.ts';
import { freePort } from '../../testkit/ports.ts';
import type { CommandValues } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { median, quantile } from '../../testkit/report/statistics.ts';
import { brokerVersion } from '../brokers/server.ts';
import { main } from '../framework/command.ts';
import { installPackages } from '../framework/install.ts';
import { temporaryFolder } from '../framework/output.ts';
import { RUNS, runsOf, takeTurns } from '../framework/runs.ts';
import { comparisonTable } from '../framework/summary.ts';
import { buildEtcd, ETCD_VERSION } from './etcd.ts';
import type { Order, Target, Told } from './orders.ts';
import { VALUE_BYTES } from './orders.ts';

/*
 * Writes that are confirmed only once they are on disk. Ours also reach two other members, and etcd's the disks of two
 * of its three servers. Redis is one server. Only ours encrypts, and etcd's client talks to the leader.
 */

const SIDES = ['networkdb', 'etcd', 'Redis'] as const;
const FIGURES = [
  ['one at a time: median latency', 'ms'],
  ['one at a time: p99 latency', 'ms'],
  ['64 at a time: median latency', 'ms'],
  ['64 at a time: p99 latency', 'ms'],
  ['64 at a time: time for each write', 'µs'],
] as const;
const WORKER = fileURLToPath(new URL('worker.ts', import.meta.url));
const HOST = '127.0.0.1';
const LIMIT_MS = 120_000;
const SECONDS = 4;

type Side = (typeof SIDES)[number];
/** The folders of the clients, and etcd's program. */
type Packages = Readonly<Record<'etcd' | 'Redis' | 'etcdServer', string>>;

/** The processes of one side in one run. */
class Stage {
  readonly folder = temporaryFolder('networkdb-durable-');
  readonly #children: Pick<Child, 'stop'>[] = [];

  async server(command: readonly string[], isReady: RegExp): Promise<void> {
    const child = new Child(command);
    this.#children.push(child);
    await child.prints(isReady, LIMIT_MS);
  }

  async worker(target: Target): Promise<{ child: Child<Order, Told>; port: number }> {
    const command = [process.execPath, WORKER, JSON.stringify(target)];
    const child = new Child<Order, Told>(command, { messages: 'ipc' });
    this.#children.push(child);
    return { child, port: (await child.next(undefined, LIMIT_MS)).port };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop('SIGKILL')));
  }
}

async function startOurs(stage: Stage): Promise<Child<Order, Told>> {
  const member = (name: string, seed: number | null): ReturnType<Stage['worker']> =>
    stage.worker({ system: 'networkdb', file: join(stage.folder, name), seed });
  const { port } = await member('a', null);
  await member('b', port);
  return (await member('c', port)).child;
}

/** @returns the port of the leader */
async function startEtcd(stage: Stage, program: string): Promise<number> {
  const ports = [await freePort(), await freePort(), await freePort()];
  const url = (port: number): string => `http://${HOST}:${port}`;
  const cluster = ports.map((port) => `s${port}=${url(port + 1)}`).join();
  const commandOf = (port: number): string[] => [
    ...[program, '--name', `s${port}`, '--data-dir', join(stage.folder, `s${port}`)],
    ...['--listen-client-urls', url(port), '--advertise-client-urls', url(port)],
    ...['--listen-peer-urls', url(port + 1), '--initial-advertise-peer-urls', url(port + 1)],
    ...['--initial-cluster', cluster],
  ];
  await Promise.all(ports.map((it) => stage.server(commandOf(it), /ready to serve client/)));
  for (const port of ports) {
    const metrics = await (await fetch(`${url(port)}/metrics`)).text();
    if (metrics.includes('etcd_server_is_leader 1')) return port;
  }
  throw new Error('etcd has no leader');
}

async function startRedis(stage: Stage): Promise<number> {
  const port = await freePort();
  const saving = ['--dir', stage.folder, '--appendonly', 'yes', '--appendfsync', 'always'];
  const command = ['redis-server', '--bind', HOST, '--port', `${port}`, '--save', '', ...saving];
  await stage.server(command, /Ready to accept connections/);
  return port;
}

/** @returns the `FIGURES` */
async function measure(side: Side, packages: Packages, durationMs: number): Promise<number[]> {
  await using stage = new Stage();
  const start = async (system: 'etcd' | 'Redis'): Promise<Child<Order, Told>> => {
    const port = await (system === 'etcd'
      ? startEtcd(stage, packages.etcdServer)
      : startRedis(stage));
    return (await stage.worker({ system, packages: packages[system], port })).child;
  };
  const writer = await (side === 'networkdb' ? startOurs(stage) : start(side));
  const play = (inFlight: number): Promise<Told> =>
    writer.ask({ inFlight, durationMs }, undefined, LIMIT_MS);
  await play(8);
  const [one, many] = [await play(1), await play(64)];
  return [
    ...[one, many].flatMap(({ latenciesMs }) => [median(latenciesMs), quantile(latenciesMs, 0.99)]),
    (1_000 * many.tookMs) / many.latenciesMs.length,
  ];
}

/** The median time of an append and its sync, with nothing around them. */
async function bareSyncMs(): Promise<number> {
  await using file = await open(join(temporaryFolder('networkdb-durable-'), 'bare'), 'a');
  const times: number[] = [];
  while (times.length < 500) {
    const startedAt = performance.now();
    await file.appendFile('x'.repeat(VALUE_BYTES));
    await file.datasync();
    times.push(performance.now() - startedAt);
  }
  return median(times);
}

async function run(values: CommandValues): Promise<number> {
  const durationMs = 1_000 * numberOf(values, 'seconds', SECONDS, { min: 1, max: 100 });
  const versions = [`etcd ${ETCD_VERSION}`, await brokerVersion('redis')];
  const packages = {
    etcd: await installPackages('etcd3', 'benchmarks/discovery/package'),
    etcdServer: await buildEtcd(),
    Redis: await installPackages('ioredis', 'benchmarks/brokers/package'),
  };
  const results = await takeTurns(SIDES, runsOf(values), (it) => measure(it, packages, durationMs));
  const comparisons = FIGURES.map(([name, unit], at) => {
    return { name, unit, samples: results.map((runs) => runs.map((it) => it[at] ?? NaN)) };
  });
  console.log(tableText(comparisonTable('Durable writes', SIDES, comparisons)));
  console.log(`${versions.join(', ')}. A bare sync takes ${(await bareSyncMs()).toFixed(2)} ms.`);
  return 0;
}

await main({
  name: 'npm run bench -- durable',
  summary: `Writes that flush() has confirmed among three processes with a tables file each, beside three etcd servers and
Redis with appendfsync always. Needs Go and redis-server. All write to the disk of TMPDIR, which must not be a tmpfs.`,
  help: `  --seconds N  of the warm-up, and of each part (default: ${SECONDS})
  --runs N     runs of each side, each in new processes (default: ${RUNS})`,
  options: { seconds: { type: 'string' }, runs: { type: 'string' } },
  run,
});
