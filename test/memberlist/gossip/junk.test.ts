import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeCompound } from '../../../src/codec/index.ts';
import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * No network input may throw or remove a member, and every rejection is counted by reason.
 * An exception in a handler would propagate out of the clock's `run` call and fail the test.
 */

const KEY = new Uint8Array(32).fill(3);
const CLUSTERS: [string, MemberlistOptions][] = [
  ['plain', {}],
  ['labelled', { label: 'cluster' }],
  ['sealed', { encryption: { keys: [KEY] } }],
];

function refusals(counters: Readonly<Record<string, number>>, prefix: string): number {
  const names = Object.keys(counters).filter((name) => name.startsWith(prefix));
  return names.reduce((sum, name) => sum + (counters[name] ?? 0), 0);
}

for (const [kind, options] of CLUSTERS) {
  // @shows bounds-1
  slow(`a ${kind} cluster survives random and corrupt datagrams`, async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(4, options);
    const random = new SeededRandom(7);
    const captured: Uint8Array[] = [];
    cluster.network.onPacket = (_from, _to, bytes) => {
      if (captured.length < 400) captured.push(bytes.slice());
    };
    cluster.runFor(20_000);
    cluster.network.onPacket = null;
    const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
    const aim = (): { host: string } => nodes[randomBelow(random, 4)]!;
    for (let i = 0; i < 1500; i += 1) {
      const noise = Uint8Array.from({ length: randomBelow(random, 60) }, () => random.uint32());
      if (i % 3 === 0) noise[0] = randomBelow(random, 16);
      raw.sendBytes(aim(), noise);
      const damaged = captured[i % captured.length]!.slice();
      const at = randomBelow(random, damaged.length);
      damaged[at] = (damaged[at] ?? 0) ^ (1 << randomBelow(random, 8));
      raw.sendBytes(aim(), damaged);
      raw.sendBytes(aim(), captured[i % captured.length]!.subarray(0, at));
      if (i % 50 === 0) cluster.runFor(100);
    }
    cluster.runFor(10_000);
    for (const { member } of nodes) {
      assert.equal(member.memberCount, 4);
      assert.ok(member.members().every(({ state }) => state === 'alive'));
      const { counters } = member.stats();
      assert.ok(refusals(counters, 'packets.dropped.') > 500, JSON.stringify(counters));
      assert.equal(counters['packets.dropped.ERR_INTERNAL'], undefined);
    }
    await cluster.close();
    await cluster.settle(raw.close());
  });
}

