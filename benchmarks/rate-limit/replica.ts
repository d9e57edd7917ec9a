import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import { NetworkDB } from '../../src/index.ts';
import { expressStore } from '../../src/add-ons/rate-limit/index.ts';
import type { Order, Told } from './messages.ts';

/* One replica with a store of express-rate-limit: replica.js ours SEED_PORT | redis PORT PACKAGES CERTIFICATE */

interface Store {
  init(options: { windowMs: number }): unknown;
  increment(key: string): { totalHits: number } | Promise<{ totalHits: number }>;
}

interface Redis {
  call(...args: string[]): Promise<unknown>;
}

const [side, port = '', packages = '', ca = ''] = process.argv.slice(2);
const HOST = '127.0.0.1';
const tell = (told: Told): void => void process.send?.(told);

async function ours(): Promise<[Store, number]> {
  const db = await NetworkDB.create({
    bindAddress: HOST,
    bindPort: 0,
    encryption: { keys: ['ab'.repeat(32)] },
  });
  await db.join(port === '0' ? [] : [`${HOST}:${port}`]);
  return [expressStore(await db.joinNetwork('api'), { name: 'requests' }), db.localMember.port];
}

function theirs(): [Store, number] {
  const require = createRequire(join(packages, 'index.js'));
  const Client = require('ioredis') as new (options: object) => Redis;
  const { RedisStore } = require('rate-limit-redis') as {
    RedisStore: new (options: object) => Store;
  };
  const redis = new Client({ host: HOST, port: Number(port), tls: { ca } });
  return [new RedisStore({ sendCommand: (...args: string[]) => redis.call(...args) }), 0];
}

const [store, ownPort] = side === 'ours' ? await ours() : theirs();
await store.init({ windowMs: 2 ** 40 });

async function play({ startAt, durationMs, hitsPerSecond, keys, limit }: Order): Promise<void> {
  await delay(startAt - Date.now());
  const figures = { hits: 0, passed: 0, waitMs: 0 };
  const hit = async (key: string): Promise<void> => {
    const before = performance.now();
    const { totalHits } = await store.increment(key);
    figures.waitMs += performance.now() - before;
    if (totalHits <= limit) figures.passed += 1;
  };
  const [start, cpu] = [performance.now(), process.cpuUsage()];
  const running: Promise<void>[] = [];
  for (let ms = 0; ms < durationMs; ms = performance.now() - start) {
    for (; figures.hits < (ms * hitsPerSecond) / 1_000; figures.hits += 1)
      running.push(hit(keys[figures.hits % keys.length]!));
    await delay(Math.max(1, (1_000 * figures.hits) / hitsPerSecond - ms));
  }
  await Promise.all(running);
  const { user, system } = process.cpuUsage(cpu);
  tell({ ...figures, cpuMicros: user + system });
}

process.on('message', (order: Order) => void play(order));
tell({ port: ownPort });
