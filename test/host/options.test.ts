import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test } from 'node:test';

import { cronCoordinator } from '../../src/add-ons/cron/index.ts';
import { diagnostics } from '../../src/tools/diagnostics/index.ts';
import { file, srv } from '../../src/coordination/discovery/public.ts';
import { etcd } from '../../src/coordination/etcd/index.ts';
import { sessionStore } from '../../src/drivers/express-session/index.ts';
import { Gateway, serveAgents } from '../../src/add-ons/gateway/index.ts';
import { listen } from '../../src/add-ons/http/index.ts';
import { bytes, joinCluster, json, protobuf } from '../../src/index.ts';
import { kubernetes } from '../../src/coordination/kubernetes/index.ts';
import type { Memberlist } from '../../src/cluster/public.ts';
import { expressStore, rateLimiter } from '../../src/add-ons/rate-limit/index.ts';
import { registry } from '../../src/add-ons/registry/index.ts';
import { createMemoryRuntime, simulate, VirtualClock } from '../../src/simulator/index.ts';
import { createAdapter } from '../../src/drivers/socket.io/index.ts';
import { slow } from '../support/slow.ts';
import { assertComplete } from './assert-complete.ts';
import { addressOf, NO_API, Stage } from './stage.ts';

/*
 * Every call that takes options is given one that it does not know.
 */

/** The options fit every parameter, also where the call has required ones. */
type Call = (stage: Stage, options: never) => unknown;

const ONE = Uint8Array.of(1);
/** Every call is refused before it connects. */
const store = () => etcd('http://127.0.0.1:1');
const table = ({ here }: Stage) => here.table('t');
const presence = ({ here }: Stage) => here.presence('p', json());
const and = (options: object, required: object): never => ({ ...options, ...required }) as never;

async function gateway({ db }: Stage): Promise<Gateway> {
  const options = { url: 'ws://gw.test/', authorize: () => 'ann' };
  return new Gateway(await db.joinNetwork('networkdb.agents'), options, () => undefined);
}

function onMember(call: (member: Memberlist, options: never) => unknown): Call {
  return async (stage, options) => call(await stage.member(), options);
}

