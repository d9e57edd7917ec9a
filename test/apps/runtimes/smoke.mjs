import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';

import { trace } from '@opentelemetry/api';
import { json, NetworkDB } from 'networkdb';
import { Server } from 'socket.io';
import { WebSocket, WebSocketServer } from 'ws';

import { registerTracing } from './tracing.mjs';

/* Does one real thing with every entry point, on whichever runtime runs this file. */

const HOST = '127.0.0.1';
const options = { bindAddress: HOST, bindPort: 0, encryption: { keys: [randomBytes(32)] } };
const [a, b] = [await NetworkDB.create(options), await NetworkDB.create(options)];
await b.join([`${HOST}:${a.localMember.port}`]);
const networks = [await a.joinNetwork('app'), await b.joinNetwork('app')];

async function until(holds) {
  while (!(await holds())) await delay(20);
}

async function listening(handler) {
  const server = createServer(handler).listen(0, HOST);
  await once(server, 'listening');
  return { server, address: `${HOST}:${server.address().port}` };
}

const CHECKS = {
  async '.'() {
    await until(() => networks.every((network) => network.peers().length === 2));
    const [here, there] = networks.map((network) => network.table('values', json()));
    const large = 'x'.repeat(100_000);
    here.set('small', 1);
    here.set('large', large);
    await networks[0].flush();
    assert.deepEqual([there.get('small'), there.get('large')], [1, large]);
    const heard = networks[1].channel('news', json()).watch();
    await networks[0].channel('news', json()).publish('hello');
    for await (const { message } of heard) return assert.equal(message, 'hello');
  },
  async './memberlist'({ Memberlist }) {
    const go = { ...options, wire: 'memberlist' };
    const members = [await Memberlist.create(go), await Memberlist.create(go)];
    await members[1].join([`${HOST}:${members[0].localMember.port}`]);
    assert.equal(members[1].members().length, 2);
    for (const member of members) await member.close();
  },
  async './registry'({ registry }) {
    const codec = {
      encode: (text) => Buffer.from(text),
      decode: (bytes) => `${Buffer.from(bytes)}`,
    };
    const [here, there] = networks.map((network) => registry(network, 'api', codec));
    here.register('here', { check: async () => true });
    assert.equal(await there.waitForInstance({ timeoutMs: 10_000 }), 'here');
    await Promise.all([here.close(), there.close()]);
  },
  async './http'({ listen }) {
    let arrive;
    const arrived = new Promise((resolve) => (arrive = resolve));
    const server = createServer((_, response) => {
      arrive();
      setTimeout(() => response.end('late'), 600);
    });
    new WebSocketServer({ server });
    const { url, close } = await listen(a, server.listen(0, HOST), { graceMs: 2_000 });
    const socket = new WebSocket(url.replace('http', 'ws'));
    await once(socket, 'open');
    const cutOff = new Promise((resolve) => socket.on('error', resolve).on('close', resolve));
    const answer = fetch(url, { method: 'POST' }).then((response) => response.text());
    await arrived;
    await Promise.all([close(), cutOff]);
    assert.equal(await answer, 'late');
    await assert.rejects(fetch(url));
  },
  async './rate-limit'({ rateLimiter }) {
    const [here, there] = networks.map((network) =>
      rateLimiter(network, { name: 'api', windowMs: 2 ** 40 }),
    );
    here.hit('ann');
    await until(() => there.get('ann') === 1);
  },
  async './kubernetes'({ kubernetes }) {
    const store = async ({ body }) => ({ ...body, metadata: { resourceVersion: '7' } });
    const api = {
      readNamespacedLease: () => Promise.reject({ code: 404 }),
      createNamespacedLease: store,
      replaceNamespacedLease: store,
    };
    for await (const term of kubernetes(api, { namespace: 'shop' }).lead('jobs')) {
      return assert.equal(term.revision, 7n);
    }
  },
  './codec'({ createWire, Keyring, wireKeyLengths }) {
    const { packets } = createWire('protobuf', {
      keyring: new Keyring(['ab'.repeat(32)], wireKeyLengths('protobuf')),
      label: new Uint8Array(),
      entropy: { fill: (bytes) => crypto.getRandomValues(bytes) },
      verifyIncoming: true,
      verifyOutgoing: true,
      compression: false,
    });
    const message = Uint8Array.of(8, 1, 2, 3);
    assert.deepEqual([...packets.open(packets.seal(message)).message], [...message]);
  },
  async './discovery'({ env }) {
    process.env.SMOKE_SEEDS = `${HOST}:${a.localMember.port}`;
    const db = await NetworkDB.create(options);
    await db.join(env('SMOKE_SEEDS'));
    assert.ok(db.member(a.name));
    await db.leave().finally(() => db.close());
  },
  async './etcd'({ etcd }) {
    if (!process.env.ETCD_URL) return console.log('SKIPPED: no etcd is installed');
    const store = etcd(process.env.ETCD_URL);
    const db = await NetworkDB.create(options);
    await db.join(store.seeds());
    await until(async () => (await store.nodes()).some(({ name }) => name === db.name));
    await db.leave().finally(() => db.close());
    store.close();
  },
  async './cron'({ cronCoordinator }) {
    const run = (network) => cronCoordinator(network).run('job', () => 1, { everyMs: 60_000 });
    assert.deepEqual((await Promise.all(networks.map(run))).sort(), [1, undefined]);
  },
  async './socket.io'({ createAdapter }) {
    const servers = networks.map(
      (network) => new Server(createServer(), { adapter: createAdapter(network) }),
    );
    servers[1].on('who', (reply) => reply('b'));
    await until(async () => (await servers[0].sockets.adapter.serverCount()) === 2);
    assert.deepEqual(await servers[0].serverSideEmitWithAck('who'), ['b']);
    for (const io of servers) await io.close();
  },
  async './express-session'({ sessionStore }) {
    const stores = networks.map((network) => sessionStore(network));
    await new Promise((resolve) => stores[0].set('id', { user: 'ada' }, resolve));
    const found = await new Promise((resolve) => stores[1].get('id', (_, data) => resolve(data)));
    assert.deepEqual(found, { user: 'ada' });
  },
  async './diagnostics'({ diagnostics }) {
    const { server, address } = await listening(diagnostics(a));
    assert.match(await (await fetch(`http://${address}/metrics`)).text(), /^networkdb_/m);
    server.close();
  },
  async './gateway'({ serveAgents }) {
    const { connectAgent } = await import('networkdb/agent');
    const { server, address } = await listening();
    const url = `ws://${address}/`;
    const onRequest = (id, body) => `${id} asks ${body}`;
    const gateway = await serveAgents(a, { server, url, authorize: () => 'agent', onRequest });
    const agent = connectAgent({ gateways: [url], token: 'token' });
    assert.equal(await agent.request('why'), 'agent asks why');
    agent.close();
    await gateway.close();
    server.close();
  },
  './agent'({ connectAgent }) {
    assert.equal(typeof connectAgent, 'function'); // used with the gateway
  },
  async './keyv'({ NetworkStore }) {
    const [here, there] = networks.map((network) => new NetworkStore(network));
    await here.set('/page', 'cached');
    await until(async () => (await there.get('/page')) === 'cached');
  },
  async './nestjs'({ NetworkClient, NetworkServer }) {
    const server = new NetworkServer(networks[1]);
    server.addHandler('double', (value) => 2 * value);
    await new Promise((resolve) => server.listen(resolve));
    assert.equal(await new NetworkClient(networks[0]).send('double', 6).toPromise(), 12);
    await server.close();
  },
  async './nestjs-throttler'({ NetworkThrottlerStorage }) {
    const storage = new NetworkThrottlerStorage(networks[0], [60_000]);
    assert.equal((await storage.increment('ada', 60_000, 0, 1_000, 'default')).isBlocked, true);
  },
  async './graphql-subscriptions'({ NetworkPubSub }) {
    const [here, there] = networks.map((network) => new NetworkPubSub(network));
    const next = there.asyncIterableIterator('news').next();
    await here.publish('news', 'hello');
    assert.equal((await next).value, 'hello');
  },
  async './opentelemetry'({ instrument }) {
    registerTracing();
    const ends = [a, b].map(instrument);
    const traceId = () => trace.getActiveSpan().spanContext().traceId;
    const [here, there] = networks.map((network) => network.channel('traced', json()));
    const heard = new Promise((resolve) => here.subscribe(() => resolve(traceId())));
    networks[1].service('traced', json()).serve(() => there.publish(1).then(traceId));
    await trace.getTracer('smoke').startActiveSpan('request', async () => {
      assert.equal(await networks[0].service('traced', json()).callAny(), traceId());
      assert.equal(await heard, traceId());
    });
    for (const end of ends) end();
  },
  async './simulator'({ simulate }) {
    const { value } = await simulate({ seed: 1, nodes: 3 }, async (world) => {
      await world.sleep(5_000);
      return world.node('n1').db.members().length;
    });
    assert.equal(value, 3);
  },
};

const { exports } = JSON.parse(readFileSync('node_modules/networkdb/package.json', 'utf8'));
for (const path of Object.keys(exports).filter((path) => !path.endsWith('.json'))) {
  console.log(`checking ${path}`);
  assert.ok(CHECKS[path], `the entry point ${path} needs a check in this file`);
  await CHECKS[path](await import(path.replace('.', 'networkdb')));
}
for (const db of [a, b]) await db.leave().finally(() => db.close());
console.log('every entry point works');
