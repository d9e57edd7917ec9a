import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import { groupsOf } from '../../../../src/networkdb/replication/spread/groups.ts';
import { BareNode } from '../bare-node.ts';

const PROD = asKeyspace('prod');

test('an audience and its groups are built again only when the members change', () => {
  const node = new BareNode();
  node.add(['a', 'b']);
  const audience = node.audiences.of(PROD);
  assert.equal(node.audiences.of(PROD), audience);
  assert.equal(groupsOf(audience, 'self'), groupsOf(audience, 'self'));
  node.state.replica.depart(node.record('a'));
  assert.deepEqual(node.audiences.of(PROD).peers, ['b']);
});

test('a small network is one group whatever its zones, and no zone lists this node', () => {
  const node = new BareNode();
  node.add(['a']);
  node.add(['b'], { zone: 'far' });
  const audience = node.audiences.of(PROD);
  assert.deepEqual(Object.fromEntries(audience.zones), { '': ['a'], far: ['b'] });
  assert.deepEqual(groupsOf(audience, 'self'), { ownGroup: audience.peers, others: [] });
});

test('nothing is kept of a network that this node has closed or never joined', () => {
  const node = new BareNode();
  node.add(['a']);
  node.attach('a', 'foreign');
  assert.equal(node.audiences.of(PROD).grewAt, 0);
  node.state.attachments.dropOwn('prod');
  for (const keyspace of [PROD, asKeyspace('foreign')])
    assert.equal(node.audiences.of(keyspace).grewAt, -Infinity);
});