const REFUSING: Record<string, Call> = {
  'NetworkDB.create': (stage, o) => stage.node(o),
  joinCluster: (stage, o) => joinCluster('app', and(o, stage.options())),
  'Network.ready': ({ here }, o) => here.ready(o),
  'RingKeys.status': ({ db }, o) => db.keyring.status(and(o, { key: '07'.repeat(32) })),
  'NetworkDB.rotateKey': ({ db }, o) => db.rotateKey(and(o, { revoke: false })),
  'NetworkDB.export': ({ db }, o) => db.export(o),
  'NetworkDB.import': ({ db }, o) => db.import('', o),
  'NetworkDB.watch': ({ db }, o) => db.watch(o),
  'Network.table': ({ here }, o) => here.table('t', bytes, o),
  'Network.channel': ({ here }, o) => here.channel('c', bytes, o),
  'Network.presence': ({ here }, o) => here.presence('p', bytes, o),
  'Network.watch': ({ here }, o) => here.watch(o),
  'Network.flush': ({ here }, o) => here.flush(o),
  'Network.membersFor': ({ here }, o) => here.membersFor('key', o),
  'Network.watchOwned': ({ here }, o) => here.watchOwned(['key'], o),
  'Table.delete': (stage, o) => table(stage).delete('key', o),
  'Table.touch': ({ here }, o) => here.table('t', bytes, { ttlMs: 1_000 }).touch('key', o),
  'Table.entries': (stage, o) => table(stage).entries(o),
  'Table.keys': (stage, o) => table(stage).keys(o),
  'Table.values': (stage, o) => table(stage).values(o),
  'Table.count': (stage, o) => table(stage).count(o),
  'Table.waitFor': (stage, o) => {
    table(stage).set('key', ONE);
    return table(stage).waitFor('key', o);
  },
  'Table.ownEntries': (stage, o) => table(stage).ownEntries(o),
  'Table.watch': (stage, o) => table(stage).watch(o),
  'Table.subscribe': (stage, o) => table(stage).subscribe(() => 1, o),
  'TableSnapshot.entries': (stage, o) => table(stage).snapshot().entries(o),
  'TableSnapshot.keys': (stage, o) => table(stage).snapshot().keys(o),
  'TableSnapshot.values': (stage, o) => table(stage).snapshot().values(o),
  'Channel.watch': ({ here }, o) => here.channel('c').watch(o),
  'Channel.subscribe': ({ here }, o) => here.channel('c').subscribe(() => 1, o),
  'Service.serve': ({ here }, o) => here.service('s').serve(() => ONE, o),
  'Service.call': ({ here, db }, o) => here.service('s').call(db.name, ONE, o),
  'Service.callAny': ({ here }, o) => here.service('s').callAny(ONE, o),
  'Presence.entries': (stage, o) => presence(stage).entries(o),
  'Presence.count': (stage, o) => presence(stage).count(o),
  'Presence.watch': (stage, o) => presence(stage).watch(o),
  'Memberlist.create': (stage, o) => stage.member({}, o),
  'Memberlist.rotateKey': onMember((member, o) => member.rotateKey(and(o, { revoke: false }))),
  file: (_, o) => file('seeds.txt', o),
  srv: (_, o) => srv('_gossip._tcp.app.test', o),
  etcd: (_, o) => etcd('http://127.0.0.1:1', o),
  'Etcd.seeds': (_, o) => store().seeds(o),
  'Etcd.follow': (_, o) => store().follow('prefix/', o),
  'Etcd.lead': (_, o) => store().lead('office', o),
  'Etcd.withLock': (_, o) => store().withLock('office', () => 1, o),
  'Etcd.nodes': (_, o) => store().nodes(o),
  'Etcd.recordAgents': (_, o) => store().recordAgents([], o),
  'Etcd.recordLostGateway': (_, o) => store().recordLostGateway('gw', 0, o),
  'Etcd.compact': (_, o) => store().compact(o),
  kubernetes: (_, o) => kubernetes(NO_API, and(o, { namespace: 'default' })),
  'Kubernetes.lead': (_, o) => kubernetes(NO_API, { namespace: 'default' }).lead('office', o),
  'Kubernetes.withLock': (_, o) =>
    kubernetes(NO_API, { namespace: 'default' }).withLock('office', () => 1, o),
  'Registry.register': ({ here }, o) => registry(here, 's', bytes).register(ONE, o),
  registry: ({ here }, o) => registry(here, 's', bytes, o),
  'Registry.run': ({ here }, o) => registry(here, 's', bytes).run(() => 1, o),
  'Registry.proxy': ({ here }, o) => registry(here, 's', bytes).proxy(o),
  'Registry.pick': ({ here }, o) => registry(here, 's', bytes).pick(o),
  'Registry.subscribe': ({ here }, o) => registry(here, 's', bytes).subscribe(() => 1, o),
  'Registry.waitForInstance': ({ here }, o) => registry(here, 's', bytes).waitForInstance(o),
  'Registry.waitUntilServing': ({ here }, o) => registry(here, 's', bytes).waitUntilServing(o),
  cronCoordinator: ({ here }, o) => cronCoordinator(here, o),
  'CronCoordinator.run': ({ here }, o) => cronCoordinator(here).run('task', () => 1, o),
  createAdapter: ({ here }, o) => createAdapter(here, o),
  listen: ({ db }, o) => listen(db, createServer(), o),
  diagnostics: ({ db }, o) => diagnostics(db, o),
  serveAgents: ({ db }, o) =>
    serveAgents(db, and(o, { server: createServer(), url: 'ws://gw.test/', authorize: () => 'a' })),
  'Gateway.drain': async (stage, o) => (await gateway(stage)).drain(o),
  'Agents.watch': async (stage, o) => (await gateway(stage)).agents.watch(o).next(),
  rateLimiter: ({ here }, o) => rateLimiter(here, and(o, { name: 'r', windowMs: 1_000 })),
  sessionStore: ({ here }, o) => sessionStore(here, o),
  expressStore: ({ here }, o) => expressStore(here, and(o, { name: 'r' })),
  simulate: (_, o) => simulate(o, () => undefined),
  'World.spawn': ({ world }, o) => world.spawn(o),
  'World.spawnMany': ({ world }, o) => world.spawnMany(1, o),
  'World.restart': async ({ world }, o) => world.restart(await world.spawn(), o),
  'World.start': ({ world }, o) => world.start('new', () => undefined, o),
  'World.until': ({ world }, o) => world.until(() => true, o),
  'World.converge': ({ world }, o) => world.converge(o),
  'World.setLinks': ({ world }, o) => world.setLinks(o),
  'MemoryNetwork.setLinks': ({ world }, o) => world.network.setLinks(o),
  'MemoryNetwork.setLink': ({ world }, o) => world.network.setLink('10.0.0.1', '10.0.0.2', o),
  'Trace.lines': ({ world }, o) => world.trace.lines(o),
  'Trace.toText': ({ world }, o) => world.trace.toText(o),
};

