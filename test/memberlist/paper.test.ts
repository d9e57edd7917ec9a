import assert from 'node:assert/strict';
import { test } from 'node:test';

import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../testkit/memberlists.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';
import { alive, dead, ClaimsBench, suspect } from '../support/claims-bench.ts';
import { slow } from '../support/slow.ts';

/*
 * What we claim of SWIM (Das, Gupta, Motivala: "SWIM: Scalable Weakly-consistent Infection-style
 * Process Group Membership Protocol") and of Lifeguard (Dadgar, Phillips, Currey: "Lifeguard: Local
 * Health Awareness for More Accurate Failure Detection"), sentence by sentence. Each test name
 * cites its section.
 */

const NO_BYTES = new Uint8Array(0);

slow(
  'SWIM 3.1: each protocol period one random member is pinged, and an ack ends the period',
  async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(6);
    cluster.runFor(10_000);
    const pings = new Map<string, number>();
    const before = nodes.map(({ member }) => member.stats().counters['probes.started'] ?? 0);
    cluster.runFor(60_000);
    for (const [i, { member }] of nodes.entries()) {
      const started = (member.stats().counters['probes.started'] ?? 0) - before[i]!;
      pings.set(member.name, started);
      assert.ok(started >= 59 && started <= 61, `${started} probes in 60 periods`);
      assert.equal(member.stats().counters['probes.indirect'], undefined);
    }
    await cluster.close();
  },
);

test('SWIM 3.1: a member that does not ack is probed through k others before it is suspected', async () => {
  for (const k of [1, 2, 4]) {
    const cluster = new MemberCluster();
    const probe = { indirectChecks: k, streamFallback: false };
    const node = await cluster.spawn({ probe, gossip: { intervalMs: false } });
    const target = await RawPeer.start(cluster, { host: '10.0.9.1', name: 'target' });
    const helpers: RawPeer[] = [];
    for (let i = 0; i < 6; i += 1) {
      const helper = await RawPeer.start(cluster, { host: `10.0.8.${i + 1}`, name: `h${i}` });
      helper.answerPings();
      helpers.push(helper);
    }
    for (const peer of [target, ...helpers]) peer.send(node, peer.alive());
    assert.ok(cluster.runUntil(() => node.member.member('target')?.state === 'suspect', 30_000));
    const asked = helpers.filter(({ heard }) => heard.some(({ type }) => type === 'indirectPing'));
    assert.equal(asked.length, k);
    await cluster.close();
    await cluster.settle(Promise.all([target, ...helpers].map(async (peer) => peer.close())));
  }
});

slow(
  'SWIM 3.1: indirect probes prevent suspicion caused by a bad path between two members',
  async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(5, { probe: { streamFallback: false } });
    let blamed = 0;
    for (const { member } of nodes) member.on('suspect', () => (blamed += 1));
    const [a, b] = ['10.0.0.1', '10.0.0.2'];
    cluster.network.dropPacket = (from, to) =>
      (from.host === a && to.host === b) || (from.host === b && to.host === a);
    cluster.runFor(60_000);
    assert.equal(blamed, 0);
    assert.ok((nodes[0]?.member.stats().counters['probes.indirect'] ?? 0) > 5);
    await cluster.close();
  },
);

