import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberlistDelegates } from '../../../src/memberlist/index.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import type { Transport } from '../../../src/runtime/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

test('a leave completes within a second and emits a leave event on every member', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(8);
  const log: string[] = [];
  for (const { member } of nodes.slice(0, 7)) {
    member.on('leave', ({ name, state }) => log.push(`${name} ${state}`));
    member.on('fail', ({ name }) => log.push(`fail ${name}`));
  }
  const start = cluster.clock.now();
  await cluster.settle(nodes[7]!.member.leave());
  assert.ok(cluster.clock.now() - start < 1000, `${cluster.clock.now() - start} ms`);
  assert.deepEqual(
    log,
    Array.from({ length: 7 }, () => 'n8 left'),
  );
  assert.equal(nodes[7]!.member.localMember.state, 'left');
  assert.equal(nodes[7]!.member.memberCount, 7);
  await cluster.close();
});

test('a leave completes immediately when no other member remains', async () => {
  const cluster = new MemberCluster();
  const alone = await cluster.spawn();
  await cluster.settle(alone.member.leave());
  assert.equal(cluster.clock.now(), 0);
  const [widow, gone] = await cluster.spawnJoined(2);
  gone!.runtime.crash();
  assert.ok(cluster.runUntil(() => widow!.member.memberCount === 1, 60_000));
  const start = cluster.clock.now();
  await cluster.settle(widow!.member.leave());
  assert.equal(cluster.clock.now(), start);
  await cluster.close();
});

slow('members that leave at the same moment do not wait for one another', async () => {
  for (const [count, apartMs] of [
    [2, 0],
    [3, 0],
    [12, 0],
    [5, 3],
    [5, 40],
  ] as const) {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(count);
    const start = cluster.clock.now();
    const leaving = nodes.map(({ member }) => {
      const left = member.leave();
      cluster.runFor(apartMs);
      return left;
    });
    await cluster.settle(Promise.all(leaving));
    const tookMs = cluster.clock.now() - start;
    assert.ok(tookMs < 1_000, `${count} members, ${apartMs} ms apart: ${tookMs} ms`);
    await cluster.close();
  }
});

test('an announcement completes when the last other member is gone', async () => {
  const cluster = new MemberCluster();
  // With these settings the retransmits take more than 90 seconds.
  const gossip = { retransmitMult: 100, intervalMs: 60_000 };
  for (const end of ['leave', 'crash'] as const) {
    const [a, b] = await cluster.spawnJoined(2, { gossip });
    const announced = a!.member.updateNode();
    cluster.runFor(1_000);
    if (end === 'crash') b!.runtime.crash();
    else await cluster.settle(b!.member.leave({ timeoutMs: 100 }).catch(() => undefined));
    const goneAt = cluster.clock.now();
    await cluster.settle(announced);
    assert.ok(cluster.clock.now() - goneAt < 30_000, `${end}: ${cluster.clock.now() - goneAt} ms`);
    assert.equal(a!.member.memberCount, 1);
  }
  await cluster.close();
});

test('leave is idempotent, and afterwards ping works but join and updateNode fail', async () => {
  const cluster = new MemberCluster();
  const [a, b] = await cluster.spawnJoined(2);
  const events: string[] = [];
  a!.member.on('leave', ({ name }) => events.push(name));
  await cluster.settle(Promise.all([a!.member.leave(), a!.member.leave()]));
  await cluster.settle(a!.member.leave());
  assert.deepEqual(events, ['n1']);
  await assert.rejects(a!.member.join([b!.host]), { code: 'ERR_LEFT' });
  await assert.rejects(a!.member.updateNode(), { code: 'ERR_LEFT' });
  assert.ok((await cluster.settle(a!.member.ping('n2'))) > 0);
  assert.ok((await cluster.settle(b!.member.ping('n1'))) > 0, 'it still answers');
  assert.equal(a!.member.member('n2')?.state, 'alive');
  await cluster.close();
});

slow('a leave times out if its broadcast has not finished', async () => {
  const cluster = new MemberCluster();
  const [a] = await cluster.spawnJoined(12, { gossip: { intervalMs: 200, retransmitMult: 100 } });
  const leaving = a!.member.leave({ timeoutMs: 100 });
  await assert.rejects(cluster.settle(leaving), { code: 'ERR_TIMEOUT' });
  assert.equal(a!.member.localMember.state, 'left', 'it has left all the same');
  await cluster.close();
});

