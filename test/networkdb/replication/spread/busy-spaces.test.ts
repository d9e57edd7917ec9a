import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asSpace } from '../../../../src/codec/index.ts';
import { BusySpaces } from '../../../../src/networkdb/replication/spread/busy-spaces.ts';
import { VirtualClock } from '../../../../src/simulator/index.ts';

test('a burst makes only its own space busy, and is forgotten when the network is closed', () => {
  const busy = new BusySpaces({ clock: new VirtualClock() });
  const [prod, other] = [asSpace('prod'), asSpace('other')];
  assert.equal(Array.from({ length: 20 }, () => busy.count(prod)).indexOf(true), 8);
  assert.ok(!busy.count(other));
  busy.closeNetwork('prod');
  assert.ok(!busy.count(prod));
});
