// A healthy cluster is OK from wherever the operator asks, and a crash is no split.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import type { JoinClusterOptions } from '../../../src/index.ts';
import { joinCluster } from '../../../src/index.ts';
import type { Address, StreamConnection } from '../../../src/runtime/index.ts';
import { createMemoryRuntime, MemoryNames } from '../../../src/simulator/index.ts';
import { runCommand, settleFully } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

const LIMITS = {
  maxInboundStreams: 64,
  maxStreamBytes: 2 ** 24,
  streamIdleMs: 60_000,
  dialTimeoutMs: 5_000,
};

/** Accepts connections and passes them on, over TCP only. Without a target it closes them, as a sidecar of an ended process does. */
async function proxy(shop: Shop, at: Address, target: Address | null): Promise<void> {
  const transport = shop.network.transport({ host: at.host });
  const pipeTo = (other: () => StreamConnection) => ({
    onData: (bytes: Uint8Array) => void other().write(bytes),
    onEnd: () => other().end(),
    onClose: (error: unknown) => (error === null ? undefined : other().destroy()),
  });
  const onStream = (outer: StreamConnection) => {
    if (target === null) return { onData: () => outer.end(), onClose: () => undefined };
    const inner = transport.dial(
      target,
      pipeTo(() => outer),
    );
    return pipeTo(() => inner);
  };
  const options = { bindAddress: at.host, bindPort: at.port, limits: LIMITS };
  await shop.settle(
    new Promise((done) => transport.listen(options, { onPacket: () => undefined, onStream }, done)),
  );
}

/** Leaves the operator's machines one way in: a tunnel to the first member. @returns the arguments that name it */
async function portForward(shop: Shop): Promise<string[]> {
  await proxy(shop, { host: '10.8.0.1', port: 17_946 }, { host: shop.node(1).host, port: 7946 });
  // No packet passes the tunnel, so packets are dropped altogether.
  shop.network.dropDial = (from, to) => from.startsWith('10.9.') && to.host !== '10.8.0.1';
  shop.network.dropPacket = (from) => from.host.startsWith('10.9.');
  return ['--seed', '10.8.0.1:17946'];
}

function setVariable(t: TestContext, name: string, value: string): void {
  process.env[name] = value;
  t.after(() => Reflect.deleteProperty(process.env, name));
}

slow('through a port forward, every member is checked and the commands work', async () => {
  const shop = await Shop.of(12);
  const seed = await portForward(shop);
  const status = await shop.run(['status', ...seed]);
  assert.deepEqual([status.output, status.exitCode], ['shop: OK, 12 members\n', 0]);
  assert.match(status.told.join(), /reaches only 10\.8\.0\.1:17946/);
  assert.equal((await shop.run(['set', 'shop', 'flags', 'sale', 'true', ...seed])).exitCode, 0);
  assert.equal(shop.flags(12).get('sale'), true);
  const backup = await shop.run(['export', ...seed]);
  assert.deepEqual([backup.exitCode, /"key":"sale"/.test(backup.output)], [0, true]);
});

slow(
  'through a port forward, the configured key fetches a rotated one, and no other key does',
  async () => {
    const shop = await Shop.of(3);
    const seed = await portForward(shop);
    await shop.settle(shop.node(2).db.rotateKey({ revoke: false }));
    assert.equal((await shop.run(['rotate-key', ...seed])).exitCode, 0);
    await shop.sleep(10_000);
    assert.match((await shop.run(['status', ...seed])).output, /^shop: OK, 3 members\n/);
    const wrong = await runCommand(shop, ['status', ...seed, '--key-file', '-'], {
      piped: '09'.repeat(32),
    });
    assert.equal(wrong.exitCode, 3);
  },
);

slow('a wrong key in a variable is called wrong, and not missing', async (t) => {
  const shop = await Shop.of(2);
  setVariable(t, 'CLUSTER_KEYS', '09'.repeat(32));
  const { told } = await runCommand(shop, ['status', '--seed', shop.node(1).host]);
  assert.match(told.join(), /do not use this key/);
  assert.doesNotMatch(told.join(), /set CLUSTER_KEY/);
});

test('a web server on the port is not taken for members with another key', async () => {
  const shop = new Shop();
  const onStream = (stream: StreamConnection) => ({
    onData: () => {
      stream.write(Buffer.from('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n'));
      stream.end();
    },
    onClose: () => undefined,
  });
  const transport = shop.network.transport({ host: '10.3.0.1' });
  const options = { bindAddress: '10.3.0.1', bindPort: 8000, limits: LIMITS };
  await shop.settle(
    new Promise((done) => transport.listen(options, { onPacket: () => undefined, onStream }, done)),
  );
  await shop.spawnDb({}, '10.3.0.2');
  const toldAbout = async (seed: string) =>
    (await shop.run(['status', '--seed', seed])).told.join();
  assert.match(await toldAbout('10.3.0.1:8000'), /the process there is not a member/);
  assert.match(await toldAbout('10.3.0.2:7946'), /do not use this key, or use none/);
});