slow('a leave with an undefined timeout uses the default of 5 s', async () => {
  const cluster = new MemberCluster();
  const [a] = await cluster.spawnJoined(12, {
    label: 'x'.repeat(255),
    gossip: { nodes: 1, retransmitMult: 100, maxBytesPerSecond: 10_000 },
  });
  const start = cluster.clock.now();
  await assert.rejects(cluster.settle(a!.member.leave({ timeoutMs: undefined })), {
    code: 'ERR_TIMEOUT',
  });
  assert.equal(Math.round(cluster.clock.now() - start), 5000);
  await cluster.close();
});

test('a close is silent: the others detect a failure', async () => {
  const cluster = new MemberCluster();
  const [a, b] = await cluster.spawnJoined(2);
  const log: string[] = [];
  a!.member.on('leave', ({ name }) => log.push(`leave ${name}`));
  a!.member.on('fail', ({ name }) => log.push(`fail ${name}`));
  await cluster.settle(b!.member.close());
  assert.ok(cluster.runUntil(() => log.length > 0, 60_000));
  assert.deepEqual(log, ['fail n2']);
  await cluster.close();
});

test('close is idempotent and waits for a leave in progress', async () => {
  const cluster = new MemberCluster();
  const [a, b] = await cluster.spawnJoined(2);
  const order: string[] = [];
  const leaving = a!.member.leave().then(() => order.push('left'));
  const closing = a!.member.close().then(() => order.push('closed'));
  const again = a!.member.close();
  await cluster.settle(Promise.all([leaving, closing, again]));
  assert.deepEqual(order, ['left', 'closed']);
  assert.equal(b!.member.member('n1')?.state, 'left');
  await cluster.settle(a!.member.close());
  await cluster.close();
});

slow('disposing leaves, for a second at most, then closes', async () => {
  const cluster = new MemberCluster();
  const [a, b] = await cluster.spawnJoined(2);
  await cluster.settle(a!.member[Symbol.asyncDispose]());
  assert.equal(b!.member.member('n1')?.state, 'left');
  await cluster.settle(a!.member[Symbol.asyncDispose]());
  const slow = new MemberCluster();
  const [node] = await slow.spawnJoined(12, { gossip: { retransmitMult: 100 } });
  const start = slow.clock.now();
  await slow.settle(node!.member[Symbol.asyncDispose]());
  const took = slow.clock.now() - start;
  assert.ok(took >= 1000 && took < 1100, `${took} ms`);
  assert.throws(() => node!.member.members(), { code: 'ERR_CLOSED' });
  await cluster.close();
  await slow.close();
});

test('every public method of a closed member throws ERR_CLOSED', async () => {
  const cluster = new MemberCluster();
  const { member } = await cluster.spawn();
  await cluster.settle(member.close());
  const key = new Uint8Array(32);
  const closed = { code: 'ERR_CLOSED' };
  const waiting: ((m: Memberlist) => Promise<unknown>)[] = [
    async (m) => m.join(['10.0.0.2']),
    async (m) => m.join([]),
    async (m) => m.waitForMembers(1),
    async (m) => m.updateNode(),
    async (m) => m.rotateKey({ revoke: false }),
    async (m) => m.ping('n1'),
    async (m) => m.sendReliable('n1', key),
    async (m) => m.leave(),
    async (m) => m.rejoin(),
    async (m) => m.internals.joinSameHost(),
    async (m) => m.internals.untilGossiped({}, { what: 'news', enqueue: () => undefined }),
  ];
  for (const call of waiting) await assert.rejects(call(member), closed, call.toString());
  const immediate: ((m: Memberlist) => unknown)[] = [
    (m) => m.members(),
    (m) => m.internals.hasMembers([]),
    (m) => m.nodes(),
    (m) => m.member('n1'),
    (m) => m.stats(),
    (m) => m.internals.pushPullSums(),
    (m) => m.internals.announceMetadata(),
    (m) => m.packetRoomBytes(),
    (m) => m.internals.afterSavedPeers(() => {}),
    (m) => m.sendBestEffort('n1', key),
    (m) => m.internals.sendStream({ host: '10.0.0.2', port: 1 }, key, () => {}),
    (m) => m.on('join', () => {}),
    (m) => m.once('join', () => {}),
    (m) => m.keyring.add(key),
    (m) => m.keyring.use(key),
    (m) => m.keyring.remove(key),
    (m) => m.keyring.replaceKeys([key], key),
    (m) => m.keyring.list(),
    (m) => m.setBootstrap([]),
    (m) => m.broadcast(key),
    (m) => m.pruneBroadcasts(0),
    (m) => m.events(),
  ];
  for (const call of immediate) assert.throws(() => call(member), closed, call.toString());
  const tested = new Set([
    'constructor',
    'close',
    'off',
    'removeListener',
    'nudge',
    'recordEvent',
    'name',
    'localMember',
  ]);
  for (const name of ['healthScore', 'memberCount', 'warn', 'countLostEvent']) tested.add(name);
  // Simulations call these on closed members too.
  for (const name of ['watchRecords', 'abandon']) tested.add(name);
  // Internal, and without effect on a closed member: a node calls them while it starts or stops.
  for (const name of ['setSeedOrigin', 'giveUpName', 'finishSaves']) tested.add(name);
  for (const call of [...waiting, ...immediate]) {
    tested.add(/m\.(\w+)/.exec(call.toString())?.[1] ?? '');
  }
  const { prototype } = member.constructor as { prototype: object };
  const untested = Object.getOwnPropertyNames(prototype).filter((name) => !tested.has(name));
  assert.deepEqual(untested, [], 'a new method belongs into this test');
  member.off('join', () => {}).removeListener('join', () => {});
  member.internals.nudge();
  member.internals.recordEvent('late', 'after the close');
  assert.equal(member.name, 'n1');
});

