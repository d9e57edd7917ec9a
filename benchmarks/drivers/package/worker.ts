import { setTimeout as delay } from 'node:timers/promises';

import { RedisPubSub } from 'graphql-redis-subscriptions';
import type { PubSubEngine } from 'graphql-subscriptions';
import { json } from 'networkdb';
import { NetworkPubSub } from 'networkdb/graphql-subscriptions';

import { startBentoCache } from './frameworks/bentocache.ts';
import { startGraphQL } from './frameworks/graphql.ts';
import { startMoleculer } from './frameworks/moleculer.ts';
import { startMicroservice } from './frameworks/nestjs-microservice.ts';
import { startThrottler } from './frameworks/nestjs-throttler.ts';
import { openHost } from './host.ts';
import type { Order, Work } from './orders.ts';

/* One of three processes of the benchmark. `installDrivers()` copies it beside the files of test/apps/drivers/package. */

/** All processes of a host share this clock. */
const nowMicros = (): number => Number(process.hrtime.bigint() / 1_000n);
const latencies: number[] = [];
const arrived = (sentAt: unknown): void => void latencies.push(nowMicros() - Number(sentAt));

// A message carries the time at which it was sent. One that stays in its process would flatter networkdb.
const { host } = await openHost((_what, value) => {
  if (host.role !== 'a') arrived(Array.isArray(value) ? value[0] : value);
});

const CLIENTS = 2_000;
/** 2 KB as JSON. */
const SCORES = Array.from({ length: 43 }, (_, id) => ({
  id,
  team: `team ${id}`,
  home: 10,
  away: 12,
}));

/** Starts a framework. @returns one operation */
const STARTS: Record<Work, () => Promise<(sentAt: number) => Promise<unknown>>> = {
  async request() {
    const { send } = await startMicroservice(host);
    return async (sentAt) => arrived((await send('b.echo', sentAt))[0]);
  },
  async event() {
    const { emit } = await startMicroservice(host);
    return (sentAt) => emit('created', sentAt);
  },
  async throttle() {
    const { increment } = await startThrottler(host);
    return (sentAt) => increment(`client ${sentAt % 997}`, 60_000, 100).then(() => arrived(sentAt));
  },
  async graphql() {
    const { subscribe, publish } = await startGraphQL(host);
    await subscribe('news', 'news');
    return (sentAt) => publish('news', sentAt);
  },
  /** Each client is a resolver's iterator. Sockets and queries would cost both sides the same, and hide the drivers. */
  async 'graphql-clients'() {
    const { network, redis, role } = host;
    const engine = network
      ? new NetworkPubSub(network, 'graphql', json(), { sharePayloads: true })
      : new RedisPubSub({ connection: redis });
    const pubsub = engine as PubSubEngine;
    const readCounts = new Map<number, number>();
    const read = async (): Promise<void> => {
      const payloads: AsyncIterable<{ sentAt: number }> = pubsub.asyncIterableIterator('scores');
      for await (const { sentAt } of payloads) {
        const count = (readCounts.get(sentAt) ?? 0) + 1;
        readCounts.set(sentAt, count);
        if (count === CLIENTS) arrived(sentAt);
      }
    };
    for (let left = role === 'b' ? CLIENTS : 0; left > 0; left -= 1) void read();
    return (sentAt) => pubsub.publish('scores', { sentAt, scores: SCORES });
  },
  async moleculer() {
    const { waitFor, call } = await startMoleculer(host);
    await waitFor(['a', 'b', 'c']);
    return async (sentAt) => arrived(await call('b.echo', sentAt));
  },
  async bentocache() {
    const bento = startBentoCache(host);
    return (sentAt) => bento.delete('first', `${sentAt}`);
  },
};

const operate = await STARTS[process.argv[2] as Work]();

async function play(count: number, perSecond: number): Promise<void> {
  const [began, running] = [performance.now(), [] as Promise<unknown>[]];
  while (running.length < count) {
    const waitMs = began + (1_000 * running.length) / perSecond - performance.now();
    if (waitMs > 0) await delay(waitMs);
    running.push(operate(nowMicros()));
  }
  await Promise.all(running);
}

async function obey({ count, perSecond, arrivals }: Order): Promise<void> {
  await play(count, perSecond);
  while (latencies.length < arrivals) await delay(10);
  const { user, system } = process.cpuUsage();
  process.send?.({ latencies: latencies.splice(0, arrivals), cpuMicros: user + system });
}

process.on('message', (order: Order) => void obey(order));
process.send?.({ latencies: [], cpuMicros: 0 });