test('a corrupt part of a compound does not affect the other parts', async () => {
  const heard: Uint8Array[] = [];
  const cluster = new MemberCluster();
  const delegates = { user: { onUserMessage: (m: Uint8Array) => heard.push(m) } };
  const node = await cluster.spawn({}, { delegates });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const junk = [Uint8Array.of(200, 1), Uint8Array.of(4, 255, 255), new Uint8Array(0)];
  raw.sendMessage(node, encodeCompound([Uint8Array.of(8, 1), ...junk, Uint8Array.of(8, 2)]));
  cluster.runFor(5);
  assert.deepEqual(heard, [Uint8Array.of(1), Uint8Array.of(2)]);
  assert.equal(refusals(node.member.stats().counters, 'packets.dropped.'), 3);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a truncated compound delivers its complete parts and counts the rest', async () => {
  const heard: Uint8Array[] = [];
  const cluster = new MemberCluster();
  const delegates = { user: { onUserMessage: (m: Uint8Array) => heard.push(m) } };
  const node = await cluster.spawn({}, { delegates });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const whole = encodeCompound([1, 2, 3].map((n) => Uint8Array.of(8, n)));
  raw.sendMessage(node, whole.subarray(0, whole.length - 3));
  cluster.runFor(5);
  assert.deepEqual(heard, [Uint8Array.of(1)]);
  assert.equal(node.member.stats().counters['packets.lostParts'], 2);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('nested compounds are limited to eight levels and 512 parts', async () => {
  let heard = 0;
  const cluster = new MemberCluster();
  const delegates = { user: { onUserMessage: () => (heard += 1) } };
  const node = await cluster.spawn({}, { delegates });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  let nested: Uint8Array = Uint8Array.of(8, 1);
  for (let depth = 1; depth <= 9; depth += 1) {
    nested = encodeCompound([nested]);
    raw.sendMessage(node, nested);
  }
  cluster.runFor(5);
  assert.equal(heard, 8);
  assert.equal(node.member.stats().counters['packets.dropped.ERR_CODEC_LIMIT'], 1);
  heard = 0;
  const inner = encodeCompound(Array.from({ length: 250 }, () => Uint8Array.of(8)));
  raw.sendMessage(node, encodeCompound(Array.from({ length: 40 }, () => inner)));
  cluster.runFor(5);
  assert.ok(heard < 512 && heard > 500, `${heard} delivered of 10,000`);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('foreign traffic warns once per source per minute, and noise never warns', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn({ encryption: { keys: [KEY] } });
  const told: string[] = [];
  node.member.on('warning', ({ code, message }) => told.push(`${code} ${message}`));
  const plain = await RawPeer.start(cluster, { host: '10.0.9.1' });
  const labelled = await RawPeer.start(cluster, { host: '10.0.9.2', label: 'x', keys: [KEY] });
  const other = await RawPeer.start(cluster, { host: '10.0.9.3', keys: [new Uint8Array(32)] });
  for (let i = 0; i < 5; i += 1) {
    for (const peer of [plain, labelled, other]) peer.send(node, peer.alive());
    plain.sendBytes(node, new Uint8Array(0));
  }
  cluster.runFor(5);
  assert.equal(told.length, 3, told.join('\n'));
  const { counters } = node.member.stats();
  assert.equal(counters['packets.dropped.ERR_NOT_SEALED'], 5);
  assert.equal(counters['packets.dropped.ERR_LABEL_MISMATCH'], 5);
  assert.equal(counters['packets.dropped.ERR_KEY_MISMATCH'], 5);
  assert.equal(counters['packets.dropped.ERR_CODEC_TRUNCATED'], 5);
  cluster.runFor(60_000);
  plain.send(node, plain.alive());
  cluster.runFor(5);
  assert.equal(told.length, 4);
  assert.equal(node.member.memberCount, 1);
  await cluster.close();
  await cluster.settle(Promise.all([plain, labelled, other].map(async (peer) => peer.close())));
});

for (const [kind, options] of CLUSTERS) {
  // @shows bounds-1
  slow(`a ${kind} cluster survives random and corrupt streams`, async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(3, options);
    const random = new SeededRandom(11);
    const raw = await RawPeer.start(cluster, {
      host: '10.0.9.9',
      ...(options.label === undefined ? {} : { label: options.label }),
      ...(options.encryption === undefined ? {} : { keys: [KEY] }),
    });
    const send = (node: { host: string }, change: (whole: Uint8Array) => Uint8Array) =>
      raw.request(node, (sealer, connection) => {
        connection.write(change(raw.seal(sealer, raw.pushPull())));
        connection.end();
      });
    const damage = (whole: Uint8Array): Uint8Array => {
      const at = randomBelow(random, whole.length);
      return whole.with(at, whole[at]! ^ (1 << randomBelow(random, 8)));
    };
    const dials: Promise<unknown>[] = [];
    for (let i = 0; i < 200; i += 1) {
      const node = nodes[i % 3]!;
      const noise = Uint8Array.from({ length: randomBelow(random, 80) }, () => random.uint32());
      dials.push(raw.dialBytes(node, noise));
      dials.push(send(node, (whole) => whole.subarray(0, randomBelow(random, whole.length))));
      dials.push(send(node, damage));
      if (i % 20 === 0) cluster.runFor(50);
    }
    await cluster.settle(Promise.all(dials));
    cluster.runFor(10_000);
    for (const { member } of nodes) {
      assert.equal(member.memberCount, 3);
      const { counters } = member.stats();
      assert.ok(refusals(counters, 'streams.rejected.') > 100, JSON.stringify(counters));
    }
    await cluster.close();
    await cluster.settle(raw.close());
  });
}

slow('random claims from a peer keep the member table and health score within bounds', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(3, { limits: { maxMembers: 20 } });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const random = new SeededRandom(3);
  const pick = <T>(items: readonly T[]): T => items[randomBelow(random, items.length)] as T;
  const names = [
    'n1',
    'n2',
    'n3',
    'raw',
    'x',
    '__proto__',
    ...Array.from({ length: 30 }, (_, i) => `y${i}`),
  ];
  for (let i = 0; i < 3000; i += 1) {
    const incarnation = pick([0, 1, 2, 3, 9, 4_294_967_294]);
    const node = pick(names);
    const from = pick(names);
    const type = pick(['alive', 'suspect', 'dead'] as const);
    if (type === 'alive') {
      const address = Uint8Array.of(10, 0, pick([0, 9]), pick([1, 2, 3, 9]));
      raw.send(pick(nodes), raw.alive({ node, incarnation, address }));
    } else {
      raw.send(pick(nodes), { type, node, incarnation, from });
    }
    if (i % 10 === 0) cluster.runFor(30);
  }
  cluster.runFor(120_000);
  for (const { member } of nodes) {
    assert.ok(member.nodes().length <= 20);
    assert.equal(member.localMember.state, 'alive');
    assert.ok(member.healthScore <= 7);
  }
  await cluster.close();
  await cluster.settle(raw.close());
});