/** A release ignored unknown options of these. */
const WARNING: Record<string, Call> = {
  'NetworkDB.join': ({ db, peer }, o) => db.join([addressOf(peer)], o),
  'NetworkDB.waitForMembers': ({ db }, o) => db.waitForMembers(1, o),
  'NetworkDB.joinNetwork': ({ db }, o) => db.joinNetwork('other', o),
  'NetworkDB.leave': ({ db }, o) => db.leave(o),
  'NetworkDB.events': ({ db }, o) => db.events(o),
  'NodeEmitter.on': ({ db }, o) => db.on('join', () => 1, o),
  'NodeEmitter.once': ({ db }, o) => db.once('join', () => 1, o),
  'NodeEmitter.addListener': ({ db }, o) => db.addListener('join', () => 1, o),
  'Network.service': ({ here }, o) => here.service('s', bytes, o),
  'Table.create': (stage, o) => table(stage).create('key', ONE, o),
  'Table.set': (stage, o) => table(stage).set('key', ONE, o),
  'Table.update': (stage, o) => {
    table(stage).set('key', ONE);
    table(stage).update('key', ONE, o);
  },
  'Table.get': (stage, o) => table(stage).get('key', o),
  'TableSnapshot.get': (stage, o) => table(stage).snapshot().get('key', o),
  'Channel.publish': ({ here }, o) => here.channel('c').publish(ONE, o),
  'Channel.send': ({ here, peer }, o) => here.channel('c').send(peer.name, ONE, o),
  protobuf: (_, o) =>
    protobuf({ verify: () => null, encode: () => ({ finish: () => ONE }), decode: () => ({}) }, o),
  'Memberlist.join': onMember((member, o) => member.join([], o)),
  'Memberlist.rejoin': onMember((member, o) => member.leave().then(() => member.rejoin([], o))),
  'Memberlist.waitForMembers': onMember((member, o) => member.waitForMembers(1, o)),
  'Memberlist.updateNode': onMember((member, o) => member.updateNode(o)),
  'Memberlist.ping': onMember((member, o) => member.ping(member.name, o)),
  'Memberlist.sendReliable': onMember((member, o) => member.sendReliable(member.name, ONE, o)),
  'Memberlist.broadcast': onMember((member, o) => member.broadcast(ONE, o)),
  'Memberlist.leave': onMember((member, o) => member.leave(o)),
  'Memberlist.events': onMember((member, o) => member.events(o)),
  connectAgent: (stage, o) => stage.agent(o),
  'Agent.request': (stage, o) => void stage.agent().agent.request(1, o),
  createMemoryRuntime: ({ world: { network } }, o) =>
    createMemoryRuntime(and(o, { network, host: '10.9.9.9', seed: 1 })),
  'MemoryNetwork.transport': ({ world }, o) =>
    world.network.transport(and(o, { host: '10.9.9.9' })),
  'VirtualClock.view': (_, o) => new VirtualClock().view(o),
};

const EXCEPTIONS = {
  'contextOf() only looks the object up': 'contextOf',
  'the object is a record, not options: any member fits as an address': 'Memberlist.sendBestEffort',
  'it can be a listener, so the object may be any event': 'Network.leave',
  'these are the methods of Table, with other types':
    'SchemaTable.create SchemaTable.update SchemaTable.set',
  'HTTP clients pass options of their own to fetch': 'Registry.fetch',
  'express-rate-limit passes all its own options': 'ExpressStore.init',
  'only the node calls its ports': 'FileStore.read Transport.listen MemoryTransport.listen',
};

const UNKNOWN = { unheardOf: 1 } as never;

for (const [name, call] of Object.entries(REFUSING)) {
  slow(`${name} refuses an unknown option`, () =>
    Stage.run((stage) => assert.rejects(async () => call(stage, UNKNOWN), /unheardOf/)),
  );
}

for (const [name, call] of Object.entries(WARNING)) {
  slow(`${name} warns of an unknown option, and goes on`, (t) =>
    Stage.run(async (stage) => {
      t.mock.method(process, 'emitWarning', (text: string, { code }: { code: string }) =>
        stage.told.push(`${code} ${text}`),
      );
      await call(stage, UNKNOWN);
      assert.equal(stage.told.length, 1, stage.told.join('\n'));
      assert.match(stage.told.join(), /^(WARN_USAGE|printed) .*unheardOf/);
    }),
  );
}

test('every call that takes options has a row', () => {
  assertComplete('options', { ...REFUSING, ...WARNING }, EXCEPTIONS);
});

const WRITES =
  'EX PX EXAT NX XX KEEPTTL ttl TTL ttlms expires expiresIn expireAt expirationTtl maxAge ifAbsent onlyIfNew overwrite cas';
const MESSAGES = 'topic Topics tpoics room rooms to except members afterWrites';
const HARMFUL: Record<string, string> = {
  'Table.create': WRITES,
  'Table.update': WRITES,
  'Table.set': WRITES,
  'Table.get': 'details',
  'Network.service': 'afterWrite afterwrites',
  'Channel.publish': MESSAGES,
  'Channel.send': `topics ${MESSAGES}`,
};

for (const [name, fields] of Object.entries(HARMFUL)) {
  test(`${name} refuses options that ask for another result`, () =>
    Stage.run(async (stage) => {
      for (const field of fields.split(' ')) {
        const called = async (): Promise<unknown> => WARNING[name]!(stage, { [field]: 1 } as never);
        await assert.rejects(called, { code: 'ERR_ARGUMENT_INVALID', fields: { argument: field } });
      }
    }));
}

test('a write refuses a bare lifetime, as ioredis and Keyv take it', () =>
  Stage.run((stage) => {
    for (const third of ['EX', 60_000]) {
      assert.throws(() => table(stage).set('key', ONE, third as never), {
        code: 'ERR_ARGUMENT_INVALID',
      });
    }
    assert.equal(table(stage).has('key'), false);
  }));

test('a misspelt admission delegate is refused, since it would admit everybody', () =>
  Stage.run(async (stage) => {
    await assert.rejects(stage.member({ admision: {} } as never), /admision/);
    await assert.rejects(
      stage.member({ admission: { admitMembers() {} } } as never),
      /admitMembers/,
    );
  }));
