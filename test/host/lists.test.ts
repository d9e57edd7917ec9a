import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';

import { WebSocket } from 'ws';

import { diagnostics } from '../../src/tools/diagnostics/index.ts';
import { etcd } from '../../src/coordination/etcd/index.ts';
import { serveAgents } from '../../src/add-ons/gateway/index.ts';
import { NetworkPubSub } from '../../src/drivers/graphql-subscriptions/index.ts';
import { joinCluster, NetworkDB, utf8 } from '../../src/index.ts';
import { NetworkStore } from '../../src/drivers/keyv/index.ts';
import { registry } from '../../src/add-ons/registry/index.ts';
import { slow } from '../support/slow.ts';
import { assertComplete } from './assert-complete.ts';
import { KEY, Stage } from './stage.ts';

/*
 * A list that a program computes may turn out empty. Then it selects nothing, or the call refuses it.
 */

type Row = (stage: Stage) => unknown;

function refused(call: Row): Row {
  return (stage) => assert.rejects(async () => call(stage), { code: /^ERR_\w+_INVALID$/ });
}

/** @returns the first message that a watch reads of one with these topics, and a later one without topics */
async function firstRead(
  { here, there }: Stage,
  watched: string[] | undefined,
  published: string[],
): Promise<unknown> {
  const watch = there.channel('c', utf8()).watch({ topics: watched });
  await here.channel('c', utf8()).publish('private', { topics: published });
  await here.channel('c', utf8()).publish('public');
  return (await watch.next()).value?.message;
}

const ROWS: Record<string, Row> = {
  'PickOptions.except': ({ here }) => {
    const orders = registry(here, 'orders', utf8());
    orders.register('here');
    assert.equal(orders.pick({ except: [] }), 'here');
  },
  'PublishOptions.topics': async (stage) => {
    assert.equal(await firstRead(stage, ['bob'], []), 'public');
    assert.equal(await firstRead(stage, undefined, []), 'public');
  },
  'ChannelWatchOptions.topics': async (stage) =>
    assert.equal(await firstRead(stage, [], ['ann']), 'public'),
  'NetworkPubSub.subscribe(triggers) NetworkPubSub.asyncIterableIterator(triggers)': async ({
    here,
    world,
  }) => {
    const [pubsub, heard] = [new NetworkPubSub(here), [] as unknown[]];
    await pubsub.subscribe([], (payload) => heard.push(payload));
    void pubsub
      .asyncIterableIterator([])
      .next()
      .then((result) => heard.push(result));
    await pubsub.publish('news', 1);
    await world.sleep(100);
    assert.deepEqual(heard, []);
  },
  'NetworkStore.*': async ({ here }) => {
    const store = new NetworkStore(here);
    await store.set('key', 'kept');
    const calls = [store.getMany([]), store.hasMany([]), store.setMany([]), store.deleteMany([])];
    assert.deepEqual(
      [await Promise.all(calls), await store.get('key')],
      [[[], [], [], []], 'kept'],
    );
  },
  'NetworkDB.import(source)': refused(({ db }) => db.import([], { prune: true })),
  'FlushOptions.tables': refused(({ here }) => here.flush({ tables: [] })),
  'Network.watchOwned(keys)': async ({ here }) => {
    const { value } = await here.watchOwned([]).next();
    assert.deepEqual(Object.values(value!).flat(), []);
  },
  'MemberlistOptions.allowedNetworks': refused((stage) => stage.node({ allowedNetworks: [] })),
  'NetworkDBOptions.existingNetworks': async (stage) => {
    const { db, network } = await joinCluster('app', {
      ...stage.options(),
      seeds: [],
      existingNetworks: [],
    });
    assert.equal(network.standing, 'ready');
    await db.close();
  },
  'EncryptionInput.keys': refused((stage) => stage.node({ encryption: { keys: [] } })),
  'RingKeys.replaceKeys(keys)': async (stage) => {
    const { keyring } = await stage.node({ encryption: { keys: [KEY, 'cd'.repeat(32)] } });
    assert.throws(() => keyring.replaceKeys([], KEY), { code: /^ERR_KEY/ });
  },
  'NetworkDB.join(targets) NetworkDB.setBootstrap(targets)': async (stage) => {
    const db = await stage.node();
    assert.equal(await db.join([]), 0);
    db.setBootstrap([]);
    await stage.world.sleep(1_000);
    assert.equal(db.members().length, 1);
  },
  'JoinClusterOptions.seeds': async (stage) => {
    const { db } = await joinCluster('app', { ...stage.options(), seeds: [] });
    assert.equal(db.members().length, 1);
    await db.close();
  },
  'Memberlist.join(targets) Memberlist.rejoin(targets) Memberlist.setBootstrap(targets)': async (
    stage,
  ) => {
    const member = await stage.peerOf(await stage.member());
    member.setBootstrap([]);
    assert.equal(await member.join([]), 0);
    await member.leave();
    assert.equal(await member.rejoin([]), 0);
  },
  'etcd(url)': refused(() => etcd([])),
  'DiagnosticsOptions.hosts': async ({ db }) => {
    const socket = { remoteAddress: '10.0.0.9' };
    const request = { method: 'GET', url: '/cluster.json', headers: { host: 'ops.test' }, socket };
    const handler = diagnostics(db, { hosts: [], authorize: () => true });
    assert.equal(await new Promise((writeHead) => handler(request, { writeHead, end() {} })), 403);
  },
  'AgentOptions.gateways': refused((stage) => stage.agent({ gateways: [] })),
  'AgentOptions.allowedHosts': refused((stage) => stage.agent({ allowedHosts: [] })),
  'TraceFilter.kinds': ({ world }) => assert.deepEqual(world.trace.lines({ kinds: [] }), []),
  'SpawnOptions.join': async ({ world }) => {
    await world.spawn();
    assert.equal((await world.spawn({ join: [] })).db.members().length, 1);
  },
  'World.partition(groups)': refused(({ world }) => world.partition([])),
  'MemoryNetwork.partition(groups)': refused(({ world }) => world.network.partition([])),
};

const EXCEPTIONS = {
  'these rest parameters exist only in the types': 'Service.call(ignored) Service.call(none)',
  'contextOf() only looks the object up': 'ChannelMessage.topics',
  'the list is data, and selects nothing':
    'Etcd.recordAgents(agents) MemoryNames.set(hosts) MemoryResolver.set(hosts) MemoryTransportOptions.interfaces',
  "Node's resolver is left without a server, so each lookup fails": 'SrvOptions.servers',
};

for (const [name, row] of Object.entries(ROWS)) {
  slow(`an empty list does not mean all in ${name}`, () => Stage.run(row));
}

const ORIGINS = 'ServeAgentsOptions.origins';

test(`an empty list does not mean all in ${ORIGINS}`, async (t) => {
  await using db = await NetworkDB.create({
    bindAddress: '127.0.0.1',
    bindPort: 0,
    encryption: { keys: [KEY] },
  });
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const url = `ws://${host}/`;
  const gateway = await serveAgents(db, { server, url, origins: [], authorize: () => 'ann' });
  const errors = await once(new WebSocket(url, { headers: { origin: `http://${host}` } }), 'error');
  gateway.close();
  assert.match(String(errors), /403/);
});

test('every list of the public API has a row', () => {
  assertComplete('lists', { ...ROWS, [ORIGINS]: true }, EXCEPTIONS);
});
