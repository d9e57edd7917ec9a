// What a sliding store of express-rate-limit reports above its limit.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ExpressStore, ExpressStoreOptions } from '../../../src/add-ons/rate-limit/index.ts';
import { expressStore } from '../../../src/add-ons/rate-limit/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { limiterOn } from './limiters.ts';

const WINDOW_MS = 5_000;
const SLIDING = { name: 'api', windowMs: WINDOW_MS, sliding: true };

/** Opens a store on each member, and waits for the start of a window. */
async function storesOf(
  world: World,
  init: Omit<Parameters<ExpressStore['init']>[0], 'windowMs'>,
  options: Partial<ExpressStoreOptions> = {},
): Promise<[ExpressStore, ...ExpressStore[]]> {
  const stores: ExpressStore[] = [];
  for (const { db } of world.nodes) {
    const network = db.network('web') ?? (await db.joinNetwork('web'));
    stores.push(expressStore(network, { name: 'api', sliding: true, ...options }));
    stores.at(-1)!.init({ windowMs: WINDOW_MS, ...init });
  }
  await world.sleep(2 * WINDOW_MS - (world.date % WINDOW_MS) + 10);
  return stores as [ExpressStore, ...ExpressStore[]];
}

/** Sends requests of one client to the members in turn. @returns their counts */
async function send(world: World, stores: ExpressStore[], requests: number): Promise<number[]> {
  const counts: number[] = [];
  for (let turn = 0; turn < requests; turn += 1) {
    counts.push(stores[turn % stores.length]!.increment('ann').totalHits);
    await world.sleep(50);
  }
  return counts;
}

for (const init of [{ limit: 0 }, { limit: '2' }, { limit: 2, skipSuccessfulRequests: true }]) {
  test(`with ${JSON.stringify(init)}, the count rises with each request at any member, until a reset`, async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const stores = await storesOf(world, init);
      const read = (): number[] => stores.map((store) => store.get('ann').totalHits);
      assert.deepEqual(await send(world, stores, 6), [1, 2, 3, 4, 5, 6]);
      assert.deepEqual(read(), [6, 6]);
      stores[0].resetKey('ann');
      await world.sleep(50);
      assert.deepEqual(read(), [0, 0]);
      assert.deepEqual(await send(world, stores, 5), [1, 2, 3, 4, 5]);
    });
  });
}

test('with a limit of 0 a store only counts, so every hit weighs on the next window', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const stores = await storesOf(world, { limit: 0, skipFailedRequests: true });
    await send(world, stores, 9);
    stores[0].decrement('ann');
    await world.sleep(1.5 * WINDOW_MS - (world.date % WINDOW_MS));
    assert.deepEqual(await send(world, stores, 2), [5, 6]);
  });
});

// @shows work-10
test('refused hits weigh neither on the next window, nor on admission, nor on consume()', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const stores = await storesOf(world, { limit: 2 });
    const limiter = await limiterOn(world.node('n1').db, SLIDING);
    await send(world, stores, 20);
    assert.equal(limiter.consume('ann', 2).hits, 3);
    await world.sleep(limiter.remainingMs + 10);
    assert.deepEqual(await send(world, stores, 3), [3, 4, 5]);
    await world.sleep(WINDOW_MS / 2);
    assert.equal(stores[0].get('ann').totalHits, 1);
    assert.deepEqual(await send(world, stores, 2), [2, 6]);
    limiter.reset('ann');
    assert.deepEqual(await send(world, stores, 3), [1, 2, 3]);
  });
});

test("the count rises above the middleware's limit if the store's own limit is lower", async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const stores = await storesOf(world, { limit: 4 }, { limit: () => 1 });
    assert.deepEqual(await send(world, stores, 4), [1, 5, 6, 7]);
  });
});

test('a refused hit that the middleware takes back is no longer reported by any member', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const stores = await storesOf(world, { limit: 1, skipFailedRequests: true });
    assert.deepEqual(await send(world, stores, 3), [1, 2, 3]);
    stores[0].decrement('ann');
    await world.sleep(50);
    assert.equal(stores[1]!.get('ann').totalHits, 2);
  });
});
