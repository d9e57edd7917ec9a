import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import { groupsOf } from '../../../../src/networkdb/replication/spread/groups.ts';
import { BareNode } from '../bare-node.ts';

const PROD = asKeyspace('prod');

test('a gossip ring and its groups are built again only when the members change', () => {
  const node = new BareNode();
  node.add(['a', 'b']);
  const ring = node.rings.of(PROD);
  assert.equal(node.rings.of(PROD), ring);
  assert.equal(groupsOf(ring, 'self'), groupsOf(ring, 'self'));
  node.state.replica.depart(node.record('a'));
  assert.deepEqual(node.rings.of(PROD).peers, ['b']);
});

test('a small network is one group whatever its zones, and no zone lists this node', () => {
  const node = new BareNode();
  node.add(['a']);
  node.add(['b'], { zone: 'far' });
  const ring = node.rings.of(PROD);
  assert.deepEqual(Object.fromEntries(ring.zones), { '': ['a'], far: ['b'] });
  assert.deepEqual(groupsOf(ring, 'self'), { ownGroup: ring.peers, others: [] });
});

test('nothing is kept of a network that this node has closed or never joined', () => {
  const node = new BareNode();
  node.add(['a']);
  node.attach('a', 'foreign');
  assert.equal(node.rings.of(PROD).grewAt, 0);
  node.state.attachments.dropOwn('prod');
  for (const keyspace of [PROD, asKeyspace('foreign')])
    assert.equal(node.rings.of(keyspace).grewAt, -Infinity);
});