slow('close cancels all pending operations and timers', async () => {
  const cluster = new MemberCluster({ lossRate: 0.2 });
  const delegates: MemberlistDelegates = { user: { localState: () => new Uint8Array(500_000) } };
  const nodes: MemberNode[] = [];
  for (let i = 0; i < 6; i += 1) nodes.push(await cluster.spawn({}, { delegates }));
  for (const { member } of nodes) await cluster.settle(member.join(['10.0.0.1']));
  nodes[5]!.runtime.crash();
  cluster.runUntil(() => nodes[0]!.member.member('n6')?.state === 'suspect', 20_000);
  const outcomes: Promise<unknown>[] = [];
  for (const { member } of nodes.slice(0, 5)) {
    outcomes.push(
      member.join(['10.0.0.2', '10.0.0.99', '10.0.0.3']).catch((e: unknown) => e),
      member.ping('n6').catch((e: unknown) => e),
      member.waitForMembers(50).catch((e: unknown) => e),
      member.sendReliable('n2', new Uint8Array(1_000_000)).catch((e: unknown) => e),
      member.updateNode().catch((e: unknown) => e),
    );
  }
  cluster.runFor(3);
  await Promise.all(nodes.map(async ({ member }) => cluster.settle(member.close())));
  const ends = await cluster.settle(Promise.all(outcomes));
  // Operations that finished before the close have no error. Most of the 25 were still pending.
  const codes = ends
    .filter((end) => end instanceof Error)
    .map((e) => (e as { code?: string }).code);
  assert.ok(codes.length > 15, `${codes.length} waits were open`);
  assert.ok(
    codes.every((code) => code === 'ERR_CLOSED'),
    codes.join(),
  );
  cluster.runFor(2000); // drain in-flight packets, resets and dial retries
  assert.equal(cluster.clock.pendingCount, 0);
});

test('input that arrives while the transport is closing is ignored and starts no timer', async () => {
  const cluster = new MemberCluster();
  const runtime = createMemoryRuntime({ network: cluster.network, host: '10.0.0.1', seed: 5 });
  const inner = runtime.transport;
  const transport: Transport = {
    listen: (...args) => inner.listen(...args),
    sendPacket: (...args) => inner.sendPacket(...args),
    dial: (...args) => inner.dial(...args),
    interfaceAddresses: () => inner.interfaceAddresses(),
    isSimulated: true,
    close: (done) => {
      cluster.clock.schedule(100, () => inner.close(done));
    },
  };
  const member = await cluster.settle(
    Memberlist.create({
      nodeName: 'slow',
      bindAddress: '10.0.0.1',
      runtime: { ...runtime, transport },
    }),
  );
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.send({ host: '10.0.0.1' }, raw.alive());
  cluster.runFor(5);
  const before = raw.heard.length;
  const closing = member.close();
  await Promise.resolve();
  raw.send({ host: '10.0.0.1' }, { type: 'suspect', node: 'raw', incarnation: 1, from: 'x' });
  const source = { sourceAddress: new Uint8Array(0), sourcePort: 0, sourceNode: '' };
  raw.send({ host: '10.0.0.1' }, { type: 'ping', seq: 1, node: 'slow', ...source });
  const request = raw.request({ host: '10.0.0.1' }, raw.pushPull());
  assert.equal(await cluster.settle(request), null);
  await cluster.settle(closing);
  assert.equal(raw.heard.length, before);
  await cluster.settle(raw.close());
  cluster.runFor(1000);
  assert.equal(cluster.clock.pendingCount, 0);
});

