import { once } from 'node:events';
import type { EventEmitter } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';

import type { Store } from 'express-session';
import type { Namespace } from 'socket.io';
import type { Adapter } from 'socket.io-adapter';

import { check } from '../../framework/bench.ts';
import { loadMain } from '../../framework/install.ts';
import type { Client, Payload, Place } from './client.ts';
import { HOST, LocalCopies } from './client.ts';

/** The parts of ioredis that we use. */
interface Redis extends EventEmitter {
  set(key: string, value: string): Promise<unknown>;
  wait(replicas: number, timeoutMs: number): Promise<number>;
  hset(key: string, field: string, value: string): Promise<unknown>;
  hdel(key: string, field: string): Promise<unknown>;
  publish(channel: string, message: string): Promise<unknown>;
  subscribe(channel: string): Promise<unknown>;
}

type MakeAdapter = (publisher: Redis, subscriber: Redis) => (namespace: Namespace) => Adapter;

/**
 * Two connections of ioredis. A write to a table is a `SET` and a `PUBLISH` in one pipeline. The message carries the
 * value, so no reader has to fetch it. Presence is a hash per process and a channel.
 */
export async function openRedis(place: Place, disableTouch: boolean): Promise<Client> {
  const { index, port, certificate, replicas, packages } = place;
  const load = createRequire(join(packages, 'package.json'));
  const ioredis = load('ioredis') as { Redis: new (options: object) => Redis };
  const connect = async (enableAutoPipelining: boolean): Promise<Redis> => {
    const options = { host: HOST, port, tls: { ca: certificate }, enableAutoPipelining };
    const redis = new ioredis.Redis(options);
    await once(redis, 'ready');
    return redis;
  };
  const [commands, events] = await Promise.all([connect(true), connect(false)]);
  const hearers = new Map<string, (text: string) => void>();
  events.on('message', (channel: string, text: string) => hearers.get(channel)?.(text));
  const copies = new LocalCopies();
  return {
    port,
    ready: () => Promise.resolve(),
    writer: (table) => {
      const copy = copies.of(table);
      return Promise.resolve((key, payload) => {
        const text = JSON.stringify(payload);
        copy.set(key, payload);
        void commands.set(`${table}:${key}`, text);
        return commands.publish(table, `[${JSON.stringify(key)},${text}]`);
      });
    },
    confirmedWriter: async (table) => {
      // A pipeline only slows a single command.
      const redis = replicas > 0 ? commands : await connect(false);
      return async (key, payload) => {
        const written = redis.set(`${table}:${key}`, JSON.stringify(payload));
        if (replicas > 0) check((await redis.wait(replicas, 0)) === replicas, 'all replicas');
        await written;
      };
    },
    follow: async (table, hear) => {
      const copy = copies.of(table);
      hearers.set(table, (text) => {
        const [key, payload] = JSON.parse(text) as [string, Payload];
        copy.set(key, payload);
        hear(payload);
      });
      await events.subscribe(table);
    },
    copyOf: (table) => copies.of(table),
    publisher: () => (channel, payload) => commands.publish(channel, JSON.stringify(payload)),
    subscribe: async (channel, _routing, hear) => {
      hearers.set(channel, (text) => hear(JSON.parse(text) as Payload));
      await events.subscribe(channel);
    },
    online: async (onChange) => {
      const users = new Map<string, object>();
      hearers.set('online', (text) => {
        const { id, state } = JSON.parse(text) as { id: string; state?: object };
        if (state === undefined) users.delete(id);
        else users.set(id, state);
        onChange();
      });
      await events.subscribe('online');
      const track = (id: string): (() => void) => {
        const state = { page: '/' };
        void commands.hset(`online:${index}`, id, JSON.stringify(state));
        void commands.publish('online', JSON.stringify({ id, state, member: index }));
        return () => {
          void commands.hdel(`online:${index}`, id);
          void commands.publish('online', JSON.stringify({ id }));
        };
      };
      return { track, count: () => users.size };
    },
    adapter: (routing) => {
      const adapters = load('@socket.io/redis-adapter') as {
        createAdapter: MakeAdapter;
        createShardedAdapter: MakeAdapter;
      };
      const make = routing === 'all' ? adapters.createAdapter : adapters.createShardedAdapter;
      return Promise.resolve(make(commands, events));
    },
    sessionStore: async () => {
      const { RedisStore } = loadMain(packages, 'connect-redis') as {
        RedisStore: new (options: object) => Store;
      };
      // connect-redis works only with node-redis.
      const { createClient } = load('redis') as {
        createClient: (options: object) => { connect(): Promise<unknown> };
      };
      const socket = { host: HOST, port, tls: true, ca: certificate };
      return new RedisStore({ client: await createClient({ socket }).connect(), disableTouch });
    },
  };
}
