import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import type * as RateLimit from '../../src/add-ons/rate-limit/index.ts';
import { importEntry, SOURCE_FOLDER } from '../../testkit/entry-points.ts';
import type { Release, Released } from '../../testkit/released.ts';
import { loadRelease } from '../../testkit/released.ts';
import type { Order, Told } from './messages.ts';
import { LIMIT } from './messages.ts';

/* One replica with a store of express-rate-limit: replica.js networkdb|RELEASE SEED_PORT | Redis PORT PACKAGES CERTIFICATE */

interface Store {
  init(options: { windowMs: number; limit: number }): unknown;
  increment(key: string): { totalHits: number } | Promise<{ totalHits: number }>;
}

interface Redis {
  call(...args: string[]): Promise<unknown>;
}

const [side, port = '', packages = '', ca = ''] = process.argv.slice(2);
const HOST = '127.0.0.1';
const tell = (told: Told): void => void process.send?.(told);

function load<Module>(path: string): Promise<Module> {
  return side === 'networkdb'
    ? importEntry(SOURCE_FOLDER, path)
    : loadRelease(side as Release, path);
}

async function ours(): Promise<[Store, number]> {
  const { NetworkDB } = await load<Released>('index.js');
  const { expressStore } = await load<typeof RateLimit>('add-ons/rate-limit/index.js');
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

const [store, ownPort] = side === 'Redis' ? theirs() : await ours();
await store.init({ windowMs: 2 ** 40, limit: LIMIT });

async function hitAll(keys: readonly string[], hitsPerSecond: number): Promise<Told> {
  const figures = { passed: 0, waitMs: 0 };
  const hit = async (key: string): Promise<void> => {
    const before = performance.now();
    const { totalHits } = await store.increment(key);
    figures.waitMs += performance.now() - before;
    if (totalHits <= LIMIT) figures.passed += 1;
  };
  const [start, cpu] = [performance.now(), process.cpuUsage()];
  const running: Promise<void>[] = [];
  for (const [at, key] of keys.entries()) {
    const waitMs = start + (1_000 * at) / hitsPerSecond - performance.now();
    if (waitMs > 0) await delay(waitMs);
    running.push(hit(key));
  }
  await Promise.all(running);
  const { user, system } = process.cpuUsage(cpu);
  return { ...figures, cpuMicros: user + system };
}

async function play({ startAt, hitsPerSecond, before, keys }: Order): Promise<void> {
  await delay(startAt - Date.now());
  await hitAll(before, hitsPerSecond);
  tell(await hitAll(keys, hitsPerSecond));
}

process.on('message', (order: Order) => void play(order));
tell({ port: ownPort });
