import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { promises } from 'node:dns';
import { once } from 'node:events';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import type { Answer, Packet, Question } from 'dns-packet';
import { decode, encode, TRUNCATED_RESPONSE } from 'dns-packet';

import { written } from '../../../src/coordination/discovery/env.ts';
import { env, srv } from '../../../src/coordination/discovery/index.ts';
import { NetworkDB } from '../../../src/index.ts';
import type { Resolver } from '../../../src/runtime/index.ts';
import { isOutage, TransportError } from '../../../src/runtime/index.ts';
import { serverResolver } from '../../../src/runtime/node/index.ts';
import { originOf } from '../../../src/cluster/index.ts';
import { answerTo, NameServer } from '../../support/ports/name-server.ts';
import { slow } from '../../support/slow.ts';
import { Asking } from '../../../testkit/peers/seeker.ts';

/*
 * Tests SRV discovery against a mock name server on loopback.
 */

const NAME = '_gossip._tcp.api.internal';
const NO_SUCH_NAME = 3;
const SERVER_FAILED = 2;

/** Starts a name server that replies with the records or the error code that `records` returns. */
async function nameServer(
  t: TestContext,
  records: (question: Question) => Answer[] | number,
): Promise<string> {
  const socket = createSocket('udp4');
  socket.on('message', (bytes, from) => {
    const { id, questions } = decode(bytes);
    const found = records(questions?.[0] ?? assert.fail());
    const answer: Packet = { type: 'response', id: id ?? 0, questions: questions ?? [] };
    if (typeof found === 'number') answer.flags = found;
    else answer.answers = found;
    socket.send(encode(answer), from.port, from.address);
  });
  socket.bind(0, '127.0.0.1');
  await once(socket, 'listening');
  t.after(() => socket.close());
  return `127.0.0.1:${socket.address().port}`;
}

function record(target: string, port: number): Answer {
  return { type: 'SRV', name: NAME, data: { target, port } };
}

