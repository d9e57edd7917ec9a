// Who is told directly of joins and leaves, and the bounds on those announcements.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeGossip, GOSSIP_TYPE } from '../../../../../src/codec/index.ts';
import { ClusterGossip } from '../../../../../src/networkdb/replication/spread/gossip/cluster-gossip.ts';
import { compoundParts } from '../../../../../testkit/peers/messages.ts';
import { BareNode, recipientsOf } from '../../bare-node.ts';
import { withLimits } from '../../inbound/bench.ts';

test("a node's leave goes directly to every member, and its join only by prompt gossip", () => {
  const node = new BareNode();
  node.add(['a', 'b']);
  node.list('elsewhere');
  const gossip = new ClusterGossip(node.state);
  gossip.announceNode('join', 1);
  assert.deepEqual(node.run(0), []);
  assert.deepEqual([gossip.length, node.nudgeCount], [1, 1]);
  gossip.announceNode('leave', 2);
  assert.deepEqual(recipientsOf(node.run(0)), ['a', 'b', 'elsewhere']);
});

test('beyond maxBytesPerSecond, joins of networks are only gossiped', () => {
  const node = new BareNode({ maxBytesPerSecond: 100 });
  node.add(['a']);
  node.join('second');
  node.attach('a', 'second');
  const gossip = new ClusterGossip(node.state);
  for (const network of ['prod', 'second']) gossip.announceNetwork('join', network, 1);
  assert.deepEqual(recipientsOf(node.run(0)), ['a']);
  assert.equal(gossip.length, 2);
});

test('announcements beyond maxQueuedEvents are dropped with a warning', () => {
  const node = new BareNode(withLimits({ maxQueuedEvents: 2 }));
  const gossip = new ClusterGossip(node.state);
  for (const network of ['x', 'y']) gossip.announceNetwork('join', network, 1);
  assert.deepEqual(node.warnings, []);
  gossip.announceNetwork('join', 'z', 1);
  assert.equal(gossip.length, 2);
  assert.deepEqual(node.warnings, ['WARN_LIMIT']);
});

test('a backlog of announcements goes as one message per packet, which fits', () => {
  const gossip = new ClusterGossip(new BareNode().state);
  const announce = (count: number): void => {
    for (let at = 0; at < count; at += 1) gossip.announceNetwork('join', `network-${at}`, 1);
  };
  announce(3);
  assert.equal(gossip.take(3, 1_400, true).length, 3);
  announce(500);
  let taken = 0;
  for (let limitBytes = 100; taken < 500; limitBytes += 37) {
    const [message = assert.fail(`only ${taken}`), ...others] = gossip.take(3, limitBytes, true);
    assert.deepEqual([others, message.length + 3 <= limitBytes], [[], true]);
    const { type, data } = decodeGossip(message);
    taken += type === GOSSIP_TYPE.compound ? [...compoundParts(data)].length : 1;
  }
  assert.equal(taken, 500);
});
