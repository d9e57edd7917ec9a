import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Keyspace } from '../../../../src/codec/index.ts';
import { asKeyspace, GOSSIP_TYPE, wrapGossip } from '../../../../src/codec/index.ts';
import type { Change } from '../../../../src/networkdb/index.ts';
import { Network, utf8 } from '../../../../src/networkdb/index.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { encodeTableEvent } from '../../../../testkit/peers/messages.ts';
import { slow } from '../../../support/slow.ts';

/*
 * When an owner fails, returns or leaves, reads change atomically and watches are notified in slices.
 */

const COUNT = 3_000;

function withEntries(count: number): { cluster: FakeCluster; a: FakeNode; b: FakeNode } {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startOn('n', ['a', 'b']);
  assert.ok(a && b);
  for (let i = 0; i < count; i += 1) a.engine.writer.set(at(i), encode('v'));
  cluster.clock.runUntil(() => b.tableSize('n', 't') === count, 30_000);
  assert.equal(b.tableSize('n', 't'), count);
  return { cluster, a, b };
}

const at = (i: number): { keyspace: Keyspace; table: string; key: string } => ({
  keyspace: asKeyspace('n'),
  table: 't',
  key: `k${String(i).padStart(5, '0')}`,
});

/** Synchronously notifies `b` that `a` is gone. `find` does the opposite, and skips the comparison of its entries. */
const lose = ({ a, b }: { a: FakeNode; b: FakeNode }, hasLeft = false): void => {
  b.engine.events.nodeGone(a.asClusterNode(hasLeft));
};
const find = ({ a, b }: { a: FakeNode; b: FakeNode }): void => {
  b.engine.events.nodeJoined(a.asClusterNode());
  b.engine.state.replica.show(a.localName);
};

// @shows lifetimes-1
test('an owner of 3,000 entries fails and returns atomically, and watches are notified in slices', () => {
  const { cluster, a, b } = withEntries(COUNT);
  const watch = b.watch();
  const { slices } = b.engine.stats();
  for (const [change, size] of [
    [lose, 0],
    [find, COUNT],
  ] as const) {
    const told = watch.bufferedCount;
    change({ a, b });
    // Reads see the whole change, while the watch has only the first slice.
    assert.equal(b.tableSize('n', 't'), size);
    assert.equal([...b.entries('n', 't')].length, size);
    assert.equal(watch.bufferedCount - told, 128);
    cluster.clock.runFor(0);
    assert.equal(watch.bufferedCount - told, COUNT);
  }
  const after = b.engine.stats().slices;
  assert.ok(after.largestItems <= 128);
  assert.ok(after.slices - slices.slices >= (2 * (COUNT - 128)) / 128);
});

slow('a slice covers fewer entries when there are many watchers', () => {
  const { cluster, a, b } = withEntries(COUNT);
  const watches = Array.from({ length: 64 }, () => b.watch());
  const before = b.engine.stats().slices;
  lose({ a, b });
  const [first] = watches;
  assert.equal(first?.bufferedCount, 16);
  cluster.clock.runFor(0);
  assert.equal(first.bufferedCount, COUNT);
  const { slices, largestBytes } = b.engine.stats().slices;
  assert.ok(slices - before.slices >= COUNT / 16 - 1);
  assert.ok(largestBytes <= 65_536);
});

// @shows reads-6
test('changes made while a failure is being reported are delivered after it', async () => {
  const { cluster, a, b } = withEntries(COUNT);
  const watch = b.watch({}, { local: true });
  lose({ a, b });
  // The key already reads as free and can be created, although the watch has not seen its delete.
  const last = at(COUNT - 1);
  b.engine.writer.create(last, encode('mine'));
  const late = b.watch({}, { local: true });
  cluster.clock.runFor(0);
  b.engine.stop();
  const heard = await readAll(cluster, watch);
  const about = heard.filter((change) => 'key' in change && change.key === last.key);
  assert.deepEqual(
    about.map((change) => change.kind),
    ['create', 'delete', 'create'],
  );
  assert.equal(heard.length, 2 * COUNT + 1);
  // A watch opened in between sees only the new state.
  const found = await readAll(cluster, late);
  assert.deepEqual(
    found.map((change) => [change.kind, 'key' in change ? change.key : '']),
    [['create', last.key]],
  );
});

