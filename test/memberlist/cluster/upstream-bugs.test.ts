import assert from 'node:assert/strict';
import { test } from 'node:test';

import { chooseAdvertiseHost } from '../../../src/memberlist/config/choose-address.ts';
import { BroadcastQueue } from '../../../src/memberlist/queues/broadcast-queue.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import { resolveMemberlistConfig } from '../../../src/memberlist/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { alive, dead, ClaimsBench, startId, suspect } from '../../support/claims-bench.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';

/*
 * Bugs reported against Go's memberlist, with their upstream tracker numbers. Each test shows that
 * this library avoids one. For unreported bugs, see upstream-bugs-unreported.test.ts.
 *
 * Covered in other files:
 *
 *   names without a domain, answers cut to a packet (147)    runtime/node/names/resolver.test.ts
 *   load in clusters of thousands (243)                         broadcast-queue.test.ts: steps, not time
 *   membership news starves user broadcasts (299)            user-broadcasts.test.ts
 *   memory follows announced lengths (360, 357)              codec/protobuf-wire/swim-protobuf.test.ts, codec/protobuf-wire/stream.test.ts
 */

const note = (text: string): Uint8Array => new TextEncoder().encode(text);

test('a queue that was emptied does not confuse messages of equal length (263, 324)', () => {
  const finished: string[] = [];
  const queue = new BroadcastQueue({ nodeCount: () => 100, retransmitMult: 1 });
  const add = (text: string, key: string): void => {
    queue.queue({ message: note(text), key, finished: () => finished.push(text) });
  };
  add('one', 'a');
  queue.getBroadcasts(0, 100);
  queue.drop('a'); // empty now
  add('two', 'b');
  queue.getBroadcasts(0, 100);
  add('six', 'c');
  queue.getBroadcasts(0, 3); // takes `six`, so that both were sent once and are three bytes long
  assert.equal(queue.length, 2);
  for (let round = 0; round < 3; round += 1) queue.getBroadcasts(0, 100);
  assert.deepEqual(finished.sort(), ['one', 'six', 'two']);
});

test('a replaced message is finished, once (323)', () => {
  const finished: string[] = [];
  const queue = new BroadcastQueue({ nodeCount: () => 10, retransmitMult: 4 });
  for (const text of ['old', 'new']) {
    queue.queue({ message: note(text), key: 'a', finished: () => finished.push(text) });
  }
  assert.deepEqual(finished, ['old']);
  queue.clear();
  assert.deepEqual(finished, ['old', 'new']);
});

test('members expose their state, and dead and left members can be listed (266)', async () => {
  const cluster = new MemberCluster();
  const [a, b, c, d] = await cluster.spawnJoined(4);
  await cluster.settle(b!.member.leave());
  c!.runtime.crash();
  const isSeen = cluster.runUntil(() => a!.member.member('n3')?.state === 'dead', 60_000);
  assert.ok(isSeen);
  const states = (members: readonly { name: string; state: string }[]): string[] =>
    members.map(({ name, state }) => `${name} ${state}`);
  assert.deepEqual(states(a!.member.members()), ['n1 alive', 'n4 alive']);
  assert.deepEqual(states(a!.member.nodes()), ['n1 alive', 'n2 left', 'n3 dead', 'n4 alive']);
  assert.equal(d!.member.member('n2')?.state, 'left');
  await cluster.close();
});

test('a listener may call members() (237)', async () => {
  const cluster = new MemberCluster();
  const { member } = await cluster.spawn();
  const seen: string[][] = [];
  member.on('join', () => seen.push(member.members().map(({ name }) => name)));
  const other = await cluster.spawn();
  await cluster.settle(other.member.join(['10.0.0.1']));
  assert.deepEqual(seen, [['n1', 'n2']]);
  await cluster.close();
});

slow('a long partition heals without configuration (222)', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(6);
  const hosts = nodes.map(({ host }) => host);
  cluster.network.partition([hosts.slice(0, 3), hosts.slice(3)]);
  cluster.runFor(300_000);
  const counts = (): number[] => nodes.map(({ member }) => member.members().length);
  assert.deepEqual(counts(), [3, 3, 3, 3, 3, 3]);
  const known = nodes.map(({ member }) => member.nodes().length);
  assert.deepEqual(known, [3, 3, 3, 3, 3, 3], 'the other half is forgotten, not only dead');
  cluster.network.heal();
  assert.ok(
    cluster.runUntil(() => counts().every((count) => count === 6), 60_000),
    counts().join(' '),
  );
  await cluster.close();
});

test('a node that left comes back without a restart (140, 217)', async () => {
  const cluster = new MemberCluster();
  const [a, b] = await cluster.spawnJoined(3);
  await cluster.settle(b!.member.leave());
  await assert.rejects(b!.member.join([a!.host]), { code: 'ERR_LEFT' });
  await cluster.settle(b!.member.rejoin());
  const isBack = (): boolean => a!.member.member('n2')?.state === 'alive';
  assert.ok(cluster.runUntil(isBack, 1_000));
  assert.equal(await cluster.settle(b!.member.join([a!.host])), 1);
  cluster.runFor(60_000);
  assert.ok(isBack());
  await cluster.close();
});

