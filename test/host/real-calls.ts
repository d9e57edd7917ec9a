import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';

import { cronCoordinator } from '../../src/add-ons/cron/index.ts';
import { serveAgents } from '../../src/add-ons/gateway/index.ts';
import { listen } from '../../src/add-ons/http/index.ts';
import { NetworkPubSub } from '../../src/drivers/graphql-subscriptions/index.ts';
import type { Network } from '../../src/index.ts';
import { joinCluster, NetworkDB, utf8 } from '../../src/index.ts';
import { NetworkStore } from '../../src/drivers/keyv/index.ts';
import { kubernetes } from '../../src/coordination/kubernetes/index.ts';
import { Memberlist } from '../../src/cluster/public.ts';
import { NetworkThrottlerStorage } from '../../src/drivers/nestjs-throttler/index.ts';
import { expressStore, rateLimiter } from '../../src/add-ons/rate-limit/index.ts';
import { registry } from '../../src/add-ons/registry/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { addressOf, KEY, NO_API } from './stage.ts';

/*
 * The calls that return a promise, on real sockets. They are made while fake timers stand still.
 */

const LOCAL = {
  bindAddress: '127.0.0.1',
  bindPort: 0,
  profile: 'local',
  encryption: { keys: [KEY] },
} as const;

function alone(run: (network: Network, db: NetworkDB) => Promise<unknown>): () => Promise<void> {
  return async () => {
    await using db = await NetworkDB.create(LOCAL);
    await run(await db.joinNetwork('app'), db);
  };
}

