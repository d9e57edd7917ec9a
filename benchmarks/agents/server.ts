import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import { serveAgents } from '../../src/add-ons/gateway/index.ts';
import { json, NetworkDB } from '../../src/index.ts';
import type { Figures, ServerCommand, ServerReply } from './messages.ts';

/*
 * One server process of a side: `server.js networkdb [SEED...]`, `server.js adapter FOLDER [SEED...]`, or
 * `server.js socket.io FOLDER REDIS-PORT`.
 */

const HOST = '127.0.0.1';
const [side, ...rest] = process.argv.slice(2);

const server = createServer((_, response) => response.writeHead(404).end());
server.listen({ port: 0, host: HOST, backlog: 4_096 });
await once(server, 'listening');
const { port } = server.address() as AddressInfo;

interface SocketIo {
  readonly Server: new (
    server: unknown,
    options: object,
  ) => { emit(event: string, value: unknown): void };
}

async function serveNetworkdb(seeds: readonly string[]) {
  const db = await NetworkDB.create({ bindAddress: HOST, bindPort: 0 });
  await db.join(seeds);
  const news = (await db.joinNetwork('bench')).table('news', json<string>());
  const url = `ws://${HOST}:${port}/`;
  const gateway = await serveAgents(db, {
    ...{ server, url, authorize: ({ token }) => token, tables: () => [{ table: news }] },
  });
  let downs = 0;
  const count = async (): Promise<void> => {
    for await (const { status } of gateway.agents.watch()) if (status === 'down') downs += 1;
  };
  count().catch(() => undefined);
  return {
    started: { url, member: `${HOST}:${db.localMember.port}` },
    change: (value: string) => {
      news.set('last', value);
    },
    downs: () => downs,
  };
}

async function serveWithAdapter([folder = '', ...seeds]: readonly string[]) {
  const { createAdapter } = await import('../../src/drivers/socket.io/index.ts');
  const db = await NetworkDB.create({ bindAddress: HOST, bindPort: 0 });
  await db.join(seeds);
  const adapter = createAdapter(await db.joinNetwork('bench'));
  return serveSocketIo(folder, adapter, `${HOST}:${db.localMember.port}`);
}

function serveWithRedis([folder = '', redisPort = '']: readonly string[]) {
  const load = createRequire(join(folder, 'index.js'));
  const { createAdapter } = load('@socket.io/redis-adapter') as {
    createAdapter(publisher: unknown, subscriber: unknown): unknown;
  };
  const { Redis } = load('ioredis') as { Redis: new (port: number, host: string) => unknown };
  const connect = (): unknown => new Redis(Number(redisPort), HOST);
  return serveSocketIo(folder, createAdapter(connect(), connect()), '');
}

function serveSocketIo(folder: string, adapter: unknown, member: string) {
  const { Server } = createRequire(join(folder, 'index.js'))('socket.io') as SocketIo;
  const io = new Server(server, { adapter });
  return {
    started: { url: `ws://${HOST}:${port}/socket.io/?EIO=4&transport=websocket`, member },
    change: (value: string) => {
      io.emit('news', value);
    },
    downs: () => 0,
  };
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

let longestTurnMs = 0;

function timeTurns(): void {
  let last = cpuMs();
  setInterval(() => {
    const now = cpuMs();
    longestTurnMs = Math.max(longestTurnMs, now - last);
    last = now;
  }, 1);
}

function figures(downs: number): Figures {
  // Read the CPU time before and after the forced collections, so that they are not counted.
  const before = cpuMs();
  for (let round = 0; round < 3; round += 1) globalThis.gc?.();
  const { rss, heapUsed, external } = process.memoryUsage();
  return {
    rss,
    heap: heapUsed + external,
    cpuMs: { before, after: cpuMs() },
    longestTurnMs,
    downs,
  };
}

const SIDES = { networkdb: serveNetworkdb, adapter: serveWithAdapter, 'socket.io': serveWithRedis };
const served = await SIDES[side as keyof typeof SIDES](rest);
const reply = (message: ServerReply): void => {
  process.send?.(message);
};
process.on('message', (command: ServerCommand) => {
  if (command.kind === 'figures') reply({ kind: 'figures', figures: figures(served.downs()) });
  else if (command.kind === 'timeTurns') timeTurns();
  else {
    const { value, count = 1, bytes = 0 } = command;
    for (let left = count - 1; left >= 0; left -= 1)
      served.change(`${value - left}`.padEnd(bytes, 'x'));
  }
});
process.once('disconnect', () => process.exit());
reply({ kind: 'started', ...served.started });