test('a process at a new address is accepted before its predecessor is declared dead (157)', async () => {
  const cluster = new MemberCluster();
  const [a, b, old] = await cluster.spawnJoined(3);
  old!.runtime.crash();
  const moved = await cluster.spawn({ nodeName: 'n3' }, { host: '10.0.7.7' });
  const since = cluster.clock.now();
  await cluster.settle(moved.member.join([a!.host]));
  const isTaken = (): boolean =>
    [a, b].every((node) => node!.member.member('n3')?.host === '10.0.7.7');
  assert.ok(cluster.runUntil(isTaken, 5_000));
  assert.ok(cluster.clock.now() - since < 1_500, 'one direct probe, not a whole suspicion');
  assert.equal(a!.member.member('n3')?.state, 'alive');
  await cluster.close();
});

slow('stale claims with a high incarnation do not lock out restarted processes (311)', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(5);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  for (const { member } of nodes) raw.send(nodes[0]!, suspect(member.name, 5_000));
  cluster.runFor(3_000);
  assert.ok(nodes.every(({ member }) => member.localMember.incarnation > 5_000));
  for (const { runtime } of nodes.slice(1)) runtime.crash();
  cluster.runFor(1_000);
  const fresh: MemberNode[] = [];
  for (const { host, member } of nodes.slice(1)) {
    fresh.push(await cluster.spawn({ nodeName: member.name }, { host }));
  }
  for (const node of fresh) await cluster.settle(node.member.join([nodes[0]!.host]));
  const isWhole = (): boolean =>
    [nodes[0]!, ...fresh].every(({ member }) => member.memberCount === 5);
  assert.ok(cluster.runUntil(isWhole, 10_000));
  cluster.runFor(30_000);
  assert.ok(isWhole(), 'and nobody is lost to what was said before');
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a probe timeout that leaves no time for indirect probes is rejected (149)', () => {
  for (const timeoutMs of [1_000, 1_500]) {
    assert.throws(() => resolveMemberlistConfig({ probe: { timeoutMs } }), {
      code: 'ERR_CONFIG_INVALID',
    });
  }
  assert.equal(resolveMemberlistConfig({ probe: { timeoutMs: 999 } }).probe.timeoutMs, 999);
});

test('the packet cap applies to direct messages too (348)', async () => {
  const cluster = new MemberCluster();
  const [a, b] = await cluster.spawnJoined(2, { label: 'cluster', maxPacketBytes: 600 });
  const sizes: number[] = [];
  cluster.network.onPacket = (_from, _to, bytes) => sizes.push(bytes.length);
  const room = a!.member.packetRoomBytes();
  a!.member.sendBestEffort(b!.member.name, new Uint8Array(room));
  assert.deepEqual(sizes, [600]);
  assert.throws(() => a!.member.sendBestEffort(b!.member.name, new Uint8Array(room + 1)), {
    code: 'ERR_PACKET_TOO_LARGE',
    fields: { sizeBytes: 601, limitBytes: 600 },
  });
  await cluster.close();
});

test('a host without a private address advertises its public or loopback address (282)', async () => {
  const cluster = new MemberCluster();
  for (const host of ['8.8.4.4', '127.0.0.9']) {
    const { member } = await cluster.spawn({ bindAddress: '0.0.0.0' }, { host });
    assert.equal(member.localMember.host, host);
  }
  await cluster.close();
});

test('a wildcard bind advertises a real address, and an invalid bind address is rejected (9241)', () => {
  const interfaces = ['fe80::1', '10.0.0.7', 'fd00::7', '127.0.0.1'].map((host) => {
    return { host, prefixBits: 24, isInternal: host === '127.0.0.1' };
  });
  const told = (host: string): string => chooseAdvertiseHost({ host, port: 7946 }, interfaces);
  assert.equal(told('::'), 'fd00::7');
  assert.equal(told('0.0.0.0'), '10.0.0.7');
  for (const bindAddress of ['[::', 'eth0', '0.0.0', '']) {
    assert.throws(() => resolveMemberlistConfig({ bindAddress }), { code: 'ERR_CONFIG_INVALID' });
  }
});

test('the address with the default route is preferred over a container bridge', () => {
  const bridge = { host: '172.17.0.1', prefixBits: 16, isInternal: false };
  const card = { host: '192.168.7.5', prefixBits: 24, isInternal: false };
  const told = (hasDefaultRoute: boolean): string => {
    const interfaces = [bridge, { ...card, hasDefaultRoute }];
    return chooseAdvertiseHost({ host: '0.0.0.0', port: 7946 }, interfaces);
  };
  assert.equal(told(true), card.host);
  assert.equal(told(false), card.host, 'also where no route is known');
});

