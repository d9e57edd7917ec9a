import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { AliveMessage } from '../../../src/codec/index.ts';
import type { MemberlistDelegates } from '../../../src/memberlist/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/** Members that do nothing but gossip. */
const QUIET = { probe: { intervalMs: false }, pushPull: { intervalMs: false } } as const;

/** Lets the cluster settle, updates the first member, and records when that member sends packets. */
function changed(
  cluster: MemberCluster,
  [node]: readonly MemberNode[],
): { readonly sentAt: number[]; readonly start: number; readonly updating: Promise<void> } {
  cluster.runFor(60_000);
  const sentAt: number[] = [];
  cluster.network.onPacket = (from) => {
    if (from.host === node?.host) sentAt.push(cluster.clock.now());
  };
  return { sentAt, start: cluster.clock.now(), updating: node!.member.updateNode() };
}

// @shows saving-1
test('a new broadcast is sent within 5 ms, not at the next tick', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(6, { ...QUIET, gossip: { intervalMs: 10_000 } });
  const { sentAt, start, updating } = changed(cluster, nodes);
  cluster.runFor(5);
  assert.ok(sentAt.length >= 3, 'to as many members as a round goes to');
  assert.ok(sentAt[0]! - start <= 5);
  await cluster.settle(updating);
  await cluster.close();
});

test('with gossip.prompt off, a claim waits for the next gossip round', async () => {
  const gossip = { intervalMs: 10_000, prompt: false };
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(6, { ...QUIET, gossip });
  const { sentAt, start, updating } = changed(cluster, nodes);
  cluster.runFor(20_000);
  // The round starts at the next tick, somewhere within the interval.
  const waits = sentAt.map((at) => at - start);
  assert.ok(waits.length >= 3 && waits.every((ms) => ms > 50), waits.join());
  assert.equal(new Set(waits.slice(0, 3)).size, 1, 'one packet to each of three, together');
  await cluster.settle(updating);
  await cluster.close();
});

// @shows saving-2
test('a new broadcast to several members is encrypted once', async () => {
  const cluster = new MemberCluster();
  const encryption = { keys: [new Uint8Array(32).fill(1)] };
  const nodes = await cluster.spawnJoined(6, {
    ...QUIET,
    gossip: { intervalMs: false },
    encryption,
  });
  cluster.runFor(60_000);
  const { member, host } = nodes[0]!;
  const sent = new Map<string, number>();
  cluster.network.onPacket = (from, _to, bytes) => {
    const text = bytes.join();
    if (from.host === host) sent.set(text, (sent.get(text) ?? 0) + 1);
  };
  const sealed = (): number => member.keyring.list()[0]?.sealedMessages ?? 0;
  const before = sealed();
  member.broadcast(Uint8Array.of(1, 2, 3));
  cluster.runFor(5);
  assert.deepEqual([...sent.values()], [3], 'the same bytes to as many as a round goes to');
  assert.equal(sealed() - before, 1);
  await cluster.close();
});

slow('a change reaches a cluster of fifty within a few hops of a millisecond each', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(50, { probe: QUIET.probe, gossip: { intervalMs: 200 } });
  cluster.runFor(5000);
  const heard = new Set<string>();
  for (const { member } of nodes) member.on('leave', () => heard.add(member.name));
  const start = cluster.clock.now();
  const leaving = nodes[17]!.member.leave();
  assert.ok(cluster.runUntil(() => heard.size === 50, 2000));
  assert.ok(cluster.clock.now() - start < 500, `${cluster.clock.now() - start} ms`);
  await cluster.settle(leaving);
  await cluster.close();
});

test('a message is sent a bounded number of times, then never again', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(5, QUIET);
  cluster.runFor(10_000);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const claim = raw.alive({ node: 'other', address: Uint8Array.of(10, 0, 9, 9) });
  raw.send(nodes[0]!, claim);
  cluster.runFor(30_000);
  const counts = new Map<string, number>();
  cluster.network.onPacket = (from, _to, bytes) => {
    if (from.host === raw.address.host) return;
    const text = Buffer.from(bytes).toString('latin1');
    if (text.includes('other')) counts.set(from.host, (counts.get(from.host) ?? 0) + 1);
  };
  raw.send(nodes[0]!, { ...claim, incarnation: 2 });
  cluster.runFor(30_000);
  assert.equal(counts.size, 5, 'everyone passes it on');
  const limit = 4 + 3 - 1; // mult x one digit, of which the first goes to three at once
  for (const [host, count] of counts) assert.ok(count >= 4 && count <= limit, `${host}: ${count}`);
  assert.ok(nodes.every(({ member }) => member.stats().queuedBroadcasts === 0));
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a claim that only raises the incarnation is relayed as briefly as among a few members', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(12, QUIET);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const claim = raw.alive({ node: 'other', address: Uint8Array.of(10, 0, 9, 9) });
  const relaysOf = (changes: Partial<AliveMessage>): number => {
    let count = 0;
    cluster.network.onPacket = (from, _to, bytes) => {
      if (from.host !== raw.address.host && Buffer.from(bytes).includes('other')) count += 1;
    };
    for (const node of nodes) raw.send(node, { ...claim, ...changes });
    cluster.runFor(5_000);
    return count / nodes.length;
  };
  cluster.runFor(5_000);
  // mult x one or two digits, of which the first goes to three at once
  const [brief, full] = [4 + 2, 2 * 4 + 2];
  assert.equal(relaysOf({ incarnation: 1 }), full, 'a newcomer');
  assert.equal(relaysOf({ incarnation: 2 }), brief, 'nothing new');
  for (const node of nodes)
    raw.send(node, { type: 'suspect', incarnation: 2, node: 'other', from: 'n1' });
  assert.equal(relaysOf({ incarnation: 3 }), full, 'the end of a suspicion');
  assert.equal(relaysOf({ incarnation: 4, metadata: Uint8Array.of(1) }), full, 'new metadata');
  await cluster.close();
  await cluster.settle(raw.close());
});