// @shows saving-1
test('SWIM 4.1: membership updates are piggybacked on pings and acks', async () => {
  const cluster = new MemberCluster();
  const options = {
    gossip: { intervalMs: false as const },
    pushPull: { intervalMs: false as const },
  };
  const nodes = await cluster.spawnJoined(5, options);
  cluster.runFor(10_000);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.answerPings();
  let packets = 0;
  cluster.network.onPacket = () => (packets += 1);
  cluster.runFor(10_000);
  const idle = packets;
  packets = 0;
  // Prompt sends are not part of SWIM. Drop the first so that probes must carry the update.
  raw.send(nodes[0]!, raw.alive());
  const until = cluster.clock.now() + 6;
  cluster.network.dropPacket = (from) =>
    cluster.clock.now() < until && from.host !== raw.address.host;
  assert.ok(cluster.runUntil(() => nodes.every(({ member }) => member.memberCount === 6), 20_000));
  assert.ok(idle > 0 && packets > 0);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('SWIM 4.1: updates that were sent less often go first', async () => {
  const bench = new ClaimsBench();
  bench.claims.alive(alive('old', 1));
  bench.parts.queue.getBroadcasts(2, 1400);
  bench.claims.alive(alive('new', 1, { port: 1 }));
  const { queue, wire } = bench.parts;
  const size = wire.encodePacketMessage(alive('old', 1)).length;
  const [first] = queue.getBroadcasts(2, size + 2).map((bytes) => wire.decodePacketMessage(bytes));
  assert.equal(first?.type === 'alive' ? first.node : '', 'new');
});

test('SWIM 4.2: a suspect can refute, and only a member can raise its own incarnation', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(5);
  cluster.runFor(5000);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.send(nodes[0]!, { type: 'suspect', node: 'n4', incarnation: 1, from: 'n2' });
  cluster.runFor(5);
  assert.equal(nodes[0]!.member.member('n4')?.state, 'suspect');
  cluster.runFor(2000);
  for (const { member } of nodes) {
    assert.equal(member.member('n4')?.state, 'alive');
    assert.equal(member.member('n4')?.incarnation, 2);
    for (const name of ['n1', 'n2', 'n3', 'n5']) {
      assert.equal(member.member(name)?.incarnation, 1);
    }
  }
  await cluster.close();
  await cluster.settle(raw.close());
});

test('SWIM 4.2: alive overrides suspect by a greater incarnation, suspect overrides alive by an equal one', () => {
  const bench = new ClaimsBench();
  bench.claims.alive(alive('a', 3));
  bench.claims.suspect(suspect('a', 3));
  assert.equal(bench.stateOf('a'), 'suspect 3');
  bench.claims.alive(alive('a', 3));
  assert.equal(bench.stateOf('a'), 'suspect 3');
  bench.claims.alive(alive('a', 4));
  assert.equal(bench.stateOf('a'), 'alive 4');
  bench.claims.suspect(suspect('a', 3));
  assert.equal(bench.stateOf('a'), 'alive 4');
});

test('SWIM 4.2: a confirmed death overrides alive and suspect', () => {
  for (const isSuspect of [false, true]) {
    const bench = new ClaimsBench();
    bench.claims.alive(alive('a', 3));
    if (isSuspect) bench.claims.suspect(suspect('a', 3));
    bench.claims.dead(dead('a', 3));
    assert.equal(bench.stateOf('a'), 'dead 3');
  }
});

test('SWIM 4.2: a suspect that does not refute in time is declared dead', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(3);
  nodes[2]!.runtime.crash();
  // The host is down too, so dials time out instead of being refused.
  cluster.network.dropDial = () => true;
  const events: string[] = [];
  const { member } = nodes[0] as MemberNode;
  member.on('suspect', ({ name }) => events.push(`suspect ${name} ${cluster.clock.now()}`));
  member.on('fail', ({ name }) => events.push(`fail ${name} ${cluster.clock.now()}`));
  assert.ok(cluster.runUntil(() => events.length === 2, 60_000));
  const [suspected, failed] = events.map((event) => Number(event.split(' ')[2]));
  assert.ok(failed! - suspected! >= 3990 && failed! - suspected! <= 4010);
  await cluster.close();
});

test('SWIM 4.3: with round-robin probing, every member detects a crash within 2n - 1 periods', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(7, { pushPull: { intervalMs: false } });
  cluster.runFor(10_000);
  nodes[6]!.runtime.crash();
  // Without gossip reaching it, each member has to find out alone.
  const found = new Map<string, number>();
  const start = cluster.clock.now();
  cluster.network.dropPacket = (_from, _to, bytes) => bytes.length > 90;
  for (const { member } of nodes.slice(0, 6)) {
    member.on('suspect', ({ name }) => {
      if (name === 'n7' && !found.has(member.name))
        found.set(member.name, cluster.clock.now() - start);
    });
  }
  assert.ok(
    cluster.runUntil(() => found.size === 6, 13_000 + 2000),
    `${found.size} found it`,
  );
  await cluster.close();
});

