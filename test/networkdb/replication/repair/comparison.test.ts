// The time and the bytes that a repair or a join takes.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  asKeyspace,
  BulkSyncWriter,
  decodeGossip,
  GOSSIP_TYPE,
} from '../../../../src/codec/index.ts';
import { comparisonBytes } from '../../../../src/networkdb/replication/compare/client.ts';
import { rangeTo, WHOLE_KEYSPACE } from '../../../../src/networkdb/replication/compare/ranges.ts';
import { SyncWalk } from '../../../../src/networkdb/replication/sync/sync-content.ts';
import { select } from '../../../../src/networkdb/replication/sync/sync-selection.ts';
import type { FakeClusterOptions, FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster, view } from '../../../../testkit/peers/fake-membership.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { slow } from '../../../support/slow.ts';

const at = (key: string) => ({ keyspace: asKeyspace('prod'), table: 't', key });

/** Starts members without probes, so that each test decides who hears which checksum. */
function scene(count: number, options: FakeClusterOptions = {}) {
  const cluster = new FakeCluster({
    ...options,
    tables: { ...options.tables, bulkSyncIntervalMs: false },
  });
  const names = Array.from({ length: count }, (_, i) => `n${i}`);
  const nodes = cluster.startOn('prod', names) as [FakeNode, FakeNode, ...FakeNode[]];
  cluster.clock.runFor(5_000);
  const total = (name: string): number =>
    nodes.reduce(
      (sum, { engine }) => sum + engine.state.counters.get(`tables.comparisons.${name}`),
      0,
    );
  /** Lets the writes so far count as stable. */
  const settle = (): void => {
    for (let i = 0; i < 2; i += 1) {
      cluster.clock.runFor(1_000);
      for (const { engine, localName } of nodes) {
        const peer = localName === 'n0' ? 'n1' : 'n0';
        engine.events.probeAnswered(peer, engine.events.probedBy(peer));
      }
    }
  };
  return { cluster, nodes, total, settle };
}

/** Stores a write at some members, without gossip. The first of them owns it. */
function store(holders: readonly [FakeNode, ...FakeNode[]], key: string, value = 'x'): void {
  const [{ engine, localName: owner }] = holders;
  const version = {
    ...PLAIN,
    time: engine.state.tableClock.increment(),
    owner,
    isDeleted: false,
    value,
  };
  for (const holder of holders) holder.engine.state.replica.write(at(key), version, 0, 'remote');
}

function probe(prober: FakeNode, target: FakeNode): void {
  prober.engine.events.probeAnswered(
    target.localName,
    target.engine.events.probedBy(prober.localName),
  );
}

function joinLate(cluster: FakeCluster): FakeNode {
  const late = cluster.start('late');
  cluster.join(late);
  return late;
}

// @shows saving-34
slow(
  'one repair spreads to all members without further probes, and each gets the entry once',
  () => {
    const { cluster, nodes, total, settle } = scene(12);
    // As after a partition, the write is ahead of the other members' clocks.
    nodes[0].engine.state.tableClock.witness(10_000);
    store([nodes[0]], 'k');
    settle();
    probe(nodes[1], nodes[0]);
    cluster.clock.runFor(800);
    assert.deepEqual([total('fetched'), total('sent')], [11, 11]);
  },
);

test('a member that returns during a repair is compared right after it', () => {
  const { cluster, nodes, settle } = scene(3, { delayMs: 10 });
  const [a, b, c] = nodes as [FakeNode, FakeNode, FakeNode];
  store([c], 'k');
  settle();
  a.engine.events.nodeGone(c.asClusterNode());
  a.engine.events.probeAnswered(b.localName, new Uint8Array(8).fill(1));
  cluster.clock.runFor(501);
  assert.deepEqual(view(a), {});
  a.engine.events.nodeJoined(c.asClusterNode());
  cluster.clock.runFor(200);
  assert.deepEqual(view(a), { k: 'x' });
});

