// Our nodes help their Go peers: they resend state that Go has dropped, sync with each Go node in turn,
// and relay events that Go leaves to its bulk syncs. The Go side is a model.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace, decodeBulkSync, decodeGossip, GOSSIP_TYPE } from '../../../src/codec/index.ts';
import type { TableContext } from '../../../src/networkdb/replica/context.ts';
import type { BulkSync, SyncDone } from '../../../src/networkdb/replication/sync/bulk-sync.ts';
import { GoPeers } from '../../../src/networkdb/go/go-peers.ts';
import type { FakeNode } from '../../../testkit/peers/fake-membership.ts';
import { encode, view } from '../../../testkit/peers/fake-membership.ts';
import type { GoNode } from '../../../testkit/peers/go-node.ts';
import { MixedCluster } from '../../../testkit/peers/go-node.ts';
import { slow } from '../../support/slow.ts';

const at = (key: string) => ({ keyspace: asKeyspace('prod'), table: 't', key });
const LARGE = 'L'.repeat(5_000);
/** Longer than any delay after a node returns, and shorter than the bulk sync interval. */
const SOON_MS = 10_000;

interface Scene {
  readonly cluster: MixedCluster;
  readonly ours: readonly FakeNode[];
  readonly theirs: readonly GoNode[];
}

/** Starts our nodes and Go nodes, each with one fully replicated write. */
function scene(
  names: readonly string[],
  goNames: readonly string[],
  o: {
    bulkSyncIntervalMs?: number;
    metadata?: Uint8Array<ArrayBuffer>;
  } = {},
): Scene {
  const { bulkSyncIntervalMs = false, metadata = new Uint8Array(0) } = o;
  const cluster = new MixedCluster({ tables: { bulkSyncIntervalMs } });
  const ours = cluster.startOn('prod', names);
  const theirs = goNames.map((name) => cluster.startGo(name, metadata));
  for (const { engine, localName } of ours) engine.writer.set(at(localName), encode('x'));
  for (const go of theirs) go.write(go.name, 'x');
  cluster.clock.runFor(3_000);
  const keys = [...names, ...goNames].sort();
  for (const go of theirs) assert.deepEqual(Object.keys(go.view()).sort(), keys);
  cluster.toGo.length = 0;
  return { cluster, ours, theirs };
}

test('a joiner that takes its copy from a Go node sends it no message of our own', () => {
  const cluster = new MixedCluster({});
  cluster.startOn('prod', ['a']);
  const joiners = ['b', 'c', 'd'].map((name) => cluster.start(name));
  for (const joiner of joiners) cluster.join(joiner);
  const theirs = ['go1', 'go2', 'go3'].map((name) => cluster.startGo(name));
  for (const go of theirs) go.write(go.name, 'x');
  for (const joiner of joiners) {
    joiner.engine.joinNetwork('prod');
    cluster.clock.runFor(3_000);
    assert.equal(Object.keys(view(joiner)).length, theirs.length);
  }
  assert.deepEqual(
    theirs.flatMap((go) => go.unknownTypes),
    [],
  );
});

/** A member fails and immediately returns on `ours`, while the Go nodes in `theirs` forget it. */
function failAndReturn(
  about: { name: string; clusterNode: Parameters<FakeNode['engine']['events']['nodeJoined']>[0] },
  o: { ours: readonly FakeNode[]; theirs: readonly GoNode[] },
): void {
  for (const go of o.theirs) go.forget(about.name);
  for (const { engine } of o.ours) {
    engine.events.nodeGone(about.clusterNode);
    engine.events.nodeJoined(about.clusterNode);
  }
}

const asNode = ({ name, address, metadata }: GoNode) => {
  return { name, clusterNode: { name, address, metadata, hasLeft: false } };
};

