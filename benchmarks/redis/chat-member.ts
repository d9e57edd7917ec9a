import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import type { Namespace } from 'socket.io';
import { Server } from 'socket.io';
import type { Adapter } from 'socket.io-adapter';
import { io as connect } from 'socket.io-client';

import { NetworkDB } from '../../src/index.ts';
import { createAdapter } from '../../src/socket.io/index.ts';

/*
 * A socket.io server with one client: `chat-member.js ours SEED`, or `chat-member.js redis PORT FOLDER` with the folder in
 * which the Redis adapter is installed. It ends with its parent.
 */

/** Tells `callers` concurrent loops to call `fetchSockets()` for `durationMs`. */
export interface ChatOrder {
  readonly callers: number;
  readonly durationMs: number;
}

/** A message to the parent. */
export interface ChatTold {
  /** Signals readiness. Our other members join this address. */
  readonly address?: string;
  readonly asked?: {
    /** Sockets in each answer, in the order of the answers. */
    readonly counts: readonly number[];
    readonly failed: number;
    readonly longestMs: number;
  };
}

type MakeAdapter = (namespace: Namespace) => Adapter;

/** The parts of the packages' API that we use. */
interface RedisAdapter {
  createAdapter(publisher: object, subscriber: object): MakeAdapter;
}
interface IoRedis {
  readonly Redis: new (port: number, host: string) => { duplicate(): object };
}

const HOST = '127.0.0.1';
const PAUSE_MS = 10;

const tell = (told: ChatTold): void => {
  process.send?.(told);
};

async function ours(seed: string): Promise<[MakeAdapter, string]> {
  const keys = [new Uint8Array(32).fill(1)];
  const db = await NetworkDB.create({ bindAddress: HOST, bindPort: 0, encryption: { keys } });
  if (seed !== '') await db.join([seed]);
  return [createAdapter(await db.joinNetwork('chat')), `${HOST}:${db.localMember.port}`];
}

function redis(port: number, folder: string): [MakeAdapter, string] {
  const load = createRequire(join(folder, 'package.json'));
  const { Redis } = load('ioredis') as IoRedis;
  const publisher = new Redis(port, HOST);
  const adapter = load('@socket.io/redis-adapter') as RedisAdapter;
  return [adapter.createAdapter(publisher, publisher.duplicate()), ''];
}

async function ask(io: Server, { callers, durationMs }: ChatOrder): Promise<ChatTold> {
  const end = performance.now() + durationMs;
  const counts: number[] = [];
  let failed = 0;
  let longestMs = 0;
  const call = async (): Promise<void> => {
    while (performance.now() < end) {
      const from = performance.now();
      try {
        counts.push((await io.fetchSockets()).length);
      } catch {
        failed += 1;
      }
      longestMs = Math.max(longestMs, performance.now() - from);
      await new Promise((done) => setTimeout(done, PAUSE_MS));
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
  return { asked: { counts, failed, longestMs } };
}

const [kind, where = '', folder = ''] = process.argv.slice(2);
const [adapter, address] = kind === 'redis' ? redis(Number(where), folder) : await ours(where);
const http = createServer().listen(0, HOST);
await once(http, 'listening');
const io = new Server(http, { adapter });
connect(`http://${HOST}:${(http.address() as AddressInfo).port}`);
await once(io, 'connection');
process.on('message', (order: ChatOrder) => {
  void ask(io, order).then(tell);
});
process.on('disconnect', () => process.exit());
tell({ address });
