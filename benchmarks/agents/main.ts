import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

import { outputOf, temporaryFolder } from '../framework/output.ts';
import { startRedis } from '../brokers/server.ts';
import type { BenchClient } from './clients.ts';
import { agentClient, socketIoClient } from './clients.ts';
import type { Figures, ServerCommand, ServerReply } from './messages.ts';

/*
 * Compares gateways with socket.io and its Redis adapter. Each server is a process, and this process
 * runs all clients. Both sides use their defaults: a heartbeat every 20 s, a ping every 25 s.
 *
 *   node .test-dist/benchmarks/agents/main.js [idle] [fanout] [crowd] [failover] [options]
 *
 *   --idle 10000    clients of the idle server
 *   --rest 50       seconds over which idle CPU is measured
 *   --spread 1000   clients that receive each change
 *   --crowd 2000    clients of one server that receive changes of 2 KB; this part also runs our adapter for socket.io
 *   --lost 1000     agents on the gateway that is killed
 *   --others 2000   agents on the two surviving gateways
 *   --settle 30     seconds to wait for down reports; must cover failure detection and the grace period
 */

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    idle: { type: 'string', default: '10000' },
    rest: { type: 'string', default: '50' },
    spread: { type: 'string', default: '1000' },
    crowd: { type: 'string', default: '2000' },
    lost: { type: 'string', default: '1000' },
    others: { type: 'string', default: '2000' },
    settle: { type: 'string', default: '30' },
  },
});

const SERVER = fileURLToPath(new URL('server.js', import.meta.url));
const PARTS = ['idle', 'fanout', 'crowd', 'failover'];
const CHANGES = 40;
const PARALLEL_CONNECTS = 100;

interface Server {
  readonly child: ChildProcess;
  readonly url: string;
  readonly member: string;
}

/** One of the products. */
interface Side {
  readonly name: string;
  readonly args: (running: readonly Server[]) => readonly string[];
  readonly connect: (index: number, url: string) => BenchClient;
}

const GATEWAY: Side = {
  name: 'gateway',
  args: (running) => ['networkdb', ...running.map(({ member }) => member)],
  connect: (index, url) => agentClient(`${new URL(url).port}-${index}`, [url]),
};

/** @returns socket.io with the Redis adapter, and with ours */
async function installSocketIo(): Promise<Side[]> {
  const folder = temporaryFolder('networkdb-bench-socket.io-');
  for (const file of ['package.json', 'package-lock.json']) {
    copyFileSync(join('benchmarks/agents/package', file), join(folder, file));
  }
  await outputOf('npm', ['ci', '--no-audit', '--no-fund'], { cwd: folder, timeout: 120_000 });
  const redis = await startRedis();
  process.once('exit', () => {
    redis.stop();
  });
  const connect: Side['connect'] = (_, url) => socketIoClient(url);
  return [
    { name: 'socket.io', args: () => ['socket.io', folder, String(redis.port)], connect },
    {
      name: 'socket.io on networkdb',
      args: (running) => ['adapter', folder, ...running.map(({ member }) => member)],
      connect,
    },
  ];
}

async function start(side: Side, count: number): Promise<[Server, ...Server[]]> {
  const servers: Server[] = [];
  while (servers.length < count) {
    const child = fork(SERVER, side.args(servers), { execArgv: ['--expose-gc'] });
    const [reply] = (await once(child, 'message')) as [ServerReply];
    if (reply.kind !== 'started') throw new Error(`unexpected reply: ${reply.kind}`);
    servers.push({ child, url: reply.url, member: reply.member });
  }
  return servers as [Server, ...Server[]];
}

function stop(servers: readonly Server[], clients: readonly BenchClient[]): void {
  for (const { child } of servers) child.kill();
  for (const client of clients) client.close();
}

function send({ child }: Server, command: ServerCommand): void {
  child.send(command);
}

async function figuresOf(server: Server): Promise<Figures> {
  send(server, { kind: 'figures' });
  const [reply] = (await once(server.child, 'message')) as [ServerReply];
  if (reply.kind !== 'figures') throw new Error(`unexpected reply: ${reply.kind}`);
  return reply.figures;
}

/** Returns the milliseconds until each client has met the condition. */
async function untilAll(
  clients: readonly BenchClient[],
  condition: (client: BenchClient) => boolean,
): Promise<number> {
  const since = performance.now();
  for (const client of clients) {
    while (!condition(client)) {
      if (performance.now() - since > 120_000) throw new Error(`timed out: ${String(condition)}`);
      await wait(1);
    }
  }
  return performance.now() - since;
}

async function connectAll(
  side: Side,
  servers: readonly Server[],
  count: number,
): Promise<BenchClient[]> {
  const clients: BenchClient[] = [];
  for (let at = 1; at <= count; at += 1) {
    clients.push(side.connect(at, (servers[at % servers.length] as Server).url));
    if (at % PARALLEL_CONNECTS !== 0 && at < count) continue;
    await untilAll(clients.slice(-PARALLEL_CONNECTS), ({ connections }) => connections > 0);
  }
  return clients;
}