const syncsTo = ({ cluster }: Scene, to: string) =>
  cluster.toGo
    .filter((sent) => sent.to === to)
    .map(({ from, bytes }) => ({ from, ...decodeGossip(bytes) }))
    .filter(({ type }) => type === GOSSIP_TYPE.bulkSync)
    .map(({ from, data }) => ({ from, ...decodeBulkSync(data) }));

test('when one of our nodes returns, each Go node that forgot it is reminded once', () => {
  const all = scene(['a', 'b', 'c'], ['g1', 'g2', 'g3']);
  const [a, ...others] = all.ours;
  assert.ok(a !== undefined);
  failAndReturn(
    { name: 'a', clusterNode: a.asClusterNode() },
    { ours: others, theirs: all.theirs },
  );
  all.cluster.clock.runFor(SOON_MS);
  for (const go of all.theirs) {
    assert.equal(go.view()['a'], 'x', go.name);
    assert.ok(go.attached.has('a'));
    const told = syncsTo(all, go.name).filter(({ isRequest }) => !isRequest);
    assert.equal(told.length, 1, 'one of ours serves it');
  }
  const told = others.map(({ engine }) => engine.stats().counters['tables.sync.told'] ?? 0);
  assert.deepEqual(told.sort(), [1, 2]);
});

test('when a Go node returns, it and the other Go nodes get back the entries they forgot', () => {
  const all = scene(['a', 'b'], ['g1', 'g2']);
  const [g1, g2] = all.theirs as [GoNode, GoNode];
  for (const name of ['a', 'b', 'g2']) g1.forget(name);
  failAndReturn(asNode(g1), { ours: all.ours, theirs: [g2] });
  all.cluster.clock.runFor(SOON_MS);
  for (const go of all.theirs) {
    assert.deepEqual(Object.keys(go.view()).sort(), ['a', 'b', 'g1', 'g2'], go.name);
  }
});

test('Go nodes that hide and restore entries get no reminder', () => {
  const all = scene(['a', 'b'], ['g1'], { metadata: Uint8Array.of(1) });
  const [a, b] = all.ours as [FakeNode, FakeNode];
  failAndReturn({ name: 'a', clusterNode: a.asClusterNode() }, { ours: [b], theirs: [] });
  all.cluster.clock.runFor(SOON_MS);
  assert.deepEqual(syncsTo(all, 'g1'), []);
});

test('stopping a node cancels its pending reminders', () => {
  const all = scene(['a', 'b'], ['g1']);
  const [a, b] = all.ours as [FakeNode, FakeNode];
  failAndReturn({ name: 'a', clusterNode: a.asClusterNode() }, { ours: [b], theirs: all.theirs });
  all.cluster.clock.runFor(1_000);
  b.kill();
  all.cluster.clock.runFor(SOON_MS);
  assert.equal(all.theirs[0]?.view()['a'], undefined);
});

test('our nodes divide the Go nodes among them and each sync with one per round', () => {
  const intervalMs = 30_000;
  for (const [names, rounds] of [
    [['a'], 3],
    [['a', 'b', 'c'], 1],
  ] as const) {
    const all = scene(names, ['g1', 'g2', 'g3'], { bulkSyncIntervalMs: intervalMs });
    for (const go of all.theirs) go.write(`large of ${go.name}`, LARGE, []);
    all.cluster.clock.runFor((rounds + 1) * intervalMs);
    for (const node of all.ours) {
      for (const go of all.theirs) assert.equal(view(node)[`large of ${go.name}`], LARGE);
    }
  }
});

test('only one sync per Go node runs at a time', () => {
  const asked: string[] = [];
  const ends = new Map<string, SyncDone>();
  const goPeers = new GoPeers(
    {
      localName: 'a',
      attachments: { joinedNetworks: () => ['prod'], members: () => ['a', 'g1', 'g2'] },
      nodes: { get: (name: string) => ({ features: name.startsWith('g') ? null : 0 }) },
    } as unknown as TableContext,
    {
      request: (peer: string, _networks: unknown, _scope: unknown, done: SyncDone) => {
        asked.push(peer);
        ends.set(peer, done);
      },
    } as unknown as BulkSync,
  );
  for (let round = 0; round < 5; round += 1) goPeers.visit(new Set());
  assert.deepEqual(asked, ['g1', 'g2']);
  ends.get('g2')?.(null);
  goPeers.visit(new Set());
  goPeers.visit(new Set());
  assert.deepEqual(asked, ['g1', 'g2', 'g2']);
});