slow('closing while a failure is being reported still delivers every change', async () => {
  const { cluster, a, b } = withEntries(COUNT);
  const watch = b.watch();
  lose({ a, b });
  b.engine.stop();
  assert.equal((await readAll(cluster, watch)).length, 2 * COUNT);
});

slow('a flapping node cannot grow the notification backlog without bound', () => {
  const { cluster, a, b } = withEntries(COUNT);
  const watch = b.watch({}, { overflow: 'resync' });
  // 400 times 3,000 changes, without a turn of the loop in between.
  for (let i = 0; i < 200; i += 1) {
    lose({ a, b });
    find({ a, b });
  }
  const { slices } = b.engine.stats().slices;
  cluster.clock.runFor(0);
  // The backlog is capped at 1,048,576 changes.
  assert.ok((b.engine.stats().slices.slices - slices) * 128 <= 1_048_576 + 128);
  assert.ok(watch.bufferedCount <= 65_536);
});

// @shows lifetimes-3
test('entry retention restarts at each failure of the owner', () => {
  const cluster = new FakeCluster({ tables: { reapEntryMs: 60_000 } });
  const [a, b] = cluster.startOn('n', ['a', 'b']);
  assert.ok(a && b);
  a.engine.writer.set(at(1), encode('v'));
  cluster.clock.runFor(500);
  a.kill();
  lose({ a, b });
  cluster.clock.runFor(40_000);
  find({ a, b });
  assert.equal(b.tableSize('n', 't'), 1);
  cluster.clock.runFor(40_000);
  // Visible entries do not age.
  assert.equal(b.tableSize('n', 't'), 1);
  lose({ a, b });
  cluster.clock.runFor(50_000);
  assert.equal(b.engine.stats().hidden, 1);
  cluster.clock.runFor(20_000);
  assert.equal(b.engine.stats().hidden, 0);
  find({ a, b });
  assert.equal(b.tableSize('n', 't'), 0);
});

test('an entry received while its owner is failed has its own retention, for that failure only', () => {
  const cluster = new FakeCluster({ tables: { reapEntryMs: 60_000 } });
  const [a, b] = cluster.startOn('n', ['a', 'b']);
  assert.ok(a && b);
  a.kill();
  lose({ a, b });
  cluster.clock.runFor(30_000);
  const event = { ...at(1), kind: 'create', time: 50, owner: 'a', value: encode('v') } as const;
  const inner = encodeTableEvent({ ...event, network: event.keyspace, residualReapSeconds: 0 });
  b.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.tableEvent, inner));
  assert.deepEqual([b.engine.stats().hidden, b.tableSize('n', 't')], [1, 0]);
  cluster.clock.runFor(45_000);
  assert.equal(b.engine.stats().hidden, 1);
  find({ a, b });
  assert.equal(b.tableSize('n', 't'), 1);
  // Its first retention period has passed, but the next failure starts a full new one.
  cluster.clock.runFor(30_000);
  lose({ a, b });
  cluster.clock.runFor(40_000);
  assert.equal(b.engine.stats().hidden, 1);
  cluster.clock.runFor(30_000);
  assert.equal(b.engine.stats().hidden, 0);
});

test('an iteration in progress still returns the entries of an owner that leaves', () => {
  const { a, b } = withEntries(10);
  const table = new Network(a.engine, 'own').table('t', utf8());
  table.set('k', 'v');
  const walk = b.entries('n', 't');
  walk.next();
  lose({ a, b }, true);
  assert.equal([...walk].length, 9);
  assert.equal([...b.entries('n', 't')].length, 0);
});

async function readAll(cluster: FakeCluster, watch: AsyncIterable<Change>): Promise<Change[]> {
  const heard: Change[] = [];
  const state = { isOver: false };
  const reading = (async () => {
    for await (const change of watch) heard.push(change);
    state.isOver = true;
  })();
  while (!state.isOver) {
    await new Promise((resolve) => setImmediate(resolve));
    cluster.clock.runFor(0);
  }
  await reading;
  return heard;
}