test('an idle cluster gossips nothing', async () => {
  const cluster = new MemberCluster();
  await cluster.spawnJoined(4, QUIET);
  cluster.runFor(10_000);
  let packets = 0;
  cluster.network.onPacket = () => (packets += 1);
  cluster.runFor(60_000);
  assert.equal(packets, 0);
  await cluster.close();
});

test('dead members receive gossip for a while so they can refute, but members that left do not', async () => {
  const cluster = new MemberCluster();
  // Probe rounds are long enough that no member is reaped during the test.
  const node = await cluster.spawn({
    ...QUIET,
    probe: { intervalMs: 1_000_000 },
    gossip: { toTheDeadMs: 5000, intervalMs: 100 },
  });
  const dead = await RawPeer.start(cluster, { host: '10.0.9.1', name: 'dead' });
  const left = await RawPeer.start(cluster, { host: '10.0.9.2', name: 'left' });
  const other = (name: string, at: number, incarnation: number): AliveMessage =>
    dead.alive({
      node: name,
      incarnation,
      address: Uint8Array.of(10, 0, 8, at),
      startId: new Uint8Array(4).fill(at),
    });
  dead.send(node, other('one', 1, 1), other('two', 2, 1));
  cluster.runFor(5000);
  dead.send(node, dead.alive(), { type: 'dead', node: 'dead', incarnation: 1, from: 'x' });
  left.send(node, left.alive(), { type: 'dead', node: 'left', incarnation: 1, from: 'left' });
  cluster.runFor(10);
  const news = (name: string, at: number): void => {
    dead.heard.length = 0;
    dead.send(node, other(name, at, 2));
  };
  news('one', 1);
  cluster.runFor(1000);
  const about = (name: string): number =>
    dead.heard.filter((message) => message.type === 'alive' && message.node === name).length;
  assert.ok(about('one') > 0);
  assert.ok(dead.heard.length > 0);
  cluster.runFor(5000);
  news('two', 2);
  cluster.runFor(3000);
  assert.equal(node.member.member('dead')?.state, 'dead');
  assert.equal(about('two'), 0);
  assert.deepEqual(left.heard, []);
  await cluster.close();
  await cluster.settle(Promise.all([dead.close(), left.close()]));
});

slow('a flood of broadcasts is paced by packets per member and by bytes per second', async () => {
  let waiting = 2000;
  const flood: MemberlistDelegates = {
    user: {
      getBroadcasts: (_overhead, limit, freshOnly) => {
        if (!freshOnly || limit < 1200 || waiting === 0) return [];
        waiting -= 1;
        return [new Uint8Array(1200)];
      },
    },
  };
  const cluster = new MemberCluster();
  const sender = await cluster.spawn(
    { ...QUIET, gossip: { intervalMs: 200, maxBytesPerSecond: 1_000_000 } },
    { delegates: flood },
  );
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.send(sender, raw.alive());
  const sentAt: number[] = [];
  let bytes = 0;
  cluster.network.onPacket = (from, _to, datagram) => {
    if (from.host !== sender.host) return;
    sentAt.push(cluster.clock.now());
    bytes += datagram.length;
  };
  const start = cluster.clock.now();
  sender.member.internals.nudge();
  for (let i = 0; i < 400; i += 1) {
    cluster.runFor(5);
    sender.member.internals.nudge();
  }
  const seconds = (cluster.clock.now() - start) / 1000;
  assert.ok(bytes <= 1_000_000 * seconds + 100_000 + 1400, `${bytes} bytes in ${seconds} s`);
  assert.ok(bytes > 900_000 * seconds, `${bytes} bytes in ${seconds} s`);
  for (const at of sentAt) {
    const inSlot = sentAt.filter((other) => other >= at && other < at + 10).length;
    assert.ok(inSlot <= 64, `${inSlot} packets within 10 ms`);
  }
  assert.ok(waiting > 0);
  cluster.runFor(5_000);
  assert.deepEqual([waiting, raw.userMessages.length], [0, 2000]);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('with periodic gossip off, updates still spread by prompt sends and piggybacking', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4, { gossip: { intervalMs: false } });
  const leaving = nodes[3]!.member.leave();
  const others = nodes.slice(0, 3);
  assert.ok(cluster.runUntil(() => others.every(({ member }) => member.memberCount === 3), 10_000));
  await cluster.settle(leaving);
  await cluster.close();
});
