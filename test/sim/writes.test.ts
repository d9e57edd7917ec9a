import assert from 'node:assert/strict';
import { test } from 'node:test';

import { measureWrites } from '../../sim/commands/writes.ts';

test('the measurement of writes shows that a longer batch is slower and cheaper', async () => {
  const load = { nodes: 2, perSecond: 10, route: 'gossip' } as const;
  const quick = await measureWrites({ ...load, batchMs: 0 });
  const cheap = await measureWrites({ ...load, batchMs: 500 });
  assert.ok(quick.slowestMs < 5 && cheap.slowestMs > 500, `${quick.slowestMs} ${cheap.slowestMs}`);
  assert.ok(cheap.packets < (2 / 3) * quick.packets, `${cheap.packets} ${quick.packets}`);
});