export const REAL_CALLS: Record<string, () => Promise<unknown>> = {
  'NetworkDB.create NetworkDB.joinNetwork NetworkDB.rotateKey RingKeys.status NetworkDB.forget NetworkDB.leave NetworkDB.close NetworkDB.[Symbol.asyncDispose]':
    alone(async (_, db) => {
      await db.rotateKey({ revoke: false });
      await db.keyring.status({ key: KEY });
      await db.forget('nobody').catch(() => undefined);
      await db.leave();
      await db.close();
    }),
  'NetworkDB.join NetworkDB.waitForMembers Network.flush Table.waitFor': alone(async (here, db) => {
    await using peer = await NetworkDB.create(LOCAL);
    await peer.join([addressOf(db)]);
    await db.waitForMembers(2);
    const there = await peer.joinNetwork('app');
    const awaited = here.table('t', utf8(), { ttlMs: 60_000 }).waitFor('key');
    there.table('t', utf8(), { ttlMs: 60_000 }).set('key', 'shared');
    await there.flush();
    assert.equal(here.table('t', utf8(), { ttlMs: 60_000 }).get('key'), 'shared');
    assert.equal(await awaited, 'shared');
    await Promise.all([peer.close(), db.close()]);
  }),
  'joinCluster Network.ready NetworkDB.stop': async () => {
    const { db, network } = await joinCluster('app', LOCAL);
    await network.ready();
    await db.stop(() => undefined);
  },
  'NetworkDB.import': alone(async (network, db) => {
    // More than one turn of the event loop reads.
    const table = network.table('t', utf8(), { lifetime: 'network' });
    for (let count = 0; count < 1_000; count += 1) table.set(`${count}`, 'x'.repeat(100));
    const pieces = db.export();
    table.delete('0');
    assert.equal((await db.import(pieces)).created, 1);
  }),
  'LocalNode.caughtUp': alone(async ({ name, node }) => {
    assert.equal(await node.caughtUp(name), false);
  }),
  'Kubernetes.close': () => kubernetes(NO_API, { namespace: 'default' }).close(),
  'Kubernetes.[Symbol.asyncDispose]': () =>
    kubernetes(NO_API, { namespace: 'default' })[Symbol.asyncDispose](),
  'Service.call Service.callAny': alone(async (network, db) => {
    network.service('s', utf8()).serve((text) => text);
    for (const text of ['a', 'b', 'c']) {
      assert.equal(await network.service('s', utf8()).call(db.name, text), text);
      assert.equal(await network.service('s', utf8()).callAny(text), text);
    }
  }),
  'Channel.publish Channel.send ChannelWatch.addTopic FeedIterator.*': alone(
    async (network, db) => {
      const channel = network.channel('c', utf8(), { route: 'watchers' });
      await using watch = channel.watch({ local: true, topics: [] });
      await watch.addTopic('news');
      // More than a watch yields in one turn of the event loop.
      for (let count = 0; count < 1_000; count += 1)
        await channel.publish('x', { topics: ['news'] });
      await channel.send(db.name, 'last');
      for await (const { message } of watch) if (message === 'last') break;
    },
  ),
  'Memberlist.*': async () => {
    await using first = await Memberlist.create(LOCAL);
    await using member = await Memberlist.create(LOCAL);
    await member.updateNode();
    await member.rotateKey({ key: KEY, revoke: false });
    await member.leave();
    await member.rejoin([]);
    await member.join([addressOf(first)]);
    await member.waitForMembers(2);
    await member.ping(first.name, { timeoutMs: 10_000 });
    await member.sendReliable(first.name, Uint8Array.of(1));
    await Promise.all([first.close(), member.close()]);
  },
  'CronCoordinator.shouldRun CronCoordinator.run': alone(async (network) => {
    const cron = cronCoordinator(network, { stepMs: 10 });
    assert.equal(await cron.run('one', () => 'ran'), 'ran');
    assert.equal(await cron.shouldRun(`other:${new Date().toISOString()}`), true);
  }),
  'serveAgents Gateway.*': alone(async (_, db) => {
    const options = { server: createServer(), url: 'ws://127.0.0.1/', authorize: () => 'ann' };
    await using gateway = await serveAgents(db, options);
    await gateway.disconnect('ann');
    await gateway.drain();
  }),
  listen: alone(async (_, db) => {
    const { url, close } = await listen(db, createServer());
    // The close has to end this idle connection.
    await once(connect(Number(new URL(url).port), '127.0.0.1'), 'connect');
    await close();
  }),
  'FollowedMember.ping': alone(async ({ node }) => {
    assert.equal(await node.follow('unknown', () => undefined).ping(), 'silent');
  }),
  'Registry.*': alone(async (network) => {
    await using orders = registry(network, 'orders', utf8());
    orders.register('here', { check: () => Promise.resolve() });
    await orders.waitUntilServing();
    assert.equal(await orders.waitForInstance(), 'here');
    assert.equal(await orders.run((value) => value), 'here');
    await orders.withdraw();
  }),
  'RateLimiter.* ExpressStore.shutdown': alone(async (network) => {
    await using limiter = rateLimiter(network, { name: 'one', windowMs: 60_000 });
    await limiter.ready;
    assert.deepEqual([limiter.hit('key'), limiter.hit('key')], [1, 2]);
    const store = expressStore(network, { name: 'other' });
    store.init({ windowMs: 60_000 });
    await store.shutdown();
  }),
  'NetworkStore.* NetworkPubSub.* NetworkThrottlerStorage.increment': alone(async (network) => {
    const [store, pubsub] = [new NetworkStore(network), new NetworkPubSub(network)];
    await store.set('key', 'cached');
    assert.equal(await store.delete('key'), true);
    const next = pubsub.asyncIterableIterator('news').next();
    await pubsub.publish('news', 1);
    assert.equal((await next).value, 1);
    await new NetworkThrottlerStorage(network, []).increment('key', 1_000, 1, 1_000, 'default');
  }),
  'simulate World.* SimProcess.sleep SimNode.*': () =>
    simulate({ nodes: 2, checks: true }, async (world) => {
      await world.restart(world.node('n1'), { join: [world.node('n2')] });
      await world.converge();
      await world.node('n2').sleep(1_000);
      await world.node('n2').stop();
      await world.until(() => world.hasOneView());
    }),
};