// @shows saving-33
slow('scattered overwrites cost few checksums and no stale versions, whichever side probes', () => {
  for (const isLaggingProber of [true, false]) {
    const { cluster, nodes, total, settle } = scene(2);
    const [a, b] = nodes;
    for (let i = 0; i < 2_000; i += 1) store(nodes, `k${i}`);
    for (let i = 0; i < 2_000; i += 20) store([a], `k${i}`, 'y');
    settle();
    if (isLaggingProber) probe(b, a);
    else probe(a, b);
    cluster.clock.runFor(5_000);
    assert.deepEqual([total('fetched'), total('sent')], [100, 100]);
    assert.ok(total('bytes') < 3_000, `${total('bytes')} bytes`);
  }
});

test('an entry is fetched even from a member that stays behind', () => {
  const { cluster, nodes, settle } = scene(2);
  const [a, b] = nodes;
  for (let i = 0; i < 600; i += 1) store([a], `k${i}`);
  store([b], 'rare');
  settle();
  b.engine.repairs.hurry = () => undefined;
  probe(a, b);
  cluster.clock.runFor(4_000);
  assert.equal(view(a)['rare'], 'x');
});

slow('any lost packet delays a repair by a fraction of a second', () => {
  for (let lost = 1; lost <= 6; lost += 1) {
    const { cluster, nodes, total, settle } = scene(2);
    for (let i = 0; i < 100; i += 1) store(i === 50 ? [nodes[0]] : nodes, `k${i}`);
    settle();
    const send = cluster.packet.bind(cluster);
    let count = 0;
    cluster.packet = (from, to, bytes) => {
      const isComparison = decodeGossip(bytes).type === GOSSIP_TYPE.comparison;
      if (!isComparison || (count += 1) !== lost) send(from, to, bytes);
    };
    probe(nodes[1], nodes[0]);
    cluster.clock.runFor(800);
    assert.deepEqual([total('fetched'), total('sent')], [1, 1], `packet ${lost}`);
  }
});

test('requests that are resent on a slow path get their entries once', () => {
  const { cluster, nodes, total, settle } = scene(2, { delayMs: 300 });
  cluster.clock.runFor(5_000);
  store([nodes[0]], 'k');
  settle();
  probe(nodes[1], nodes[0]);
  cluster.clock.runFor(10_000);
  assert.deepEqual([total('fetched'), total('sent')], [1, 1]);
});

// @shows saving-28
slow('a joiner opens one stream if the other members confirm its copy', async () => {
  const { cluster, nodes } = scene(12);
  for (const node of nodes) node.engine.writer.set(at(node.localName), encode('x'));
  cluster.clock.runFor(5_000);
  const late = joinLate(cluster);
  const sizes: number[] = [];
  late.engine.joinNetwork('prod', { done: () => sizes.push(late.engine.stats().entries) });
  await cluster.sleep(100);
  assert.deepEqual([sizes, late.sent.streams], [[12], 1]);
});

test('a joiner notices a stalled copy although other entries keep arriving', () => {
  const { cluster, nodes } = scene(3);
  for (const node of nodes) store([node], node.localName, 'old');
  const late = joinLate(cluster);
  const send = late.sendStream.bind(late);
  late.sendStream = () => {
    late.sendStream = send;
  };
  late.engine.joinNetwork('prod');
  for (let i = 0; i < 12; i += 1) {
    nodes[0].engine.writer.set(at(`k${i}`), encode('new'));
    cluster.clock.runFor(100);
  }
  assert.equal(Object.values(view(late)).filter((value) => value === 'old').length, 2);
});

slow('an answer still includes a key that is overwritten meanwhile', () => {
  const { cluster, nodes } = scene(2);
  const [a, b] = nodes;
  for (let i = 0; i < 1_000; i += 1) store(i === 0 ? [a, b] : [a], `k${i}`);
  const content = { peer: b.localName, networks: ['prod'], scope: 'own' } as const;
  const before = view(a);
  const walk = new SyncWalk(a.engine.state, content, select(a.engine.state, content).lists);
  const chunk = new BulkSyncWriter(
    { node: a.localName, networks: ['prod'] },
    { atMost: 1e6, isLikely: false },
  );
  const steps = walk.fill(chunk, 1e6);
  for (let i = 0; i < 990; i += 1) steps.next();
  store([a], 'k999', 'overwritten');
  Array.from(steps);
  b.engine.inbound.message(chunk.finish({ time: 1, isRequest: false }));
  cluster.clock.runFor(1);
  assert.deepEqual(view(b), before);
});

