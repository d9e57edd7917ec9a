// Correction 1: writes are totally ordered. In a cluster with Go nodes, owners rewrite colliding entries.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../src/codec/index.ts';
import { encodeCapabilities } from '../../../src/networkdb/index.ts';
import type { FakeNode } from '../../../testkit/peers/fake-membership.ts';
import { encode, view } from '../../../testkit/peers/fake-membership.ts';
import type { GoNode } from '../../../testkit/peers/go-node.ts';
import { MixedCluster } from '../../../testkit/peers/go-node.ts';
import { fullOnly, slow, smallOr } from '../../support/slow.ts';

/** Long enough for many rounds of bulk syncs. */
const LONG_MS = smallOr(300_000, 3_600_000);
const at = (key: string) => ({ keyspace: asKeyspace('prod'), table: 't', key });
/** Metadata of no kind that the tables know. It hides that a node runs Go, which disables rewrites. */
const DISGUISE = encodeCapabilities(0, new Uint8Array(0));

const count = (node: FakeNode, name: string): number => node.engine.stats().counters[name] ?? 0;
const written = (nodes: readonly FakeNode[]): number =>
  nodes.reduce((sum, node) => sum + count(node, 'tables.rewrites.written'), 0);

interface Mixed {
  readonly cluster: MixedCluster;
  readonly nodes: readonly FakeNode[];
  readonly go: readonly GoNode[];
  /** Returns each node's value for a key: our nodes first, then the Go nodes. */
  readonly values: (key?: string) => readonly (string | undefined)[];
}

function mixed(ours: readonly string[], goNames: readonly string[], metadata?: Uint8Array): Mixed {
  const cluster = new MixedCluster();
  const nodes = cluster.startOn('prod', ours);
  const go = goNames.map((name) => cluster.startGo(name, metadata?.slice()));
  cluster.clock.runFor(40_000);
  const values = (key = 'k'): readonly (string | undefined)[] => [
    ...nodes.map((node) => view(node)[key]),
    ...go.map((node) => node.view()[key]),
  ];
  return { cluster, nodes, go, values };
}

/** Sets all table clocks to the same time so that the next writes collide. */
function alignClocks({ nodes, go }: Mixed): void {
  const clockOf = (node: FakeNode): number => node.engine.stats().clocks.table;
  const time = Math.max(...nodes.map(clockOf), ...go.map((node) => node.tableClock)) + 10;
  for (const node of nodes) {
    while (clockOf(node) < time) {
      node.engine.writer.set(at(`of ${node.localName}`), encode(`${clockOf(node)}`));
    }
  }
  for (const node of go) node.tableClock = time;
}

/** Our first node and the first Go node write at the same Lamport time. Go does not gossip its write. */
function collide(m: Mixed, key = 'k'): void {
  const [node] = m.nodes;
  const [go] = m.go;
  assert.ok(node && go);
  alignClocks(m);
  go.write(key, 'of go', []);
  node.engine.writer.set(at(key), encode('of ours'));
}

for (const [name, rank] of [
  ['zulu', 'after'],
  ['alpha', 'before'],
] as const) {
  slow(`a collision with Go converges on our write when our name sorts ${rank} theirs`, () => {
    const apart = mixed([name, 'other'], ['go', 'go2'], DISGUISE);
    collide(apart);
    apart.cluster.clock.runFor(LONG_MS);
    const winner = name === 'zulu' ? 'of ours' : 'of go';
    const expected = [winner, winner, 'of go', 'of ours'];
    assert.deepEqual(apart.values(), expected, 'with Go the first arrival stays for ever');

    const together = mixed([name, 'other'], ['go', 'go2']);
    collide(together);
    together.cluster.clock.runFor(120_000);
    assert.deepEqual(new Set(together.values()), new Set(['of ours']));
    assert.equal(written(together.nodes), 1);
    together.cluster.clock.runFor(LONG_MS);
    assert.equal(written(together.nodes), 1, 'once is enough');
    // The writer must have seen the other write to rewrite. Other nodes see it only by chance.
    const [told, ...others] = together.nodes.map((node) => node.conflicts.length);
    assert.equal(told, 1, 'told once, however often it is met');
    assert.ok(others.every((count) => count <= 1));
  });
}

