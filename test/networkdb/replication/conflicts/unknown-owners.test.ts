// A live write that is older than a failed owner's entry must be visible on all members or on none.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeTableEventMessage } from '../../../../src/codec/index.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster, view } from '../../../../testkit/peers/fake-membership.ts';
import { MixedCluster } from '../../../../testkit/peers/go-node.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { fullOnly, slow } from '../../../support/slow.ts';
import { at, count } from './two-members.ts';

const views = (nodes: readonly FakeNode[]) => nodes.map((node) => view(node));
const timeOf = (node: FakeNode): number => node.engine.stats().clocks.table;

/** The operation that the failing node applies to the keys once its clock is ahead. */
type Deed = 'sets' | 'deletes';

interface Scene {
  readonly cluster: FakeCluster;
  readonly failed: FakeNode;
  readonly witnesses: readonly FakeNode[];
  readonly newcomer: FakeNode;
}

/** A node writes keys and crashes. A newcomer wrote the same keys earlier and has not joined yet. */
function scene(deed: Deed, keys: readonly string[] = ['k']): Scene {
  const cluster = new FakeCluster();
  const newcomer = cluster.start('new');
  newcomer.engine.joinNetwork('prod');
  for (const key of keys) newcomer.engine.writer.set(at(key), encode(`new ${key}`));
  const names = ['failed', 'w1', 'w2', 'w3'];
  const [failed, ...witnesses] = names.map((name) => cluster.start(name));
  assert.ok(failed);
  for (const node of witnesses) {
    cluster.introduce(node, failed);
    for (const other of witnesses) if (other !== node) cluster.introduce(node, other);
  }
  for (const node of [failed, ...witnesses]) node.engine.joinNetwork('prod');
  cluster.clock.runFor(5_000);
  while (timeOf(failed) <= timeOf(newcomer))
    failed.engine.writer.set(at('pace'), encode(`${timeOf(failed)}`));
  for (const key of keys) {
    failed.engine.writer.set(at(key), encode('failed'));
    if (deed === 'deletes') failed.engine.writer.delete(at(key));
  }
  cluster.clock.runFor(5_000);
  cluster.crash(failed);
  cluster.clock.runFor(5_000);
  assert.deepEqual(views(witnesses), [{}, {}, {}]);
  return { cluster, failed, witnesses, newcomer };
}

for (const [name, deed] of [
  // @shows convergence-17
  ['all members see an older write of a newcomer to a key that a failed node wrote', 'sets'],
  ['all members see an older write of a newcomer to a key that a failed node deleted', 'deletes'],
] as const) {
  slow(name, () => {
    const { cluster, witnesses, newcomer } = scene(deed);
    cluster.join(newcomer);
    cluster.clock.runFor(3_000);
    assert.deepEqual(views(witnesses), [{}, {}, {}], 'the older write is skipped at first');
    cluster.clock.runFor(37_000);
    const all = [newcomer, ...witnesses];
    assert.deepEqual(views(all), new Array(4).fill({ k: 'new k' }));
    assert.equal(count(newcomer, 'tables.rewrites.written'), 1);
    cluster.clock.runFor(600_000);
    assert.equal(count(newcomer, 'tables.rewrites.written'), 1, 'once is enough');
    for (const node of witnesses) assert.equal(count(node, 'tables.rewrites.forwarded'), 0);
  });
}

slow('a failed node that returns sees the rewritten value', () => {
  const { cluster, failed, witnesses, newcomer } = scene('sets');
  cluster.join(newcomer);
  cluster.clock.runFor(60_000);
  const again = cluster.start('failed', failed.address);
  again.engine.joinNetwork('prod');
  cluster.join(again);
  cluster.clock.runFor(60_000);
  assert.deepEqual(
    views([again, newcomer, ...witnesses]).map(({ k }) => k),
    new Array(5).fill('new k'),
  );
});

slow('a later write from an unknown node wins once that node is known', () => {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  a.engine.writer.set(at('k'), encode('of a'));
  cluster.clock.runFor(2_000);
  const late = cluster.start('late');
  cluster.introduce(late, b);
  cluster.pushPull(late, b, true);
  late.engine.joinNetwork('prod');
  cluster.clock.runFor(3_000);
  late.engine.writer.set(at('k'), encode('of late'));
  cluster.clock.runFor(25_000);
  assert.equal(view(a).k, 'of a');
  assert.equal(view(b).k, 'of late');
  cluster.introduce(late, a);
  cluster.clock.runFor(120_000);
  assert.deepEqual(views([a, b, late]), new Array(3).fill({ k: 'of late' }));
  assert.equal(count(a, 'tables.rewrites.written'), 0);
});

slow('an entry overwritten by a failed node is not restored if its owner knew that node', () => {
  const cluster = new FakeCluster();
  const [a, b, c] = cluster.startOn('prod', ['a', 'b', 'c']);
  assert.ok(a && b && c);
  a.engine.writer.set(at('k'), encode('of a'));
  cluster.clock.runFor(2_000);
  cluster.partition(['a']);
  cluster.clock.runFor(5_000);
  c.engine.writer.set(at('k'), encode('of c'));
  cluster.clock.runFor(1_000);
  cluster.crash(c);
  cluster.clock.runFor(5_000);
  cluster.heal();
  cluster.clock.runFor(120_000);
  assert.deepEqual(views([a, b]), [{}, {}]);
  assert.equal(count(a, 'tables.rewrites.written'), 0);
});