test('repairs go on after an answer with an impossible settled time', () => {
  const { cluster, nodes, settle } = scene(2);
  const [a, b] = nodes;
  store([b], 'k');
  settle();
  const answer = { isAnswer: true, hasEntries: true, settled: 2n ** 63n };
  a.engine.inbound.message(comparisonBytes(b.engine.state, answer), b.address);
  probe(a, b);
  cluster.clock.runFor(800);
  assert.deepEqual(view(a), { k: 'x' });
});

test('copies of a request that is still being compared take no further slots', () => {
  const { cluster, nodes, total, settle } = scene(2);
  const [a, b] = nodes;
  for (let i = 0; i < 1_000; i += 1) store([a], `k${i}`);
  settle();
  const keyspaces = [{ name: asKeyspace('prod'), ranges: [rangeTo(WHOLE_KEYSPACE.upTo, 'ids')] }];
  const request = comparisonBytes(b.engine.state, { number: 99, settled: 1, keyspaces });
  for (let i = 0; i < 10; i += 1) a.engine.inbound.message(request, b.address);
  assert.deepEqual([a.engine.state.slices.length, total('refused')], [1, 0]);
  cluster.clock.runFor(100);
  assert.equal(total('sent'), 1_000);
});

test('the entries of a repair do not end the join of another network', async () => {
  const { cluster, nodes } = scene(2, { delayMs: 10 });
  const [a, b] = nodes;
  // Nothing tells `a` that `b` is on the second network.
  cluster.packet = () => undefined;
  cluster.partition([b.localName]);
  b.engine.joinNetwork('second');
  b.engine.writer.set({ ...at('k'), keyspace: asKeyspace('second') }, encode('x'));
  cluster.clock.runFor(100);
  cluster.heal();
  b.engine.state.tableClock.witness(10_000);
  store([b], 'missed');
  const missed = b.engine.state.store.get(asKeyspace('prod'), 't', 'missed');
  assert.ok(missed !== undefined);
  const seen: unknown[] = [];
  a.engine.joinNetwork('second', { done: () => seen.push(view(a, 'second')) });
  // The join dials `b` once its packets have gone unanswered. A repair is on its way at that moment too.
  for (let waitedMs = 0; waitedMs < 1_500; waitedMs += 5) {
    b.engine.repairs.server.send(a.localName, [missed]);
    await cluster.sleep(5);
  }
  assert.deepEqual(seen, [{ k: 'x' }]);
});

test('without packets, steady writes cause one comparison per member and round', () => {
  const { cluster, nodes, total } = scene(4);
  cluster.packet = () => undefined;
  for (const { engine } of nodes) engine.repairs.round();
  for (let i = 0; i < 50; i += 1) {
    for (const node of nodes) store([node], node.localName, `${i}`);
    cluster.clock.runFor(20);
  }
  assert.equal(total('begun'), nodes.length);
});

test('without packets, one round fetches an entry from a member that is behind', () => {
  const { cluster, nodes } = scene(2);
  const [a, b] = nodes;
  cluster.packet = () => undefined;
  for (let i = 0; i < 600; i += 1) store([a], `k${i}`);
  store([b], 'rare');
  a.engine.repairs.round();
  cluster.clock.runFor(100);
  assert.equal(view(a)['rare'], 'x');
});

test('the checksum of empty tables takes one byte, and still reveals a difference', () => {
  const { cluster, nodes, settle } = scene(2);
  const [a, b] = nodes;
  assert.equal(a.engine.events.probedBy(b.localName).length, 1);
  store([b], 'k');
  settle();
  probe(a, b);
  cluster.clock.runFor(800);
  assert.deepEqual(view(a), { k: 'x' });
});

// @shows saving-33
test('during writes, only the second differing checksum starts a comparison', () => {
  const { cluster, nodes, total, settle } = scene(2);
  const [a, b] = nodes;
  store([b], 'missed');
  settle();
  for (const begun of [0, 1]) {
    probe(a, b);
    store(nodes, `written ${begun}`);
    cluster.clock.runFor(500);
    assert.equal(total('begun'), begun);
    cluster.clock.runFor(500);
  }
  assert.equal(view(a)['missed'], 'x');
});