slow(
  'when two of our nodes collide in a mixed cluster, only the winner rewrites, and only once',
  () => {
    const setUp = (metadata?: Uint8Array): Mixed => {
      const m = mixed(['a', 'b', 'c'], ['go'], metadata);
      const [a, b] = m.nodes;
      assert.ok(a && b && m.go[0]);
      alignClocks(m);
      // The Go node receives only the losing write.
      m.go[0].isDeaf = (event) => event.owner === 'b';
      a.engine.writer.set(at('k'), encode('of a'));
      b.engine.writer.set(at('k'), encode('of b'));
      m.cluster.clock.runFor(500);
      m.go[0].isDeaf = null;
      m.cluster.clock.runFor(LONG_MS);
      return m;
    };
    assert.deepEqual(setUp(DISGUISE).values(), ['of b', 'of b', 'of b', 'of a']);
    const together = setUp();
    assert.deepEqual(together.values(), ['of b', 'of b', 'of b', 'of b']);
    assert.deepEqual(
      together.nodes.map((node) => count(node, 'tables.rewrites.written')),
      [0, 1, 0],
    );
  },
);

slow('many colliding writers in a mixed cluster converge after a few rewrites', () => {
  const setUp = (metadata?: Uint8Array): Mixed => {
    const m = mixed(['a', 'h', 'p', 'z'], ['go1', 'go2', 'go3'], metadata);
    alignClocks(m);
    for (const node of m.go) node.write('k', `of ${node.name}`);
    for (const node of m.nodes) node.engine.writer.set(at('k'), encode(`of ${node.localName}`));
    m.cluster.clock.runFor(LONG_MS);
    return m;
  };
  assert.ok(new Set(setUp(DISGUISE).values()).size > 1);
  const together = setUp();
  assert.equal(new Set(together.values()).size, 1, together.values().join());
  const [value = ''] = together.values();
  assert.match(value, /^of [ahpz]$/);
  assert.ok(written(together.nodes) <= 4, 'each of ours at most once');
});

slow('the next sync delivers a rewrite that gossip lost', () => {
  const m = mixed(['zulu', 'other'], ['go', 'go2']);
  let isLost = false;
  for (const node of m.go) node.isDeaf = () => isLost;
  collide(m);
  isLost = true;
  assert.ok(m.cluster.clock.runUntil(() => written(m.nodes) === 1, 120_000));
  m.cluster.clock.runFor(20_000);
  assert.equal(m.go[0]?.view()['k'], 'of go', 'the gossip of it is over');
  isLost = false;
  m.cluster.clock.runFor(120_000);
  assert.deepEqual(new Set(m.values()), new Set(['of ours']));
  assert.equal(written(m.nodes), 1);
});

test('a newer write cancels a pending rewrite', () => {
  const m = mixed(['zulu', 'other'], ['go']);
  const [zulu] = m.nodes;
  const [go] = m.go;
  assert.ok(zulu && go);
  collide(m);
  go.sync('zulu');
  m.cluster.clock.runFor(500);
  assert.equal(zulu.conflicts.length, 1);
  zulu.engine.writer.set(at('k'), encode('later'));
  m.cluster.clock.runFor(60_000);
  assert.deepEqual(new Set(m.values()), new Set(['later']));
  assert.equal(written(m.nodes), 0);
});

slow('a key is rewritten at most once per 30 s, and earlier rewrites are deferred', () => {
  const m = mixed(['zulu', 'other'], ['go']);
  const [go] = m.go;
  assert.ok(go);
  for (let i = 1; i <= 3; i += 1) {
    collide(m);
    go.sync('zulu');
    m.cluster.clock.runFor(4_000);
    assert.equal(written(m.nodes), 1, `${i}`);
  }
  assert.deepEqual(m.values(), ['of ours', 'of ours', 'of go']);
  m.cluster.clock.runFor(30_000);
  assert.equal(written(m.nodes), 2);
  assert.deepEqual(new Set(m.values()), new Set(['of ours']));
});