slow('an entry that its owner has since replaced or deleted is not rewritten', () => {
  for (const isDeleted of [false, true]) {
    const { cluster, witnesses, newcomer } = scene('sets');
    cluster.join(newcomer);
    cluster.clock.runFor(10_000);
    if (isDeleted) newcomer.engine.writer.delete(at('k'));
    else newcomer.engine.writer.set(at('k'), encode('newer'));
    cluster.clock.runFor(60_000);
    const expected = isDeleted ? {} : { k: 'newer' };
    assert.deepEqual(views([newcomer, ...witnesses]), new Array(4).fill(expected));
    assert.equal(count(newcomer, 'tables.rewrites.written'), 0);
  }
});

fullOnly('thousands of pending rewrites use bounded memory and all become visible', () => {
  const keys = Array.from({ length: 6_000 }, (_, i) => `k${i}`);
  const { cluster, witnesses, newcomer } = scene('sets', keys);
  cluster.join(newcomer);
  cluster.clock.runFor(20_000);
  assert.equal(newcomer.engine.stats().waitingRewrites, 4_096);
  assert.ok(count(newcomer, 'tables.rewrites.skipped') >= 1_904);
  cluster.clock.runFor(300_000);
  for (const seen of views([newcomer, ...witnesses])) {
    assert.equal(Object.keys(seen).length, keys.length);
  }
  assert.equal(newcomer.engine.stats().waitingRewrites, 0);
});

slow('two nodes that reject each other do not keep rewriting through a third', () => {
  const cluster = new FakeCluster();
  const [a, between, z] = ['a', 'between', 'z'].map((name) => cluster.start(name));
  assert.ok(a && between && z);
  for (const node of [a, z]) {
    cluster.introduce(node, between);
    cluster.pushPull(node, between, true);
  }
  for (const node of [a, between, z]) node.engine.joinNetwork('prod');
  cluster.clock.runFor(3_000);
  a.engine.writer.set(at('k'), encode('of a'));
  cluster.clock.runFor(2_000);
  z.engine.writer.set(at('k'), encode('of z'));
  cluster.clock.runFor(300_000);
  assert.deepEqual(views([a, between, z]), [{ k: 'of a' }, { k: 'of z' }, { k: 'of z' }]);
  assert.equal(count(a, 'tables.rewrites.written') + count(z, 'tables.rewrites.written'), 0);
});

/** A node overwrites an entry of `a` and fails. Node `e` is partitioned and never learns of that node. */
function strangers(deed: Deed): { cluster: FakeCluster; failed: FakeNode; nodes: FakeNode[] } {
  const cluster = new FakeCluster();
  const nodes = cluster.startOn('prod', ['a', 'b', 'e']);
  const [a, b] = nodes;
  assert.ok(a && b);
  a.engine.writer.set(at('k'), encode('of a'));
  cluster.clock.runFor(2_000);
  cluster.partition(['e']);
  cluster.clock.runFor(5_000);
  const failed = cluster.start('failed');
  for (const node of [a, b]) cluster.introduce(failed, node);
  cluster.pushPull(failed, a, true);
  failed.engine.joinNetwork('prod');
  cluster.clock.runFor(5_000);
  assert.equal(view(failed).k, 'of a');
  if (deed === 'sets') failed.engine.writer.set(at('k'), encode('of the failed'));
  else failed.engine.writer.delete(at('k'));
  cluster.clock.runFor(5_000);
  cluster.crash(failed);
  cluster.clock.runFor(5_000);
  assert.deepEqual(views([a, b]), [{}, {}]);
  cluster.heal();
  return { cluster, failed, nodes };
}

slow('a delete by a failed node also applies on a member that never knew that node', () => {
  const { cluster, nodes } = strangers('deletes');
  cluster.clock.runFor(90_000);
  assert.deepEqual(views(nodes), [{}, {}, {}]);
});

slow(
  'a key overwritten by a failed node stays hidden until that node returns, even on members that never knew the node',
  () => {
    const { cluster, failed, nodes } = strangers('sets');
    cluster.clock.runFor(90_000);
    assert.deepEqual(views(nodes), [{}, {}, {}]);
    const again = cluster.start('failed', failed.address);
    again.engine.joinNetwork('prod');
    again.engine.writer.set(at('k'), encode('again'));
    cluster.join(again);
    cluster.clock.runFor(90_000);
    assert.deepEqual(views([again, ...nodes]), new Array(4).fill({ k: 'again' }));
  },
);

test('an event with a huge forged owner name is not retained', () => {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  a.engine.writer.set(at('k'), encode('of a'));
  for (const [length, waiting] of [
    [100_000, 0],
    [1_000, 1],
  ] as const) {
    const event = { ...at('k'), kind: 'create', time: 1_000, owner: 'o'.repeat(length) } as const;
    const rest = { ...PLAIN, value: encode('forged'), residualReapSeconds: 600 };
    a.engine.events.onUserMessage(encodeTableEventMessage({ ...event, ...rest }), b.address);
    cluster.clock.runFor(1_000);
    assert.equal(a.engine.stats().waitingRewrites, waiting);
  }
});

test('an unknown owner does not hide a write from Go, because Go cannot rewrite it', () => {
  const cluster = new MixedCluster();
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  const go = cluster.startGo('go');
  assert.ok(a && b);
  cluster.clock.runFor(40_000);
  go.write('of go', 'v', ['a', 'b']);
  b.engine.writer.set(at('of b'), encode('v'));
  cluster.clock.runFor(2_000);
  assert.deepEqual(view(a), { 'of go': 'v', 'of b': 'v' });
  for (const key of ['of go', 'of b']) {
    const event = { ...at(key), kind: 'create', time: 1_000, owner: 'x' } as const;
    const rest = { ...PLAIN, value: encode('of x'), residualReapSeconds: 600 };
    a.engine.events.onUserMessage(encodeTableEventMessage({ ...event, ...rest }), b.address);
  }
  assert.deepEqual(view(a), { 'of go': 'v' });
});
