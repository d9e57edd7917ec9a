// Thousands of syncs may complete synchronously. Starting each from the last must not overflow the stack.
import assert from 'node:assert/strict';

import { FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { slow } from '../../../support/slow.ts';

const NONE = new Uint8Array(0);

slow('sync rounds keep running on a node that is alone on thousands of networks', () => {
  const cluster = new FakeCluster({
    features: 'go',
    tables: { bulkSyncIntervalMs: 1_000 },
  });
  const alone = cluster.start('alone');
  for (let i = 0; i < 3_000; i += 1) alone.engine.joinNetwork(`network-${i}`);
  cluster.clock.runFor(2_500);
  const other = cluster.start('other');
  cluster.join(other);
  other.engine.joinNetwork('network-7');
  cluster.clock.runFor(5_000);
  const { counters } = alone.engine.stats();
  assert.ok((counters['tables.sync.ok'] ?? 0) > 1, 'rounds go on');
});

slow('thousands of returning members that share no network are skipped', () => {
  const cluster = new FakeCluster();
  const [node] = cluster.startOn('prod', ['a']);
  assert.ok(node !== undefined);
  const { events } = node.engine;
  const others = Array.from({ length: 9_000 }, (_, i) => {
    const address = { host: `10.1.${i >>> 8}.${i & 255}`, port: 7946 };
    return { name: `n${i}`, address, metadata: NONE, hasLeft: false };
  });
  for (const other of others) events.nodeJoined(other);
  for (const other of others) events.nodeGone(other);
  for (const other of others) events.nodeJoined(other);
  cluster.clock.runFor(6_000);
  assert.equal(node.engine.state.nodes.names('active').length, 9_001);
  assert.equal(node.engine.stats().counters['tables.sync.failed'] ?? 0, 0);
});

slow('an initial sync finishes even if thousands of members disappear during it', () => {
  const cluster = new FakeCluster();
  const { engine } = cluster.start('a');
  const others = Array.from({ length: 5_000 }, (_, i) => {
    const address = { host: `10.1.${i >>> 8}.${i & 255}`, port: 7946 };
    return { name: `n${i}`, address, metadata: NONE, hasLeft: true };
  });
  for (const other of others) {
    engine.events.nodeJoined(other);
    engine.state.replica.attach(other.name, 'prod', 1);
  }
  // While this node that is not on the network may still answer, departed members are asked too.
  engine.events.nodeJoined(cluster.start('b').asClusterNode());
  cluster.stream = () => undefined;
  let ends = 0;
  engine.joinNetwork('prod', { done: () => (ends += 1) });
  cluster.clock.runFor(1);
  assert.equal(engine.stats().pendingSyncs, 8);
  for (const { name } of others)
    engine.state.replica.depart(engine.state.nodes.get(name) ?? assert.fail());
  for (const other of others) engine.events.nodeGone(other);
  cluster.clock.runFor(3_000);
  assert.deepEqual([engine.stats().counters['tables.sync.failed'], ends], [5_000, 1]);
});
