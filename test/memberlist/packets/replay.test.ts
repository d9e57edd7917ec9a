// An outsider without the key replays recorded packets and requests to arbitrary members.
// Membership and table contents must not change. The tests in test/strangers/ show that rejecting
// replays is cheap.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { isKeyMessage } from '../../../src/codec/index.ts';
import type { Table } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

const KEY = new Uint8Array(32).fill(3);
const SEALED = { encryption: { keys: [KEY] } };

/** Records every datagram on the network until stopped. */
function record(group: MemberCluster): { datagrams: Uint8Array[]; stop: () => void } {
  const datagrams: Uint8Array[] = [];
  group.network.onPacket = (_from, _to, bytes) => datagrams.push(bytes.slice());
  return { datagrams, stop: () => (group.network.onPacket = null) };
}

// @shows replays-2
slow('replaying all traffic of an encrypted cluster does not change its membership', async () => {
  const group = new MemberCluster();
  const recorded = record(group);
  const nodes = await group.spawnJoined(4, SEALED);
  group.runFor(30_000);
  recorded.stop();
  const lost: string[] = [];
  for (const { member } of nodes) member.on('fail', ({ name }) => lost.push(name));
  const raw = await RawPeer.start(group, { host: '10.9.0.1' });
  const random = new SeededRandom(3);
  for (const [i, datagram] of recorded.datagrams.entries()) {
    raw.sendBytes(nodes[randomBelow(random, 4)]!, datagram);
    if (i % 10 === 0) group.runFor(100);
  }
  group.runFor(30_000);
  assert.ok(recorded.datagrams.length > 200);
  assert.deepEqual(lost, []);
  for (const { member } of nodes) {
    assert.equal(member.memberCount, 4);
    assert.ok(member.members().every(({ state }) => state === 'alive'));
  }
  await group.close();
  await group.settle(raw.close());
});

test('a member that has returned survives a replay of its leave', async () => {
  const group = new MemberCluster();
  const nodes = await group.spawnJoined(3, SEALED);
  const leaver = nodes[2]!;
  const recorded = record(group);
  await group.settle(leaver.member.leave());
  recorded.stop();
  await group.settle(leaver.member.close());
  const back = await group.spawn({ ...SEALED, nodeName: leaver.member.name });
  await group.settle(back.member.join([nodes[0]!.host]));
  const raw = await RawPeer.start(group, { host: '10.9.0.1' });
  const present = [nodes[0]!, nodes[1]!, back];
  group.runFor(2000);
  const removed: string[] = [];
  for (const { member } of present) member.on('leave', ({ name }) => removed.push(name));
  for (const datagram of recorded.datagrams) {
    for (const node of present) raw.sendBytes(node, datagram);
    group.runFor(50);
  }
  const isWhole = (): boolean =>
    present.every(({ member }) =>
      present.every((other) => member.member(other.member.name)?.state === 'alive'),
    );
  group.runFor(30_000);
  assert.ok(recorded.datagrams.length > 0);
  assert.deepEqual(removed, []);
  assert.ok(isWhole());
  await group.close();
  await group.settle(raw.close());
});

test('a restarted member refutes a replay of its leave', async () => {
  const group = new MemberCluster();
  const [, leaver] = await group.spawnJoined(2, SEALED);
  const recorded = record(group);
  await group.settle(leaver!.member.leave());
  recorded.stop();
  await group.settle(leaver!.member.close());
  const back = await group.spawn({ ...SEALED, nodeName: leaver!.member.name });
  const raw = await RawPeer.start(group, { host: '10.9.0.1' });
  for (const datagram of recorded.datagrams) raw.sendBytes(back, datagram);
  group.runFor(50);
  assert.equal(back.member.stats().counters['refutations'], 1);
  assert.equal(back.member.localMember.state, 'alive');
  await group.close();
  await group.settle(raw.close());
});