test('a listener or hook that throws is counted and does not affect the others', async () => {
  const cluster = new MemberCluster();
  const fail = (): never => {
    throw new Error('listener');
  };
  const hooks = { onJoin: fail, onLeave: fail, onUpdate: fail };
  const user = { onUserMessage: fail, getBroadcasts: fail, hasBroadcasts: fail };
  const a = await cluster.spawn({}, { delegates: { observer: hooks, user } });
  const heard: string[] = [];
  for (const name of ['join', 'leave', 'update', 'suspect', 'fail'] as const) {
    a.member.on(name, fail);
    a.member.on(name, (member) => heard.push(`${name} ${member.name}`));
  }
  const b = await cluster.spawn();
  await cluster.settle(b.member.join([a.host]));
  b.member.sendBestEffort('n1', Uint8Array.of(1));
  await cluster.settle(b.member.sendReliable('n1', Uint8Array.of(1)));
  cluster.runFor(2000);
  await cluster.settle(b.member.leave());
  assert.deepEqual(heard, ['join n2', 'leave n2']);
  assert.ok(a.member.stats().counters['hooks.failed']! >= 6);
  await cluster.close();
});

test('a listener may call back into the member, and is not called after off', async () => {
  const cluster = new MemberCluster();
  const a = await cluster.spawn();
  const sizes: number[] = [];
  const listener = (): void => {
    sizes.push(a.member.members().length, a.member.stats().members);
  };
  a.member.on('join', listener);
  const b = await cluster.spawn();
  await cluster.settle(b.member.join([a.host]));
  a.member.off('join', listener);
  const c = await cluster.spawn();
  await cluster.settle(c.member.join([a.host]));
  assert.deepEqual(sizes, [2, 2]);
  await cluster.close();
});

test('returned members are frozen snapshots', async () => {
  const cluster = new MemberCluster();
  const [a, b] = await cluster.spawnJoined(2);
  const before = a!.member.member('n2')!;
  assert.ok(Object.isFrozen(before));
  await cluster.settle(b!.member.leave());
  assert.equal(before.state, 'alive');
  assert.equal(a!.member.member('n2')?.state, 'left');
  before.metadata.fill(1);
  assert.equal(a!.member.member('nobody'), undefined);
  await cluster.close();
});

test('a failed start releases its resources and can be retried', async () => {
  const cluster = new MemberCluster();
  const a = await cluster.spawn();
  await assert.rejects(cluster.spawn({}, { host: a.host }), { code: 'ERR_ADDRESS_IN_USE' });
  await assert.rejects(cluster.spawn({ bindAddress: '10.9.9.9' }, { host: '10.0.0.50' }), {
    code: 'ERR_ADDRESS_UNAVAILABLE',
  });
  const much = { user: { localMetadata: () => new Uint8Array(513) } };
  const refused = cluster.spawn({}, { host: '10.0.0.51', delegates: much });
  await assert.rejects(refused, { code: 'ERR_VALUE_TOO_LARGE' });
  const free = await cluster.spawn({}, { host: '10.0.0.51' });
  assert.equal(free.member.memberCount, 1);
  await cluster.close();
});

test('warnings about the advertised address reach listeners added after startup', async () => {
  const cluster = new MemberCluster();
  const cases: [string, object, string[]][] = [
    ['8.8.4.4', {}, ['WARN_PUBLIC_UNENCRYPTED']],
    ['8.8.4.5', { encryption: { keys: [new Uint8Array(32).fill(1)] } }, []],
    ['10.0.0.60', { advertiseAddress: '8.8.4.6' }, ['WARN_PUBLIC_UNENCRYPTED']],
    ['127.0.0.9', { bindAddress: '0.0.0.0' }, ['WARN_ADVERTISE_LOOPBACK']],
    ['127.0.0.10', {}, []],
    ['10.0.0.61', {}, []],
  ];
  for (const [host, options, expected] of cases) {
    const { member } = await cluster.spawn(options, { host });
    const codes: string[] = [];
    member.on('warning', ({ code }) => codes.push(code));
    cluster.runFor(1);
    assert.deepEqual(codes, expected, host);
  }
  await cluster.close();
});