/** Measures memory and CPU time of one server with idle clients. */
async function measureIdle(side: Side): Promise<void> {
  const [count, seconds] = [Number(values.idle), Number(values.rest)];
  const [server] = await start(side, 1);
  const before = await figuresOf(server);
  const clients = await connectAll(side, [server], count);
  await wait(5_000);
  const connected = await figuresOf(server);
  await wait(seconds * 1_000);
  const rested = await figuresOf(server);
  stop([server], clients);
  const each = (kind: 'heap' | 'rss'): string =>
    ((rested[kind] - before[kind]) / count / 1_024).toFixed(1);
  const percent = (rested.cpuMs.before - connected.cpuMs.after) / (seconds * 10);
  console.log(
    `${side.name}, ${count} idle clients: ${each('heap')} KiB in use and ${each('rss')} KiB resident each, ${percent.toFixed(1)} % of a core`,
  );
}

/** Measures how long a change takes to reach every client of three servers. */
async function measureFanout(side: Side): Promise<void> {
  const servers = await start(side, 3);
  const clients = await connectAll(side, servers, Number(values.spread));
  await wait(2_000);
  let value = 0;
  // Without a pause, each change has to wait for the gateway's next batch.
  for (const pauseMs of [150, 0]) {
    const times: number[] = [];
    while (times.length < CHANGES) {
      await wait(pauseMs);
      value += 1;
      send(servers[value % servers.length] as Server, { kind: 'change', value });
      times.push(await untilAll(clients, ({ received }) => received === value));
    }
    times.sort((a, b) => a - b);
    const at = (share: number): string => (times[Math.floor(CHANGES * share)] ?? 0).toFixed(0);
    console.log(
      `${side.name}, a change to ${clients.length} clients after a pause of ${pauseMs} ms: median ${at(0.5)} ms, p95 ${at(0.95)} ms`,
    );
  }
  stop(servers, clients);
}

/** Measures what another server's changes cost a server with many clients: one at a time, and then in a burst. */
async function measureCrowd(side: Side): Promise<void> {
  const servers = await start(side, 2);
  const [sender, crowded] = servers as [Server, Server];
  const clients = await connectAll(side, [crowded], Number(values.crowd));
  let value = 0;
  const play = async (rounds: number, count: number): Promise<Figures> => {
    for (let round = 0; round < rounds; round += 1) {
      value += count;
      send(sender, { kind: 'change', value, count, bytes: 2_000 });
      await untilAll(clients, ({ received }) => received === value);
    }
    // Lets the server time its last turn.
    await wait(20);
    return figuresOf(crowded);
  };
  const warm = await play(CHANGES / 2, 1);
  const steady = await play(CHANGES, 1);
  send(crowded, { kind: 'timeTurns' });
  const burst = await play(1, CHANGES);
  stop(servers, clients);
  const each = (from: Figures, to: Figures): string =>
    ((to.cpuMs.before - from.cpuMs.after) / CHANGES).toFixed(1);
  console.log(
    `${side.name}, 2 KB to ${clients.length} clients: ${each(warm, steady)} ms of processor time; in a burst of ${CHANGES}, ${each(steady, burst)} ms each and a longest turn of ${burst.longestTurnMs.toFixed(0)} ms`,
  );
}

/** Kills one of three gateways. */
async function measureFailover(): Promise<void> {
  const [victim, ...survivors] = await start(GATEWAY, 3);
  const others = await connectAll(GATEWAY, survivors, Number(values.others));
  const clients = await connectAll(GATEWAY, [victim], Number(values.lost));
  await wait(2_000);
  victim.child.kill('SIGKILL');
  const ms = await untilAll(clients, ({ connections }) => connections > 1);
  await wait(Number(values.settle) * 1_000);
  const downs = (await Promise.all(survivors.map(figuresOf))).map((each) => each.downs);
  stop(survivors, [...clients, ...others]);
  console.log(
    `SIGKILL of a gateway with ${clients.length} agents: all reconnected after ${ms.toFixed(0)} ms, ${Math.max(...downs)} reported down within ${values.settle} s`,
  );
}

const parts = positionals.length > 0 ? positionals : PARTS;
if (parts.some((part) => !PARTS.includes(part))) throw new Error(`choose from ${PARTS.join(', ')}`);
console.log(`Node ${process.version}, ${availableParallelism()} cores, ${cpus()[0]?.model ?? ''}`);
const sides = parts.every((part) => part === 'failover')
  ? []
  : [GATEWAY, ...(await installSocketIo())];
for (const part of parts) {
  if (part === 'failover') await measureFailover();
  else if (part === 'crowd') for (const side of sides) await measureCrowd(side);
  else
    for (const side of sides.slice(0, 2))
      await (part === 'idle' ? measureIdle : measureFanout)(side);
}
process.exit();