test('a server that echoes is not taken for a cluster without members', async () => {
  const shop = new Shop();
  const onStream = (stream: StreamConnection) => ({
    onData: (bytes: Uint8Array) => void stream.write(bytes),
    onClose: () => undefined,
  });
  const transport = shop.network.transport({ host: '10.3.0.1' });
  const options = { bindAddress: '10.3.0.1', bindPort: 7946, limits: LIMITS };
  await shop.settle(
    new Promise((done) => transport.listen(options, { onPacket: () => undefined, onStream }, done)),
  );
  const status = async () => runCommand(shop, ['status', '--seed', '10.3.0.1']);
  assert.match((await status()).told.join(), /not a member/);
  await shop.spawnDb({ bindPort: 7947 }, '10.3.0.1');
  assert.match((await status()).output, /1 member/);
});

slow('doctor does not count a member that has left', async () => {
  const shop = await Shop.of(3);
  await shop.settle(shop.node(3).db.stop());
  assert.match((await shop.run(['doctor'])).output, /^2 members, 2 of them answered/);
});

slow('through a port forward, faults of the other members are still found', async () => {
  const shop = await Shop.of(4);
  const seed = await portForward(shop);
  shop.network.cut(shop.node(2).host, shop.node(3).host);
  await shop.kill(4);
  await shop.sleep(60_000);
  const { output } = await shop.run(['status', ...seed]);
  assert.match(
    output,
    /DEGRADED[^]*d4 at \S+ is dead.*nobody listens[^]*blocked between d2 and d3/,
  );
});

slow('a member forwards nothing to an address that is no member, and nothing twice', async () => {
  const shop = await Shop.of(2);
  const { db, host } = shop.node(1);
  const ask = (call: object) =>
    shop.settle(
      db.queries.ask({ host, port: 7946 }, { ask: 'forward', port: 7946, ...call }).next(),
    );
  await assert.rejects(ask({ call: 'members', host: '10.7.7.7' }), /no member has that address/);
  const again = { call: 'ask', host: shop.node(2).host, query: { ask: 'forward' } };
  await assert.rejects(ask(again), /cannot be forwarded/);
});

slow('processes that have ended behind their sidecars are dead, and no split', async () => {
  const shop = await Shop.of(4);
  for (const number of [3, 4]) {
    await shop.kill(number);
    await proxy(shop, { host: shop.node(number).host, port: 7946 }, null);
  }
  await shop.sleep(60_000);
  assert.match((await shop.run(['status'])).output, /^shop: DEGRADED, 2 members, 2 problems/);
});

slow('a command with no key, a wrong key or a wrong label leaves the verdict OK', async () => {
  const shop = await Shop.of(2);
  const status = ['status', '--seed', shop.node(1).host];
  assert.equal((await runCommand(shop, status)).exitCode, 3);
  const wrong = await runCommand(shop, [...status, '--key-file', '-'], { piped: '09'.repeat(32) });
  assert.equal(wrong.exitCode, 3);
  assert.equal((await shop.run([...status, '--label', 'other'])).exitCode, 3);
  assert.equal((await shop.run(status)).output, 'shop: OK, 2 members\n');
  assert.ok(shop.node(1).db.stats().membership.counters['warnings.WARN_FOREIGN_TRAFFIC']! >= 3);
});

for (const [name, value] of [
  ['CLUSTER_KEY', KEY],
  ['CLUSTER_KEYS', `${KEY},${'09'.repeat(32)}`],
  ['NETWORKDB_KEY', KEY],
] as const) {
  test(`the command reads the key from ${name}`, async (t) => {
    const shop = await Shop.of(2);
    setVariable(t, name, value);
    const { output } = await runCommand(shop, ['status', '--seed', shop.node(1).host]);
    assert.equal(output, 'shop: OK, 2 members\n');
  });
}

