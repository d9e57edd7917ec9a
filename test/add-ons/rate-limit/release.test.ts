// What limiters and stores give back: timers, listeners and memory.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ExpressStore } from '../../../src/add-ons/rate-limit/index.ts';
import { expressStore, rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { fullOnly, slow } from '../../support/slow.ts';
import { HOUR, limiterOn } from './limiters.ts';

const SKIPPING = { windowMs: 5_000, limit: 1, skipSuccessfulRequests: true };

function isFreed(reference: WeakRef<object>): boolean {
  collectGarbage();
  return reference.deref() === undefined;
}

test('a store that is shut down leaves no timer, however many hits it had yet to drop', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { db, runtime } = world.node('n1');
    const store = expressStore(await db.joinNetwork('web'), { name: 'api', sliding: true });
    await world.sleep(100);
    const before = runtime.held()['timers'];
    store.init(SKIPPING);
    for (const key of ['ann', 'bob']) {
      store.increment(key);
      store.increment(key);
      store.decrement(key);
    }
    await store.shutdown();
    await world.sleep(1);
    assert.equal(runtime.held()['timers'], before);
  });
});

test('a limiter leaves no timer behind when its node closes', async () => {
  await simulate({ nodes: 1, checks: true }, async (world) => {
    (await limiterOn(world.node('n1').db)).hit('ann');
    // The checkers fail the simulation if a closed node still has a timer.
    await world.node('n1').close();
  });
});

slow('a node does not keep the counts of a closed limiter', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('web');
    const useBriefly = (): WeakRef<object> => {
      const limiter = rateLimiter(network, HOUR);
      void limiter.close();
      return new WeakRef(limiter.shared.windows);
    };
    const windows = useBriefly();
    await world.sleep(2_000);
    assert.ok(isFreed(windows));
  });
});

slow('a refusal does not keep the counts of its window for longer than the next one', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    const store = expressStore(await db.joinNetwork('web'), { name: 'api', sliding: true });
    store.init(SKIPPING);
    const limiter = await limiterOn(db, { name: 'api', windowMs: SKIPPING.windowMs });
    const window = new WeakRef(limiter.shared.windows.current());
    store.increment('ann');
    store.increment('ann');
    for (let count = 0; count < 3; count += 1) {
      await world.sleep(SKIPPING.windowMs);
      store.increment('bob');
    }
    assert.ok(isFreed(window));
    await store.shutdown();
  });
});

fullOnly('a flood of refused keys makes a store forget the earliest refusals', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('web');
    let limitOfAnn = 1;
    const limit = (key: string): number => (key === 'ann' ? limitOfAnn : 0);
    const store = expressStore(network, { name: 'api', sliding: true, limit }) as ExpressStore;
    store.init({ ...SKIPPING, limit: 10 });
    const isServed = (key: string): boolean => store.increment(key).totalHits <= 10;
    assert.deepEqual([isServed('ann'), isServed('ann')], [true, false]);
    // A refusal that the store remembers keeps its key out, whatever the key's limit has become.
    limitOfAnn = 10;
    assert.equal(isServed('ann'), false);
    for (let key = 0; key <= 200_000; key += 1) store.increment(`${key}`);
    assert.equal(isServed('ann'), true);
  });
});