// @shows traffic-7
test('a public address without enforced encryption warns at startup and every hour', async () => {
  const cluster = new MemberCluster();
  const keys = [new Uint8Array(32).fill(1)];
  const cases = [
    ['8.8.4.4', { keys, verifyIncoming: false, verifyOutgoing: false }, /verifyOutgoing to true/],
    ['8.8.4.5', { keys, verifyIncoming: false }, /verifyIncoming to true/],
    ['8.8.4.6', undefined, /set encryption\.keys/],
    ['8.8.4.7', { keys }, null],
    ['10.0.0.60', { keys, verifyIncoming: false, verifyOutgoing: false }, null],
  ] as const;
  const off = { probe: { intervalMs: false }, gossip: { intervalMs: false } } as const;
  for (const [host, encryption, expected] of cases) {
    const { member } = await cluster.spawn({ ...off, ...(encryption && { encryption }) }, { host });
    const told: string[] = [];
    member.on('warning', ({ code, message }) => told.push(`${code} ${message}`));
    cluster.runFor(1);
    assert.equal(told.length, expected === null ? 0 : 1, host);
    cluster.runFor(3 * 3_600_000);
    assert.equal(told.length, expected === null ? 0 : 4, host);
    if (expected !== null) assert.match(told[3] ?? '', expected);
    await cluster.settle(member.close());
  }
  await cluster.close();
});

// @shows traffic-7
test('a private address without enforced encryption warns once, unless that is meant', async () => {
  const cluster = new MemberCluster();
  const keys = [new Uint8Array(32).fill(1)];
  const lax = { encryption: { keys, verifyIncoming: false } };
  const cases = [
    ['10.0.0.61', lax, ['WARN_UNENCRYPTED']],
    [
      '10.0.0.62',
      { ...lax, bindAddress: '0.0.0.0', advertiseAddress: '127.0.0.1' },
      ['WARN_UNENCRYPTED'],
    ],
    ['10.0.0.63', { encryption: { keys } }, []],
    ['10.0.0.64', { allowUnencrypted: true }, []],
    ['8.8.4.4', { allowUnencrypted: true }, []],
    ['127.0.0.9', {}, []],
  ] as const;
  const off = { probe: { intervalMs: false }, gossip: { intervalMs: false } } as const;
  for (const [host, options, expected] of cases) {
    const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 1 });
    Object.assign(runtime.transport, { isSimulated: false });
    const { member } = await cluster.spawn({ ...off, ...options, runtime }, { host });
    const codes: string[] = [];
    member.on('warning', ({ code }) => codes.push(code));
    cluster.runFor(2 * 3_600_000);
    assert.deepEqual(codes, expected, host);
    await cluster.settle(member.close());
  }
});

test('each node without a name gets a random one', async () => {
  const cluster = new MemberCluster();
  const options = { nodeName: undefined } as unknown as { nodeName: string };
  const [a, b] = [await cluster.spawn(options), await cluster.spawn(options)];
  assert.match(a.member.name, /^[0-9a-f]{12}$/);
  assert.notEqual(a.member.name, b.member.name);
  await cluster.close();
});

test('stats count the records by state', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4);
  const [a, b, c] = nodes as [MemberNode, MemberNode, MemberNode];
  await cluster.settle(b.member.leave());
  c.runtime.crash();
  assert.ok(cluster.runUntil(() => a.member.stats().states.suspect === 1, 10_000));
  assert.deepEqual(a.member.stats().states, { alive: 2, suspect: 1, dead: 0, left: 1 });
  assert.ok(cluster.runUntil(() => a.member.stats().states.suspect === 0, 30_000));
  const { states, knownNodes, members } = a.member.stats();
  assert.equal(states.dead, 1);
  assert.equal(members, 2);
  assert.equal(states.alive + states.dead + states.left, knownNodes);
  await cluster.close();
});

test('stats include the transport counters, sorted by name', async () => {
  const cluster = new MemberCluster();
  const [a, b] = (await cluster.spawnJoined(2, { limits: { maxInboundStreams: 1 } })) as [
    MemberNode,
    MemberNode,
  ];
  const held = [1, 2, 3].map(() =>
    b.runtime.transport.dial(
      { host: a.host, port: 7946 },
      { onData: () => undefined, onClose: () => undefined },
    ),
  );
  cluster.runFor(100);
  const { counters } = a.member.stats();
  const refused = a.runtime.transport.counters()['streams.refused'] ?? 0;
  assert.ok(refused >= 2);
  assert.equal(counters['transport.streams.refused'], refused);
  assert.deepEqual(Object.keys(counters), Object.keys(counters).sort());
  for (const connection of held) connection.destroy();
  await cluster.close();
});
