import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace, encodeNodeEvent, GOSSIP_TYPE, wrapGossip } from '../../../src/codec/index.ts';
import type { Pings } from '../../../src/memberlist/index.ts';
import { encode, FakeCluster, view } from '../../../testkit/peers/fake-membership.ts';

const at = (key: string) => ({ keyspace: asKeyspace('prod'), table: 't', key });

test('gossip about a crashed process does not affect the node that now has its address', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: 10_000 } });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  b.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(500);
  const crashed = { ...b.asClusterNode(), name: 'earlier' };
  a.engine.events.nodeJoined(crashed);
  assert.deepEqual(a.engine.state.nodes.names('active'), ['a', 'b', 'earlier']);
  assert.deepEqual(view(a), { k: 'v' });
  a.engine.events.nodeGone(crashed);
  assert.deepEqual(a.engine.state.nodes.names('active'), ['a', 'b']);
  assert.deepEqual(a.engine.state.nodes.names('left'), ['earlier'], 'it does not come back');
  assert.deepEqual(view(a), { k: 'v' });
});

test('a late leave event from an earlier process is undone if the member is still alive', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: 10_000 } });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  b.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(500);
  const inner = encodeNodeEvent({ kind: 'leave', time: 1_000, node: 'b' });
  a.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.nodeEvent, inner));
  assert.deepEqual(view(a), {});
  const pings: Pings = { ...a.pings, answers: (_peer, _options, done) => done(b.isUp) };
  Object.assign(a, { pings });
  cluster.clock.runFor(60_000);
  assert.deepEqual(view(a), { k: 'v' });
  assert.deepEqual(a.engine.peers('prod'), ['a', 'b']);
});

test('a leave that the membership layer confirms is not undone', () => {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  cluster.leave(b);
  cluster.clock.runFor(60_000);
  assert.deepEqual(a.engine.state.nodes.names('left'), ['b']);
  assert.equal(a.engine.stats().counters['tables.strays'], undefined);
});