test('a node that sees the losing write forwards it to the winner once', () => {
  const m = mixed(['zulu', 'other'], ['go']);
  const [zulu, other] = m.nodes;
  const [go] = m.go;
  assert.ok(zulu && other && go);
  collide(m);
  m.cluster.clock.runFor(1_000);
  for (let i = 0; i < 5; i += 1) {
    go.sync('other');
    m.cluster.clock.runFor(50);
  }
  assert.equal(count(other, 'tables.rewrites.forwarded'), 1);
  assert.equal(zulu.conflicts.length, 1, 'it had not met the other write itself');
  m.cluster.clock.runFor(3_000);
  assert.equal(written(m.nodes), 1);
});

test('a delete that wins a collision is rewritten as a delete', () => {
  const m = mixed(['zulu', 'other'], ['go', 'go2']);
  const [zulu] = m.nodes;
  assert.ok(zulu);
  zulu.engine.writer.set(at('k'), encode('v'));
  m.cluster.clock.runFor(2_000);
  alignClocks(m);
  m.go[0]?.write('k', 'of go', ['go2']);
  zulu.engine.writer.delete(at('k'));
  m.cluster.clock.runFor(120_000);
  assert.deepEqual(new Set(m.values()), new Set([undefined]));
  assert.equal(written(m.nodes), 1);
});

slow('nothing is rewritten or forwarded on a network without Go nodes', () => {
  const m = mixed(['a', 'b', 'c'], []);
  alignClocks(m);
  for (const node of m.nodes) node.engine.writer.set(at('k'), encode(`of ${node.localName}`));
  m.cluster.clock.runFor(60_000);
  assert.deepEqual(m.values(), ['of c', 'of c', 'of c']);
  assert.equal(written(m.nodes), 0);
  for (const node of m.nodes) assert.equal(count(node, 'tables.rewrites.forwarded'), 0);
});

fullOnly('thousands of simultaneous collisions use bounded memory and all converge', () => {
  const m = mixed(['zulu'], ['go']);
  const [zulu] = m.nodes;
  const [go] = m.go;
  assert.ok(zulu && go);
  alignClocks(m);
  const keys = Array.from({ length: 6_000 }, (_, i) => `k${i}`);
  for (const key of keys) go.write(key, 'of go', []);
  for (const key of keys) zulu.engine.writer.set(at(key), encode('of ours'));
  go.sync('zulu');
  m.cluster.clock.runFor(900);
  assert.equal(zulu.engine.stats().waitingRewrites, 4_096);
  assert.ok(count(zulu, 'tables.rewrites.skipped') >= 1_904);
  m.cluster.clock.runFor(300_000);
  const [ours, gos] = [view(zulu), go.view()];
  for (const key of keys) assert.deepEqual([ours[key], gos[key]], ['of ours', 'of ours'], key);
  assert.equal(zulu.engine.stats().waitingRewrites, 0);
});

for (const [old, relation] of [
  ['a value before', 'lesser'],
  ['z value before', 'greater'],
] as const) {
  test(`a colliding write from before a restart is corrected on Go nodes (${relation} value)`, () => {
    const m = mixed(['a', 'b', 'c'], ['go', 'go2']);
    const [a] = m.nodes;
    assert.ok(a);
    for (const node of m.go) node.isDeaf = () => true;
    a.engine.writer.set(at('k'), encode('new'));
    const { table: time } = a.engine.stats().clocks;
    for (const node of m.go) {
      node.entries.set('k', { time, owner: 'a', isDeleted: false, value: old });
      node.isDeaf = null;
    }
    m.cluster.clock.runFor(120_000);
    assert.deepEqual(new Set(m.values()), new Set(['new']));
    assert.equal(count(a, 'tables.ghosts.entries'), 1, 'once is enough');
    assert.equal(written(m.nodes), 0);
  });
}

test('a node that sees colliding writes from two runs of an owner forwards them to that owner', () => {
  const m = mixed(['a', 'b'], ['go']);
  const [a, b] = m.nodes;
  const [go] = m.go;
  assert.ok(a && b && go);
  go.isDeaf = () => true;
  a.engine.writer.set(at('k'), encode('new'));
  m.cluster.clock.runFor(1_000);
  const { table: time } = a.engine.stats().clocks;
  go.entries.set('k', { time, owner: 'a', isDeleted: false, value: 'before' });
  go.isDeaf = null;
  go.sync('b', false);
  m.cluster.clock.runFor(5_000);
  assert.equal(count(b, 'tables.rewrites.forwarded'), 1);
  assert.deepEqual(m.values(), ['new', 'new', 'new']);
});
