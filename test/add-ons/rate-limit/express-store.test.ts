// The store for express-rate-limit with fixed windows, and mistakes in its use. sliding.test.ts has sliding windows.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { expressStore } from '../../../src/add-ons/rate-limit/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { HOUR } from './limiters.ts';

test('a fixed store counts refused hits too, takes hits back, and need not know the limit', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    const warnings: string[] = [];
    db.on('warning', ({ message }) => warnings.push(message));
    const network = await db.joinNetwork('web');
    for (const limit of [1, () => 1]) {
      const store = expressStore(network, { name: typeof limit });
      store.init({ windowMs: HOUR.windowMs, limit, skipFailedRequests: true });
      const hits = [1, 2, 3].map(() => store.increment('ann').totalHits);
      store.decrement('ann');
      assert.deepEqual([...hits, store.get('ann').totalHits], [1, 2, 3, 2]);
    }
    await world.sleep(1);
    assert.deepEqual(warnings, []);
  });
});

test('a store refuses a limit that it would ignore, and a second rateLimit()', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('web');
    for (const options of [{ limit: () => 1 }, { limit: 5 as never, sliding: true }])
      assert.throws(() => expressStore(network, { name: 'api', ...options }), /limit must be/);
    const store = expressStore(network, { name: 'api' });
    store.init({ windowMs: 1_000 });
    assert.throws(() => store.init({ windowMs: 2_000 }), /needs a store of its own/);
  });
});
