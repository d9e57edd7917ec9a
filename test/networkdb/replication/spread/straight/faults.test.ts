// A small write arrives soon, and at a bounded cost, whatever happens to its packet. No member compares tables here.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { FakeNode } from '../../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster } from '../../../../../testkit/peers/fake-membership.ts';
import { asKeyspace } from '../../../../../src/codec/index.ts';
import { atMost } from '../../../../support/costs.ts';
import { slow } from '../../../../support/slow.ts';

type Options = ConstructorParameters<typeof FakeCluster>[0];

/** Members on the network `prod`, whose packets the test can count and drop. */
function start(size: number, { tables, ...options }: Options = {}) {
  const cluster = new FakeCluster({ ...options, tables: { bulkSyncIntervalMs: false, ...tables } });
  const nodes = cluster.startOn(
    'prod',
    Array.from({ length: size }, (_, at) => `n${10 + at}`),
  );
  cluster.clock.runFor(6_000);
  const keys: { keyspace: ReturnType<typeof asKeyspace>; table: string; key: string }[] = [];
  const scene = {
    cluster,
    nodes,
    writer: nodes[0] as FakeNode,
    packetCount: 0,
    isLost: (() => false) as (from: string, to: string) => boolean,
    write(node: FakeNode, network = 'prod'): void {
      const location = { keyspace: asKeyspace(network), table: 't', key: `k${keys.length}` };
      keys.push(location);
      node.engine.writer.create(location, encode('v'));
    },
    /** @returns how long it takes until every running member has every write */
    msUntilAll(): number {
      const began = cluster.clock.now();
      const hasAll = (node: FakeNode): boolean => !node.isUp || keys.every((it) => node.get(it));
      return cluster.clock.runUntil(() => nodes.every(hasAll), 10_000)
        ? cluster.clock.now() - began
        : Infinity;
    },
    [Symbol.dispose]: () => nodes.forEach((node) => node.kill()),
  };
  const deliver = cluster.packet.bind(cluster);
  cluster.packet = (from, to, bytes) => {
    scene.packetCount += 1;
    if (!scene.isLost(from.localName, to)) deliver(from, to, bytes);
  };
  return scene;
}

for (const size of [2, 5, 40]) {
  // @shows saving-7
  void (size > 5 ? slow : test)(
    `among ${size} members, a lone write costs each two packets, and one of many about one`,
    () => {
      using scene = start(size);
      scene.write(scene.writer);
      atMost(scene.msUntilAll(), 5, 'ms');
      scene.cluster.clock.runFor(5_000);
      atMost(scene.packetCount, 2 * (size - 1), 'packets');
      scene.packetCount = 0;
      for (let at = 0; at < 40; at += 1) {
        scene.write(scene.nodes[at % size] as FakeNode);
        scene.cluster.clock.runFor(100);
      }
      scene.cluster.clock.runFor(5_000);
      atMost(scene.packetCount, 41 * (size - 1), 'packets');
    },
  );
}

// @shows saving-7
test('the writes of one steady writer share their digests, and still get past a cut path', () => {
  using scene = start(6, { links: false });
  const writeSteadily = (count: number): void => {
    for (let at = 0; at < count; at += 1) {
      scene.write(scene.writer);
      scene.cluster.clock.runFor(100);
    }
  };
  writeSteadily(40);
  atMost(scene.packetCount / 40 / 5, 1.25, 'packets for each member and write');
  scene.isLost = (...pair) => pair.includes('n10') && pair.includes('n13');
  writeSteadily(4);
  assert.equal(scene.nodes[3]?.engine.stats().networks['prod']?.entries, 44);
});

// @shows saving-9
slow('members that all write at once share a few digests', () => {
  using scene = start(40);
  for (const node of scene.nodes) scene.write(node);
  scene.cluster.clock.runFor(5_000);
  assert.equal(scene.msUntilAll(), 0);
  atMost(scene.packetCount / 39, 40 + 8, 'packets for each member');
});

// @shows convergence-3
test('past a cut path, a write is late by about one gossip interval', () => {
  for (const gossipIntervalMs of [40, 200]) {
    using scene = start(6, { links: false, tables: { gossipIntervalMs } });
    scene.isLost = (...pair) => pair.includes('n10') && pair.includes('n13');
    for (let at = 0; at < 10; at += 1) {
      scene.write(scene.writer);
      atMost(scene.msUntilAll(), 1.25 * gossipIntervalMs, 'ms');
      scene.cluster.clock.runFor(2_000);
    }
  }
});

