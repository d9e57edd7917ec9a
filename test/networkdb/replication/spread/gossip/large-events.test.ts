import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  asKeyspace,
  decodeGossip,
  encodeNetworkEvent,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../../../../src/codec/index.ts';
import { encode, FakeCluster } from '../../../../../testkit/peers/fake-membership.ts';
import { slow } from '../../../../support/slow.ts';

const at = (key: string) => ({ keyspace: asKeyspace('prod'), table: 't', key });

/** Writes a large and a small value among six members. @returns the writer's counters */
function writeLarge(links: boolean): Readonly<Record<string, number>> {
  const cluster = new FakeCluster({ links, tables: { bulkSyncIntervalMs: false } });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd', 'e', 'f']);
  const [a] = nodes;
  assert.ok(a);
  a.engine.writer.create(at('big'), new Uint8Array(100_000).fill(7));
  a.engine.writer.create(at('small'), encode('s'));
  cluster.clock.runFor(500);
  for (const node of nodes) {
    assert.equal(node.get(at('big'))?.value.length, 100_000);
    assert.equal(node.get(at('small'))?.value.length, 1);
    assert.equal(node.engine.stats().queued.oversize, 0);
  }
  return a.engine.stats().counters;
}

// @shows convergence-14
test('a value too large for a packet reaches every member over links', () => {
  assert.equal(writeLarge(true)['tables.sent.overLinks'], 5);
});

slow('it reaches them by stream if no link opens', () => {
  assert.equal(writeLarge(false)['tables.sent.streams'], 5);
});

slow('members that join a network simultaneously receive large values from each other', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  cluster.startOn('prod', ['d', 'e']);
  const nodes = cluster.startAll(['a', 'b', 'c']);
  const [a] = nodes;
  assert.ok(a);
  cluster.clock.runFor(1_000);
  for (const node of nodes) node.engine.joinNetwork('prod');
  a.engine.writer.create(at('big'), new Uint8Array(10_000).fill(7));
  a.engine.writer.create(at('gone'), new Uint8Array(10_000).fill(7));
  a.engine.writer.set(at('gone'), encode('small'));
  cluster.clock.runFor(2_000);
  for (const node of nodes) {
    assert.equal(node.get(at('big'))?.value.length, 10_000, node.localName);
    assert.equal(node.get(at('gone'))?.value.length, 5, node.localName);
  }
});

test('large values that a joiner got by bulk sync are not sent again', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  for (let i = 0; i < 5; i += 1)
    a.engine.writer.create(at(`big${i}`), new Uint8Array(10_000).fill(i));
  cluster.clock.runFor(1_000);
  const before = a.engine.stats().counters;
  const late = cluster.start('late');
  cluster.join(late);
  late.engine.joinNetwork('prod');
  cluster.clock.runFor(3_000);
  assert.equal(late.engine.stats().entries, 5);
  const after = a.engine.stats().counters;
  assert.equal(after['tables.sent.bytes'], before['tables.sent.bytes']);
});

test('a large value is not sent to later members after its writer has left', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  b.engine.leaveNetwork('prod');
  cluster.clock.runFor(1_000);
  a.engine.writer.create(at('big'), new Uint8Array(10_000).fill(7));
  a.engine.leaveNetwork('prod');
  cluster.clock.runFor(1_000);
  a.engine.joinNetwork('prod');
  const send = a.sendStream.bind(a);
  const types = new Set<number>();
  a.sendStream = (node, message, done) => {
    types.add(decodeGossip(message).type);
    send(node, message, done);
  };
  b.engine.joinNetwork('prod');
  cluster.clock.runFor(1_000);
  assert.equal(b.get(at('big')), undefined);
  assert.deepEqual([...types], [GOSSIP_TYPE.bulkSync]);
});

test('a large value written right after rejoining a network reaches all members', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd']);
  const [a] = nodes;
  assert.ok(a);
  a.engine.leaveNetwork('prod');
  cluster.clock.runFor(1_000);
  // Delay the rejoin announcement so that the value overtakes it.
  const send = a.sendStream.bind(a);
  a.nudge = () => undefined;
  a.sendStream = (node, message, done) => {
    const isSync = decodeGossip(message).type === GOSSIP_TYPE.bulkSync;
    cluster.clock.schedule(isSync ? 50 : 0, () => {
      send(node, message, done);
    });
  };
  a.engine.joinNetwork('prod');
  a.engine.writer.create(at('big'), new Uint8Array(10_000).fill(7));
  cluster.clock.runFor(2_000);
  for (const node of nodes) {
    assert.equal(node.get(at('big'))?.value.length, 10_000, node.localName);
  }
});

test('a writer sends its entries to late joiners of Go two at a time', () => {
  const cluster = new FakeCluster({
    features: 'go',
    delayMs: 50,
    tables: { bulkSyncIntervalMs: false },
  });
  const [writer] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(writer);
  const joiners = cluster.startAll(Array.from({ length: 12 }, (_, i) => `late${i}`));
  writer.engine.writer.create(at('big'), new Uint8Array(10_000));
  cluster.clock.runFor(200);
  const served = new Set<unknown>();
  const streams = { open: 0, most: 0 };
  const send = writer.sendStream.bind(writer);
  writer.sendStream = (node, message, done) => {
    if (message.length > 10_000) served.add(node);
    streams.open += 1;
    streams.most = Math.max(streams.most, streams.open);
    send(node, message, (error) => {
      streams.open -= 1;
      done(error);
    });
  };
  // Only the writer hears of the joins, so no joiner asks for anything.
  writer.engine.clusterGossip.take = () => [];
  for (const { localName: node } of joiners) {
    const join = encodeNetworkEvent({ kind: 'join', time: 100, node, network: 'prod' });
    writer.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.networkEvent, join));
  }
  cluster.clock.runFor(2_000);
  assert.deepEqual({ served: served.size, most: streams.most }, { served: 12, most: 2 });
});