test('a key variable does not keep the command from a cluster without a key', async (t) => {
  const shop = new Shop();
  await shop.spawnDb();
  for (const value of [KEY, 'no key']) {
    setVariable(t, 'CLUSTER_KEY', value);
    const { exitCode, told } = await runCommand(shop, ['members', '--seed', shop.node(1).host]);
    assert.equal(exitCode, 0);
    assert.equal(/CLUSTER_KEY is ignored/.test(told.join()), value !== KEY);
    assert.equal(/no member takes your key/.test(told.join()), value === KEY);
    assert.doesNotMatch(told.join(), /no key'|0707/);
  }
});

test('a missing key is no problem on loopback, but letting other machines join without one is', async () => {
  const statusAt = async (host: string, options: JoinClusterOptions): Promise<string> => {
    const key = options.encryption === undefined ? [] : ['--key-file', '-'];
    const shop = new Shop();
    const runtime = createMemoryRuntime({ network: shop.network, host, seed: 3 });
    Object.assign(runtime.transport, { isSimulated: false });
    await settleFully(shop, joinCluster('shop', { ...options, runtime }));
    return (await runCommand(shop, ['status', '--seed', host, ...key], { host, piped: KEY }))
      .output;
  };
  assert.match(await statusAt('127.0.0.1', {}), /^shop: OK, 1 member\n/);
  const open = await statusAt('10.3.0.1', { encryption: { keys: [KEY], verifyIncoming: false } });
  assert.match(open, /DEGRADED[^]*WARN_UNENCRYPTED/);
});

test('an advertised loopback address is a note, unless a member is on another machine', async () => {
  const shop = new Shop();
  const [host, encryption] = ['127.0.0.1', { keys: [KEY] }];
  await shop.spawnDb({ encryption, bindAddress: '0.0.0.0' }, host);
  const status = async (): Promise<string> => {
    const command = ['status', '--seed', host, '--key-file', '-'];
    const { output, told } = await runCommand(shop, command, { host, piped: KEY });
    return output + told.join();
  };
  assert.match(await status(), /: OK, 1 member\n[^]*loopback is advertised/);
  const other = await shop.spawnDb({ encryption }, '10.3.0.2');
  await shop.settle(other.db.join([host]));
  assert.match(await status(), /DEGRADED[^]*WARN_ADVERTISE_LOOPBACK/);
});

slow(
  'the command finds workers on the later ports of a host, and in a range that it is given',
  async () => {
    const shop = new Shop();
    const encryption = { keys: [KEY] };
    await shop.spawnDb({ encryption, bindPort: 7950 }, '10.3.0.1');
    await shop.spawnDb({ encryption, bindPort: 8003 }, '10.3.0.2');
    const statusAt = async (seed: string) => (await shop.run(['status', '--seed', seed])).exitCode;
    assert.equal(await statusAt('10.3.0.1'), 0);
    assert.equal(await statusAt('10.3.0.1:7946'), 3);
    assert.equal(await statusAt('10.3.0.2:8000-8007'), 0);
    assert.equal(await statusAt('10.3.0.2:8007-8000'), 2);
    const wrongKey = await runCommand(shop, ['status', '--seed', '10.3.0.1', '--key-file', '-'], {
      piped: '09'.repeat(32),
    });
    assert.match(wrongKey.told.join(), /10\.3\.0\.1:7950: the members do not use this key/);
  },
);

/** Starts the only replica of a service whose name DNS lists after `listedAfterMs`. @returns how long it took to be ready */
async function startOnlyReplica(
  t: TestContext,
  shop: Shop,
  listedAfterMs: number,
): Promise<number> {
  const [host, names] = ['10.3.0.1', new MemoryNames()];
  setVariable(t, 'NETWORKDB_SEEDS', 'shop-members');
  shop.clock.schedule(listedAfterMs, () => names.set('shop-members', [host]));
  const runtime = createMemoryRuntime({ network: shop.network, host, names, seed: 3 });
  const startedAt = shop.clock.now();
  await settleFully(shop, joinCluster('shop', { runtime, encryption: { keys: [KEY] } }));
  return shop.clock.now() - startedAt;
}

slow('a single replica that had to wait for DNS is OK', async (t) => {
  const shop = new Shop();
  assert.ok((await startOnlyReplica(t, shop, 25_000)) >= 25_000);
  await shop.sleep(30_000);
  const { output } = await runCommand(shop, ['status', '--seed', '10.3.0.1', '--key-file', '-'], {
    piped: KEY,
  });
  assert.equal(output, 'shop: OK, 1 member\n');
});

test('a first replica does not wait for the empty ports that its sidecar holds open', async (t) => {
  const shop = new Shop();
  await proxy(shop, { host: '10.3.0.1', port: 7950 }, null);
  assert.ok((await startOnlyReplica(t, shop, 0)) < 5_000);
});

slow(
  'the command looks at the ports of NETWORKDB_PORTS, unless a seed names its own',
  async (t) => {
    const shop = await Shop.of(1);
    const { host } = shop.node(1);
    const exitCodeWith = async (ports: string, seed: string): Promise<number> => {
      setVariable(t, 'NETWORKDB_PORTS', ports);
      return (await runCommand(shop, ['members', '--seed', seed])).exitCode;
    };
    setVariable(t, 'CLUSTER_KEYS', KEY);
    assert.equal(await exitCodeWith('7940-7950', host), 0);
    assert.equal(await exitCodeWith('7940-7945', host), 3);
    assert.equal(await exitCodeWith('7940-7945', `${host}:7946`), 0);
    assert.equal(await exitCodeWith('7950-7940', `${host}:7946`), 0);
    assert.equal(await exitCodeWith('7950-7940', host), 2);
    assert.match((await runCommand(shop, ['members'])).told.join(), /NETWORKDB_PORTS: must be/);
  },
);

slow('with a key, the command passes a project without one that has the first port', async (t) => {
  const shop = new Shop();
  const host = '127.0.0.1';
  for (const [name, more] of [
    ['open', {}],
    ['keyed', { bindPort: 7947, encryption: { keys: [KEY] } }],
  ] as const) {
    const { db } = await shop.spawnDb({ nodeName: name, ...more }, host);
    await shop.settle(db.joinNetwork(name));
  }
  setVariable(t, 'CLUSTER_KEYS', KEY);
  const { output } = await runCommand(shop, ['members'], { host });
  assert.match(output, /^keyed /m);
  assert.doesNotMatch(output, /^open /m);
});
