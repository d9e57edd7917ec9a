import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

import type { Store } from 'express-session';
import type { Server } from 'socket.io';

import type { SessionLoad } from '../sizing/requests.ts';
import { useSessions } from '../sizing/requests.ts';
import type { Client, Online, Payload, Place, Routing } from './clients/client.ts';
import { HOST } from './clients/client.ts';
import type { Load } from './pacing.ts';
import { now, repeat, timeEach } from './pacing.ts';
import type { Broker } from './server.ts';
import type { SessionAge } from './shop.ts';

/* One process of a service. It does what its parent asks through `processes.ts`, with the same code for every system. */

/** Ours, a bare mesh, or a server. `redis-no-touch` is Redis with connect-redis's option `disableTouch`. */
export type System = 'ours' | 'floor' | Broker | 'redis-no-touch';

/** What a receiver has heard in a round. */
export interface Heard {
  /** Milliseconds from sending to arrival, by number. */
  readonly delays: Float64Array;
  readonly lastAt: number;
}

/** What the fields around the text take. */
const PAYLOAD_OVERHEAD_BYTES = 45;

/** Text that compresses about as well as JSON with identifiers in it. */
const TEXT = Array.from({ length: 80_000 }, (_, at) => {
  return `id ${(Math.imul(at, 0x9e37_79b1) >>> 0).toString(36)} is ok;`;
}).join('');

function payloadOf(n: number, bytes: number): Payload {
  const start = (n * 4_099) % 65_536;
  return { n, at: now(), text: TEXT.slice(start, start + bytes - PAYLOAD_OVERHEAD_BYTES) };
}

let client: Client;
let online: Online;
let store: Store;
let io: Server;
let serving: Promise<void> | undefined;
let userCount = 0;
let leaves: (() => void)[] = [];
let round = { delays: new Float64Array(0), missing: 0, lastAt: 0 };
/** Called after each arrival. */
let onProgress = (): void => undefined;

function hear({ n, at }: Payload): void {
  if (round.delays[n] !== -1) return;
  round.lastAt = now();
  round.delays[n] = round.lastAt - at;
  round.missing -= 1;
  onProgress();
}

async function untilProgress(isDone: () => boolean): Promise<void> {
  await new Promise<void>((resolve) => {
    onProgress = () => (isDone() ? resolve() : undefined);
    onProgress();
  });
}

function offered<T>(feature: T | undefined): T {
  if (feature === undefined) throw new Error('this system does not offer that');
  return feature;
}