test('a write reaches all although its writer dies after its first packet', () => {
  using scene = start(8);
  let sentCount = 0;
  scene.isLost = (from) => from === 'n10' && (sentCount += 1) > 1;
  scene.write(scene.writer);
  scene.cluster.clock.runFor(1);
  scene.writer.kill();
  atMost(scene.msUntilAll(), 200, 'ms');
});

test('a write reaches a member that its writer cannot reach, although both deputies die', () => {
  using scene = start(8, { links: false });
  const reached: string[] = [];
  scene.isLost = (from, to) => from === 'n10' && (reached.push(to) === 3 || to === reached[2]);
  scene.write(scene.writer);
  scene.cluster.clock.runFor(5);
  for (const node of scene.nodes) if (reached.slice(0, 2).includes(node.localName)) node.kill();
  atMost(scene.msUntilAll(), 1_000, 'ms');
});

test('a writer whose packets get nowhere takes links, and only for as long', () => {
  using scene = start(4);
  const overLinks = (): number =>
    scene.writer.engine.stats().counters['tables.sent.overLinks'] ?? 0;
  scene.isLost = (from) => from === 'n10';
  for (const mostMs of [1_500, 20]) {
    scene.write(scene.writer);
    atMost(scene.msUntilAll(), mostMs, 'ms');
    scene.cluster.clock.runFor(30_000);
  }
  scene.isLost = () => false;
  scene.write(scene.writer);
  scene.cluster.clock.runFor(500);
  const before = overLinks();
  scene.write(scene.writer);
  atMost(scene.msUntilAll(), 10, 'ms');
  assert.equal(overLinks(), before);
});

for (const [lossRate, mostPackets] of [
  [0.05, 9],
  [0.3, 16],
] as const) {
  slow(
    `at ${100 * lossRate} % loss, lone writes arrive without a flood, and then traffic ends`,
    () => {
      // With one seed in ten, a member loses a packet and its only digest before any loss is known, and needs a comparison.
      using scene = start(20, { links: false, loss: lossRate, seed: 2 });
      for (let at = 0; at < 20; at += 1) {
        scene.write(scene.nodes[at] as FakeNode);
        scene.cluster.clock.runFor(3_000);
      }
      assert.equal(scene.msUntilAll(), 0);
      const { packetCount } = scene;
      atMost(packetCount / 20 / 19, mostPackets, 'packets for each member and write');
      scene.cluster.clock.runFor(10_000);
      assert.equal(scene.packetCount, packetCount);
    },
  );
}

slow('members that are far apart, and miss a write together, send few digests', () => {
  using scene = start(40, { links: false, delayMs: 40 });
  scene.isLost = (from, to) => from === 'n10' && to >= 'n30';
  scene.write(scene.writer);
  scene.cluster.clock.runFor(5_000);
  assert.equal(scene.msUntilAll(), 0);
  atMost(scene.packetCount / 39, 20, 'packets for each member');
});

slow('a write to each of many networks gets past a cut path', () => {
  using scene = start(4, { links: false });
  const networks = Array.from({ length: 80 }, (_, at) => `tenant-${at}`);
  for (const { engine } of scene.nodes) for (const name of networks) engine.joinNetwork(name);
  scene.cluster.clock.runFor(20_000);
  scene.isLost = (from, to) => from === 'n10' && to === 'n13';
  for (const name of networks) scene.write(scene.writer, name);
  atMost(scene.msUntilAll(), 500, 'ms');
});

slow('slight loss adds few digests to the writes of many networks', () => {
  using scene = start(8, { links: false, loss: 0.01 });
  const networks = Array.from({ length: 80 }, (_, at) => `tenant-${at}`);
  for (const { engine } of scene.nodes) for (const name of networks) engine.joinNetwork(name);
  scene.cluster.clock.runFor(20_000);
  scene.packetCount = 0;
  for (let round = 0; round < 2; round += 1) {
    for (const name of networks) scene.write(scene.writer, name);
    scene.cluster.clock.runFor(3_000);
  }
  assert.equal(scene.msUntilAll(), 0);
  atMost(scene.packetCount / 160 / 7, 4, 'packets for each member and write');
});

slow('forwarders take a write whose packets would exceed the burst that the rate allows', () => {
  using scene = start(36, { tables: { maxBytesPerSecond: 60_000 } });
  scene.write(scene.writer);
  atMost(scene.msUntilAll(), 50, 'ms');
  const { counters } = scene.writer.engine.stats();
  atMost(counters['tables.sent.events'] ?? NaN, 25, 'copies from the writer');
});
