import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import { BusyKeyspaces } from '../../../../src/networkdb/replication/spread/busy-keyspaces.ts';
import { VirtualClock } from '../../../../src/simulator/index.ts';

test('a burst makes only its own keyspace busy, and is forgotten when the network is closed', () => {
  const busy = new BusyKeyspaces({ clock: new VirtualClock() });
  const [prod, other] = [asKeyspace('prod'), asKeyspace('other')];
  assert.equal(Array.from({ length: 20 }, () => busy.count(prod)).indexOf(true), 8);
  assert.ok(!busy.count(other));
  busy.closeNetwork('prod');
  assert.ok(!busy.count(prod));
});