test('a service resolves to the hosts and ports of its SRV records', async (t) => {
  const answers = [
    NO_SUCH_NAME,
    [record('a.internal', 7946), record('b.internal', 7000)],
    SERVER_FAILED,
  ];
  const server = await nameServer(t, () => answers[0] as Answer[] | number);
  const asking = new Asking(srv(NAME, { servers: [server], everyMs: 1_000 }));
  assert.deepEqual(await asking.next(), [], 'a service with no records should give an empty list');
  assert.deepEqual(asking.warnings, []);
  answers.shift();
  const found = [
    { host: 'a.internal', port: 7946 },
    { host: 'b.internal', port: 7000 },
  ];
  assert.deepEqual(await asking.next(), found);
  answers.shift();
  assert.deepEqual(await asking.next(), found, 'the previous list should be kept');
  assert.match(asking.warnings.join(), /cannot look up the service "_gossip.*ESERVFAIL/);
  await asking.end();
});

test('the given servers resolve the targets that the system does not know, and no others', async (t) => {
  const start = async (resolver: Resolver): Promise<NetworkDB> => {
    const db = await NetworkDB.create({
      bindAddress: '127.0.0.1',
      bindPort: 0,
      runtime: { resolver },
    });
    t.after(() => db.close());
    return db;
  };
  const system: Resolver = {
    lookup: (host, done) => {
      if (host === 'known.internal') done(null, ['127.0.0.1']);
      else done(new TransportError('ERR_NAME_LOOKUP', `the system does not know ${host}`), []);
    },
  };
  const [known, hidden, joiner] = [await start(system), await start(system), await start(system)];
  const asked = new Set<string>();
  const server = await nameServer(t, ({ name, type }) => {
    if (type === 'SRV')
      return [
        record('known.internal', known.localMember.port),
        record('host.node.consul', hidden.localMember.port),
        record('gone.node.consul', hidden.localMember.port),
      ];
    asked.add(name);
    if (name !== 'host.node.consul') return NO_SUCH_NAME;
    return type === 'A' ? [{ type, name, data: '127.0.0.1' }] : SERVER_FAILED;
  });
  const warnings: string[] = [];
  joiner.on('warning', ({ message, fields }) => warnings.push(message + JSON.stringify(fields)));
  await joiner.join(srv(NAME, { servers: [server] }));
  await joiner.waitForMembers(3, { timeoutMs: 10_000 });
  assert.deepEqual([...asked].sort(), ['gone.node.consul', 'host.node.consul']);
  assert.match(warnings.join(), /the system does not know gone/);
});

test('an answer that UDP has cut is completed over TCP, and one that stays cut is no whole list', async (t) => {
  const all = Array.from({ length: 5 }, (_, at) => record(`pod-${at}.internal`, 7946));
  const server = await nameServer(t, () => all.slice(0, 3));
  let responseCode = 0;
  const port = Number(server.split(':')[1]);
  await NameServer.start(
    t,
    (socket, it) => socket.write(answerTo(it, all, { responseCode })),
    port,
  );
  const asking = new Asking(srv(NAME, { servers: [server] }));
  const whole = await asking.next();
  assert.deepEqual([whole?.length, originOf(whole ?? []).missing], [5, undefined]);
  responseCode = TRUNCATED_RESPONSE;
  assert.match(originOf((await asking.next()) ?? []).missing ?? '', /more SRV records than fit/);
  await asking.end();
});

test("a server's failure for a target is an outage, and an unknown target is none", async (t) => {
  const server = await nameServer(t, ({ name }) =>
    name === 'down' ? SERVER_FAILED : NO_SUCH_NAME,
  );
  const resolver = serverResolver([server], t.signal);
  const failsAsOutage = async (host: string): Promise<boolean> =>
    isOutage(await new Promise((resolve) => resolver.lookup(host, resolve)));
  assert.deepEqual([await failsAsOutage('down'), await failsAsOutage('gone')], [true, false]);
});

test('a record with the port 0 or the target "." is skipped with a warning', async (t) => {
  const records = [record('a.internal', 0), record('.', 7946), record('b.internal', 7000)];
  const asking = new Asking(srv(NAME, { servers: [await nameServer(t, () => records)] }));
  assert.deepEqual(await asking.next(), [{ host: 'b.internal', port: 7000 }]);
  assert.match(asking.warnings.join(), /"a.internal" and the port 0.*"\." and the port 7946/);
  await asking.end();
});

test('a member whose only SRV record has no port keeps running, and says why it waits', async (t) => {
  const server = await nameServer(t, () => [record('a.internal', 0)]);
  const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  t.after(() => db.close());
  db.on('warning', () => undefined);
  await db.join(srv(NAME, { servers: [server] }));
  await db.joinNetwork('shop', { waitForSync: false });
  await db.network('shop')?.firstSync;
  assert.match(db.stats().tables.networks['shop']?.joiningReason ?? '', /DNS has no address/);
});

test('a variable with an empty srv: entry still yields its addresses', async (t) => {
  process.env['NETWORKDB_TEST_SRV'] = 'srv:,10.0.0.5';
  t.after(() => delete process.env['NETWORKDB_TEST_SRV']);
  const asking = new Asking(env('NETWORKDB_TEST_SRV'));
  assert.deepEqual(await asking.next(), ['10.0.0.5']);
  assert.match(asking.warnings.join(), /line 1: "srv:" is not an address/);
  await asking.end();
});

test('srv rejects invalid arguments immediately', () => {
  const refused = { code: 'ERR_ARGUMENT_INVALID' };
  assert.throws(() => srv(''), refused);
  assert.throws(() => srv('http://x'), refused);
  assert.throws(() => srv(NAME, { servers: ['dns.internal'] }), refused);
  assert.throws(() => srv(NAME, { every: 1 } as never), refused);
  assert.throws(() => srv(NAME, { everyMs: -1 }), { code: 'ERR_CONFIG_INVALID' });
});

slow(
  'a seed with the prefix dnssrv+ finds the cluster once it is written as advised',
  async (t) => {
    const resolver: Resolver = {
      lookup: (host, done) => {
        if (host === 'a.internal') done(null, ['127.0.0.1']);
        else done(new TransportError('ERR_NAME_LOOKUP', `the system does not know ${host}`), []);
      },
    };
    const startWith = async (seeds?: string) => {
      const options = { bindAddress: '127.0.0.1', bindPort: 0, runtime: { resolver } };
      const db = await NetworkDB.create(options);
      t.after(() => db.close());
      const warnings: string[] = [];
      db.on('warning', ({ message }) => warnings.push(message));
      if (seeds !== undefined) await db.join(written(seeds, 'NETWORKDB_SEEDS'));
      return { db, warnings };
    };
    const { port } = (await startWith()).db.localMember;
    // The variable cannot name a server, and the system's must not be asked.
    t.mock.method(promises.Resolver.prototype, 'resolveSrv', async (name: string) =>
      name.startsWith(NAME) ? [{ name: 'a.internal', port, priority: 0, weight: 0 }] : [],
    );
    const mistaken = await startWith(`dnssrv+${NAME}`);
    const [, form] = /write (\S+) in NETWORKDB_SEEDS/.exec(mistaken.warnings.join()) ?? [];
    assert.ok(form !== undefined, mistaken.warnings.join());
    assert.equal(mistaken.db.members().length, 1);
    const { db, warnings } = await startWith(form.replace('NAME', NAME));
    await db.waitForMembers(2, { timeoutMs: 10_000 });
    assert.deepEqual(warnings, []);
  },
);