test('an oversized write from Go is relayed to all by the first of our nodes to receive it', () => {
  const all = scene(['a', 'b'], ['g1', 'g2']);
  const [g1, g2] = all.theirs as [GoNode, GoNode];
  g1.write('large', LARGE, []);
  g1.sync('a', true);
  all.cluster.clock.runFor(1_000);
  for (const node of all.ours) assert.equal(view(node)['large'], LARGE);
  assert.equal(g2.view()['large'], LARGE);
  const sent = all.ours.map(({ engine }) => engine.stats().counters['tables.oversize.events'] ?? 0);
  assert.deepEqual(sent, [1, 0], 'a node that received it by stream does not resend it');
  const back = all.cluster.toGo.filter(
    ({ to, bytes }) => to === 'g1' && bytes.length > LARGE.length,
  );
  const isSync = ({ bytes }: { bytes: Uint8Array }): boolean =>
    decodeGossip(bytes).type === GOSSIP_TYPE.bulkSync;
  assert.ok(back.every(isSync), 'its writer has it');
});

slow('packets to a Go node are limited to its queue size, and the rest goes by stream', () => {
  const all = scene(['a'], ['g1']);
  const [a] = all.ours as [FakeNode];
  const perBurst = 500;
  for (let i = 0; i < 10_000; i += 1) {
    a.engine.writer.set(at(`k${i}`), encode('v'.repeat(40)));
    if (i % perBurst === perBurst - 1) all.cluster.clock.runFor(20);
  }
  const packets = (): number =>
    all.cluster.toGo.filter(
      ({ bytes }) => decodeGossip(bytes).type === GOSSIP_TYPE.compound && bytes.length <= 1_400,
    ).length;
  assert.ok(packets() <= 2 * 128, `${packets()} packets in less than half a second`);
  all.cluster.clock.runFor(1_000);
  const arrived = (): number => Object.keys(all.theirs[0]?.view() ?? {}).length;
  assert.ok(arrived() >= 10_002 - perBurst, 'only the last burst may be too small for a stream');
  const before = packets();
  all.cluster.clock.runFor(10_000);
  assert.ok(packets() - before <= 10 * 128 + 128);
  assert.equal(arrived(), 10_002);
});

slow('each write in a long sequence reaches a Go node within 20 ms', () => {
  const all = scene(['a'], ['g1']);
  const [a] = all.ours as [FakeNode];
  for (let i = 0; i < 1_000; i += 1) {
    a.engine.writer.set(at(`k${i}`), encode('v'));
    all.cluster.clock.runFor(5);
    const view = all.theirs[0]?.view() ?? {};
    if (i >= 4) assert.equal(view[`k${i - 4}`], 'v', `write ${i - 4}`);
  }
});

test("a Go node loses the entry of a member's former process, although it cannot reach the new one", () => {
  const all = scene(['moved', 'other'], ['g1'], { bulkSyncIntervalMs: 30_000 });
  const { cluster } = all;
  const [go] = all.theirs as [GoNode];
  const deliver = cluster.deliver.bind(cluster);
  cluster.deliver = (from, to, ...rest) =>
    to === 'moved' ? undefined : deliver(from, to, ...rest);
  go.entries.set('former', { time: 1, owner: 'moved', isDeleted: false, value: 'v' });
  go.sync('other');
  cluster.clock.runFor(120_000);
  assert.deepEqual(
    [go.view()['former'], ...all.ours.map((it) => view(it)['former'])],
    [undefined, undefined, undefined],
  );
});