// @shows replays-4
slow(
  'a key query needs a cluster key, and each replay gets an answer of the same length',
  async () => {
    const group = new MemberCluster();
    const node = await group.spawn(SEALED);
    await group.settle(node.member.rotateKey({ revoke: false }));
    const recorded = record(group);
    const joiner = await group.spawn(SEALED);
    await group.settle(joiner.member.join([node.host]));
    const query = recorded.datagrams.find(isKeyMessage);
    assert.ok(query !== undefined);
    const foreign = await group.spawn({ encryption: { keys: [new Uint8Array(32).fill(4)] } });
    const outsider = await group.spawn();
    const send = ({ host }: { host: string }, bytes: Uint8Array): void => {
      outsider.runtime.transport.sendPacket({ host, port: 7946 }, bytes);
    };
    const answers: number[] = [];
    group.network.onPacket = (_from, to, { length }) =>
      to.host === outsider.host && answers.push(length);
    send(foreign, query);
    send(node, query.slice().fill(0, -16));
    group.runFor(180_000);
    assert.equal(answers.length, 0);
    send(node, query);
    send(node, query);
    group.runFor(50);
    assert.deepEqual(answers, [query.length, query.length]);
    await group.close();
  },
);

// @shows replays-2
slow(
  'a replayed alive revives a dead member until probes fail, and is ignored after two minutes',
  async () => {
    const group = new MemberCluster();
    const recorded = record(group);
    const nodes = await group.spawnJoined(4, SEALED);
    group.runFor(5000);
    recorded.stop();
    const gone = nodes[3]!;
    gone.runtime.crash();
    const present = nodes.slice(0, 3);
    const isForgotten = (): boolean =>
      present.every(({ member }) => member.nodes().every(({ name }) => name !== gone.member.name));
    assert.ok(group.runUntil(isForgotten, 300_000));
    const raw = await RawPeer.start(group, { host: '10.9.0.1' });
    for (const datagram of recorded.datagrams) raw.sendBytes(present[0]!, datagram);
    group.runFor(500);
    assert.equal(present[0]!.member.member(gone.member.name)?.state, 'alive');
    const isBuried = (): boolean => present.every(({ member }) => member.memberCount === 3);
    assert.ok(group.runUntil(isBuried, 120_000));
    assert.ok(group.runUntil(isForgotten, 300_000));
    group.runFor(121_000);
    for (const datagram of recorded.datagrams) raw.sendBytes(present[1]!, datagram);
    group.runFor(500);
    assert.equal(present[1]!.member.member(gone.member.name), undefined);
    await group.close();
    await group.settle(raw.close());
  },
);

// @shows replays-2
slow('replaying all table traffic leaves the tables unchanged', async () => {
  const cluster = new DbCluster();
  const nodes = await cluster.spawnJoinedDbs(3, SEALED);
  const recorded = record(cluster);
  const tables: Table<string>[] = [];
  for (const { db } of nodes) {
    tables.push((await cluster.settle(db.joinNetwork('prod'))).table('t', utf8()));
  }
  const [a, b] = tables;
  for (let i = 0; i < 40; i += 1) {
    a?.set(`k${i % 10}`, `v${i}`);
    b?.set(`own${i}`, 'b');
    if (i % 4 === 3) b?.delete(`own${i - 1}`);
    cluster.runFor(50);
  }
  cluster.runFor(5000);
  recorded.stop();
  const view = (): string[][] =>
    tables.map((table) => [...table.entries()].map((entry) => JSON.stringify(entry)).sort());
  const before = view();
  assert.ok((before[0]?.length ?? 0) > 30);
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  for (const [i, datagram] of recorded.datagrams.entries()) {
    for (const node of nodes) raw.sendBytes(node, datagram);
    if (i % 20 === 0) cluster.runFor(20);
  }
  cluster.runFor(10_000);
  assert.deepEqual(view(), before);
  await cluster.close();
  await cluster.settle(raw.close());
});