const COMMANDS = {
  async open(system: System, place: Place): Promise<number> {
    if (system === 'ours') client = await (await import('./clients/ours.ts')).openOurs(place);
    else if (system === 'floor')
      client = await (await import('./clients/floor.ts')).openFloor(place);
    else if (system === 'nats') client = await (await import('./clients/nats.ts')).openNats(place);
    else
      client = await (
        await import('./clients/redis.ts')
      ).openRedis(place, system === 'redis-no-touch');
    return client.port;
  },
  ready: (ports: readonly number[]): Promise<void> => client.ready(ports),
  cpuMicros(): number {
    const { user, system } = process.cpuUsage();
    return user + system;
  },
  copiesSent: (): number | undefined => client.copiesSent?.(),

  /** Begins a round in which this process should hear `count` payloads. */
  expect(count: number): void {
    round = { delays: new Float64Array(count).fill(-1), missing: count, lastAt: 0 };
  },
  /** Resolves when it has heard them all. */
  complete: (): Promise<void> => untilProgress(() => round.missing === 0),
  heard: (): Heard => round,

  follow: (table: string): Promise<void> => client.follow(table, hear),
  async write(table: string, load: Load): Promise<number> {
    const set = await client.writer(table);
    return repeat(load, (n) => set(`key-${n}`, payloadOf(n, load.bytes)));
  },
  async writeConfirmed(table: string, { count, bytes }: Load): Promise<number[]> {
    const set = await client.confirmedWriter(table);
    return timeEach(count, (n) => set(`key-${n}`, payloadOf(n, bytes)));
  },
  /** Writes large values to one table, each followed at once by a small one to another. */
  async writeBehind(large: string, small: string, load: Load): Promise<number> {
    const [setLarge, setSmall] = [await client.writer(large), await client.writer(small)];
    return repeat(load, (n) => {
      // No round has this number, so only the small write is timed.
      setLarge('key', { ...payloadOf(n, load.bytes), n: -1 });
      return setSmall(`key-${n}`, payloadOf(n, 100));
    });
  },

  async subscribe(channels: readonly string[], routing: Routing): Promise<void> {
    await Promise.all(channels.map((name) => client.subscribe(name, routing, hear)));
  },
  /** Publishes on the channels in turn. */
  publish(channels: readonly string[], routing: Routing, load: Load): Promise<number> {
    const send = client.publisher(routing);
    return repeat(load, (n) =>
      send(channels[n % channels.length] as string, payloadOf(n, load.bytes)),
    );
  },
  serve: (): Promise<void> => (serving ??= offered(client.serve?.())),
  request: ({ count, bytes }: Load): Promise<number[]> =>
    timeEach(count, (n) => offered(client.call?.(payloadOf(n, bytes)))),

  async watchOnline(): Promise<void> {
    online = await client.online(() => onProgress());
  },
  bringOnline: (count: number): Promise<number> =>
    repeat({ count }, () => leaves.push(online.track(`user-${process.pid}-${(userCount += 1)}`))),
  async takeOffline(): Promise<void> {
    await repeat({ count: leaves.length }, (n) => leaves[n]?.());
    leaves = [];
  },
  untilOnline: (count: number): Promise<void> => untilProgress(() => online.count() === count),

  /** Starts an HTTP server. @param settings - a table that this process writes or follows. @returns its port */
  async startShop(settings: string): Promise<number> {
    const { startShop } = await import('./shop.ts');
    store = await offered(client.sessionStore?.());
    return startShop(store, offered(client.copyOf?.(settings)));
  },
  async ageSessions(ages: readonly SessionAge[]): Promise<void> {
    await (await import('./shop.ts')).ageSessions(store, ages);
  },

  async openSessions(): Promise<void> {
    store = await offered(client.sessionStore?.());
  },
  useSessions: (kind: 'save' | 'read', load: SessionLoad): Promise<void> =>
    useSessions(store, kind, load),

  /** Starts a socket.io server with one client, which is in one room. */
  async startChat(routing: Routing, room: string): Promise<void> {
    const [sockets, clients] = await Promise.all([import('socket.io'), import('socket.io-client')]);
    const http = createServer().listen(0, HOST);
    await once(http, 'listening');
    io = new sockets.Server(http, { adapter: await offered(client.adapter?.(routing)) });
    const joined = new Promise((resolve) => io.on('connection', (s) => resolve(s.join(room))));
    const url = `http://${HOST}:${(http.address() as AddressInfo).port}`;
    clients.io(url, { transports: ['websocket'] }).on('news', hear);
    await joined;
  },
  emit: (room: string, load: Load): Promise<number> =>
    repeat(load, (n) => io.to(room).emit('news', payloadOf(n, load.bytes))),
  /** Has ten loops call `fetchSockets()` for a while. */
  async fetchSockets(
    durationMs: number,
  ): Promise<{ counts: number[]; failed: number; longestMs: number }> {
    const end = now() + durationMs;
    const result = { counts: [] as number[], failed: 0, longestMs: 0 };
    const loop = async (): Promise<void> => {
      while (now() < end) {
        const start = now();
        await io.fetchSockets().then(
          ({ length }) => result.counts.push(length),
          () => (result.failed += 1),
        );
        result.longestMs = Math.max(result.longestMs, now() - start);
        await pause(10);
      }
    };
    await Promise.all(Array.from({ length: 10 }, loop));
    return result;
  },
};

/** What a worker can do. */
export type Commands = typeof COMMANDS;

/** A call from the parent, and its answer. A call that throws ends the process. */
export interface Order {
  readonly id: number;
  readonly name: keyof Commands;
  readonly args: readonly unknown[];
}
export interface Answer {
  readonly id: number;
  readonly result: unknown;
}

process.on('message', ({ id, name, args }: Order) => {
  const command = COMMANDS[name] as (...given: readonly unknown[]) => unknown;
  void Promise.resolve(command(...args)).then((result) => process.send?.({ id, result }));
});
process.on('disconnect', () => process.exit());
process.on('SIGTERM', () => process.exit());
