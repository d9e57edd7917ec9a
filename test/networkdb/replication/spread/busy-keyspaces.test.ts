import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import { BusyKeyspaces } from '../../../../src/networkdb/replication/spread/busy-keyspaces.ts';
import { BareNode } from '../bare-node.ts';

test('a burst makes only its own keyspace busy, and is forgotten when the network is closed', () => {
  const node = new BareNode();
  node.join('other');
  const busy = new BusyKeyspaces(node.state);
  const [prod, other] = [asKeyspace('prod'), asKeyspace('other')];
  assert.equal(Array.from({ length: 20 }, () => busy.count(prod)).indexOf(true), 8);
  assert.ok(!busy.count(other));
  node.state.attachments.dropOwn('prod');
  node.join('prod');
  assert.ok(!busy.count(prod));
});