test('a claim is encoded once, however often it is sent (243)', () => {
  const bench = new ClaimsBench();
  for (let i = 0; i < 50; i += 1) bench.claims.alive(alive(`a${i}`, 1));
  const context = bench.parts;
  const sent: Uint8Array[] = [];
  for (let round = 0; round < 3; round += 1)
    sent.push(...context.queue.getBroadcasts(2, 1_000_000));
  assert.equal(sent.length, 150);
  assert.equal(new Set(sent).size, 50, 'the same bytes, not equal ones');
});

test('too much metadata is a typed error before anything runs, and the port stays free (191)', async () => {
  const cluster = new MemberCluster();
  const runtime = createMemoryRuntime({ network: cluster.network, host: '10.0.5.5', seed: 5 });
  const delegates = { user: { localMetadata: () => new Uint8Array(513) } };
  const options = { bindAddress: '10.0.5.5', runtime };
  await assert.rejects(cluster.settle(Memberlist.create(options, delegates)), {
    code: 'ERR_VALUE_TOO_LARGE',
    fields: { sizeBytes: 513, limitBytes: 512 },
  });
  assert.equal(cluster.network.isBound({ host: '10.0.5.5', port: 7946 }), false);
  await cluster.close();
});

test('members that left are reaped, and accusations of unknown nodes leave no record (253)', async () => {
  const cluster = new MemberCluster();
  const [a, b] = await cluster.spawnJoined(3);
  await cluster.settle(b!.member.leave());
  await cluster.settle(b!.member.close());
  assert.ok(cluster.runUntil(() => a!.member.nodes().length === 2, 120_000));
  await cluster.close();
  const bench = new ClaimsBench();
  bench.claims.suspect(suspect('stranger', 3));
  bench.claims.dead(dead('stranger', 3));
  bench.claims.dead(dead('stranger', 3, 'stranger'));
  bench.claims.merge([{ ...alive('stranger', 3), name: 'stranger', state: 'dead' }]);
  assert.equal(bench.parts.table.size, 1);
});

slow('an update that gossip misses still reaches every member (209, 247)', async () => {
  let missedByGossip = 0;
  for (const seed of seedsUpTo(8)) {
    const cluster = new MemberCluster({ lossRate: 0.6, seed });
    const nodes = await cluster.spawnJoined(12, { gossip: { retransmitMult: 1 } });
    let metadata = note('');
    const user = { localMetadata: () => metadata };
    const news = await cluster.spawn({}, { host: '10.0.8.8', delegates: { user } });
    await cluster.settle(news.member.join([nodes[0]!.host]));
    metadata = note('news');
    await cluster.settle(news.member.updateNode());
    const { name } = news.member;
    const has = ({ member }: { member: Memberlist }): boolean =>
      member.member(name)?.metadata.length === 4;
    if (!nodes.every(has)) missedByGossip += 1;
    assert.ok(
      cluster.runUntil(() => nodes.every(has), 600_000),
      `seed ${seed}`,
    );
    await cluster.close();
  }
  assert.ok(missedByGossip > 0, 'gossip must miss at least once for the test to be meaningful');
});

slow('a leave completes quickly in a large, busy cluster (8435)', async () => {
  const cluster = new MemberCluster();
  const fill = (overhead: number, limit: number, freshOnly: boolean): Uint8Array[] =>
    freshOnly ? [] : [new Uint8Array(limit - overhead)];
  const busy = { user: { getBroadcasts: fill } };
  const nodes: MemberNode[] = [];
  for (let i = 0; i < 40; i += 1) nodes.push(await cluster.spawn({}, { delegates: busy }));
  for (const { member } of nodes) await cluster.settle(member.join(['10.0.0.1']));
  const isWhole = (): boolean => nodes.every(({ member }) => member.memberCount === 40);
  assert.ok(cluster.runUntil(isWhole, 30_000));
  const since = cluster.clock.now();
  await cluster.settle(nodes[39]!.member.leave());
  assert.ok(cluster.clock.now() - since < 1_000, `${cluster.clock.now() - since} ms`);
  const isSeen = (): boolean =>
    nodes.slice(0, 39).every(({ member }) => member.member('n40')?.state === 'left');
  assert.ok(cluster.runUntil(isSeen, 2_000));
  await cluster.close();
});

test('a replaced process at an old address cannot take its name back (157, 311)', () => {
  const bench = new ClaimsBench();
  bench.claims.alive(alive('a', 900));
  bench.claims.dead(dead('a', 900));
  bench.claims.alive(alive('a', 1, { port: 7999, startId: startId(2) }));
  assert.equal(bench.stateOf('a'), 'alive 1');
  bench.claims.alive(alive('a', 901));
  assert.equal(bench.record('a').address.port, 7999);
});