slow(
  'Lifeguard IV-A: missing nacks, failed probes and refutations raise the score, answers lower it',
  async () => {
    const bench = new ClaimsBench();
    bench.claims.suspect(suspect('me', 1));
    assert.equal(bench.parts.awareness.score, 1, 'a refutation');
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(4);
    cluster.runFor(5000);
    const slow = nodes[3] as MemberNode;
    cluster.network.dropPacket = (from, to) => to.host === slow.host || from.host === slow.host;
    for (const { host } of nodes.slice(0, 3)) cluster.network.cut(slow.host, host);
    cluster.runFor(6000);
    assert.ok(slow.member.healthScore >= 3, `${slow.member.healthScore}`);
    cluster.network.dropPacket = null;
    cluster.network.heal();
    cluster.runFor(60_000);
    assert.equal(slow.member.healthScore, 0);
    await cluster.close();
  },
);

test('Lifeguard IV-A: an unhealthy member probes more slowly, a healthy one does not', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4);
  cluster.runFor(5000);
  const [healthy, cut] = [nodes[0] as MemberNode, nodes[3] as MemberNode];
  for (const { host } of nodes.slice(0, 3)) cluster.network.cut(cut.host, host);
  cluster.runFor(12_000);
  assert.equal(healthy.member.healthScore, 0);
  assert.ok((cut.member.stats().counters['probes.stretched'] ?? 0) > 0);
  assert.equal(healthy.member.stats().counters['probes.stretched'], undefined);
  await cluster.close();
});

test('Lifeguard IV-B: a suspicion starts long and shrinks with each independent confirmation', () => {
  const lengths = [0, 1, 2].map((confirmations) => {
    const bench = new ClaimsBench();
    for (let i = 0; i < 6; i += 1) bench.claims.alive(alive(`n${i}`, 1, { port: i + 1 }));
    bench.claims.suspect(suspect('n0', 1, 'n1'));
    for (let i = 0; i < confirmations; i += 1) {
      bench.claims.suspect(suspect('n0', 1, `n${i + 2}`));
      bench.claims.suspect(suspect('n0', 1, 'n1'));
    }
    bench.clock.runUntil(() => bench.record('n0').state === 'dead', 100_000);
    return Math.round(bench.clock.now());
  });
  assert.deepEqual(lengths, [24_000, 11_381, 4000]);
});

test('Lifeguard IV-B: new confirmations are re-gossiped, up to the expected number', () => {
  const bench = new ClaimsBench();
  for (let i = 0; i < 8; i += 1) bench.claims.alive(alive(`n${i}`, 1, { port: i + 1 }));
  bench.claims.suspect(suspect('n0', 1, 'n1'));
  const passedOn = ['n2', 'n2', 'n3', 'n4'].map((from) => {
    bench.forget();
    bench.claims.suspect(suspect('n0', 1, from));
    return bench.queued().length;
  });
  assert.deepEqual(passedOn, [1, 0, 1, 0]);
});

test('Lifeguard IV-C: a suspect learns of the suspicion with the next ping, even without gossip', async () => {
  const cluster = new MemberCluster();
  const quiet = {
    gossip: { intervalMs: false as const },
    pushPull: { intervalMs: false as const },
  };
  const node = await cluster.spawn(quiet);
  const target = await RawPeer.start(cluster, { host: '10.0.9.1', name: 'target' });
  target.send(node, target.alive());
  cluster.runFor(5);
  let refuted = false;
  target.onMessage = (message, from) => {
    if (message.type === 'ping')
      target.send(from, { type: 'ack', seq: message.seq, payload: NO_BYTES });
    if (message.type === 'suspect' && cluster.clock.now() > 100) {
      refuted = true;
      target.send(from, target.alive({ incarnation: message.incarnation + 1 }));
    }
  };
  cluster.runFor(100);
  target.send(node, { type: 'suspect', node: 'target', incarnation: 1, from: 'x' });
  const until = cluster.clock.now() + 10;
  cluster.network.dropPacket = (from) => cluster.clock.now() < until && from.host === node.host;
  assert.ok(cluster.runUntil(() => node.member.member('target')?.incarnation === 2, 2500));
  assert.equal(refuted, true);
  await cluster.close();
  await cluster.settle(target.close());
});
