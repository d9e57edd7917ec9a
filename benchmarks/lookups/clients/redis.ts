import { createRequire } from 'node:module';
import { join } from 'node:path';

import type { Client, Place } from './client.ts';
import { HOST, inTurn, parse } from './client.ts';

interface Strings {
  get(key: string): Promise<string | null>;
  set(key: string, text: string): Promise<unknown>;
}

interface IoRedis extends Strings {
  sadd(key: string, text: string): Promise<unknown>;
  srandmember(key: string): Promise<string | null>;
}

interface NodeRedis extends Strings {
  connect(): Promise<unknown>;
  sAdd(key: string, text: string): Promise<unknown>;
  sMembers(key: string): Promise<string[]>;
}

/** ioredis asks the server each time. */
export function openRedis({ folder, port, certificate: ca }: Place): Client {
  const Class = createRequire(join(folder, 'index.js'))('ioredis') as new (
    options: object,
  ) => IoRedis;
  const redis = new Class({ host: HOST, port, tls: { ca } });
  return {
    ...stringsOn(redis),
    register: (address) => redis.sadd('orders', JSON.stringify(address)),
    pick: async () => parse(await redis.srandmember('orders')),
  };
}

/** node-redis keeps each answer until the server invalidates it, which Redis calls client-side caching. */
export async function openRedisWithCopy({ folder, port, certificate: ca }: Place): Promise<Client> {
  const { createClient } = createRequire(join(folder, 'index.js'))('redis') as {
    createClient: (options: object) => NodeRedis;
  };
  const redis = createClient({
    socket: { host: HOST, port, tls: true, ca },
    RESP: 3,
    clientSideCache: { ttl: 0, maxEntries: 0, evictPolicy: 'FIFO', recordStats: false },
  });
  await redis.connect();
  const next = inTurn();
  return {
    ...stringsOn(redis),
    register: (address) => redis.sAdd('orders', JSON.stringify(address)),
    pick: async () => parse(next(await redis.sMembers('orders'))),
  };
}

function stringsOn(redis: Strings): Pick<Client, 'getSetting' | 'setSetting' | 'store'> {
  return {
    getSetting: async (key) => parse(await redis.get(key)),
    setSetting: (key, value) => redis.set(key, JSON.stringify(value)),
    store: { get: (key) => redis.get(key), set: (key, text) => redis.set(key, text) },
  };
}
