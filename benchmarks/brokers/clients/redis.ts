import { once } from 'node:events';
import type { EventEmitter } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';

import type { Namespace } from 'socket.io';
import type { Adapter } from 'socket.io-adapter';

import type { Client, Payload, Place } from './client.ts';
import { HOST } from './client.ts';

/** The parts of ioredis that we use. */
interface Redis extends EventEmitter {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string>;
  hset(key: string, field: string, value: string): Promise<unknown>;
  hdel(key: string, field: string): Promise<unknown>;
  publish(channel: string, message: string): Promise<unknown>;
  subscribe(channel: string): Promise<unknown>;
  psubscribe(pattern: string): Promise<unknown>;
}

type MakeAdapter = (publisher: Redis, subscriber: Redis) => (namespace: Namespace) => Adapter;

const KEYSPACE = '__keyspace@0__:';

/**
 * Two connections of ioredis. A table is a set of keys, which readers fetch when a keyspace notification
 * arrives. Presence is a hash per process and a channel.
 */
export async function openRedis({ index, port, certificate, packages }: Place): Promise<Client> {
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
  events.on('pmessage', (pattern: string, channel: string) => {
    void commands.get(channel.slice(KEYSPACE.length)).then(hearers.get(pattern));
  });
  return {
    port,
    ready: () => Promise.resolve(),
    writer: (table) => {
      return Promise.resolve((key, payload) =>
        commands.set(`${table}:${key}`, JSON.stringify(payload)),
      );
    },
    confirm: (written) => Promise.resolve(written),
    follow: async (table, hear) => {
      const pattern = `${KEYSPACE}${table}:*`;
      hearers.set(pattern, (text) => hear(JSON.parse(text) as Payload));
      await events.psubscribe(pattern);
    },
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
  };
}
