// Clients that retry, or send too much, at three members. The fixed window is the yardstick.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ExpressStore, ExpressStoreOptions } from '../../../src/add-ons/rate-limit/index.ts';
import { expressStore } from '../../../src/add-ons/rate-limit/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { limiterOn, limitersOf } from './limiters.ts';

const WINDOW_MS = 5_000;
const WINDOWS = 12;
const SLIDING = { name: 'api', windowMs: WINDOW_MS, sliding: true };

async function storeOf(
  world: World,
  init: Omit<Parameters<ExpressStore['init']>[0], 'windowMs'>,
  options: Partial<ExpressStoreOptions> = {},
): Promise<ExpressStore> {
  const { db } = world.node('n1');
  const network = db.network('web') ?? (await db.joinNetwork('web'));
  const store = expressStore(network, { name: 'api', sliding: true, ...options });
  store.init({ windowMs: WINDOW_MS, ...init });
  return store;
}

for (const sliding of [false, true]) {
  const kind = sliding ? 'sliding' : 'fixed';

  slow(
    `in a ${kind} window, a client that waits as long as it is told is served at any member`,
    async () => {
      await simulate({ seed: 1, nodes: 3 }, async (world) => {
        const limiters = await limitersOf(world, { ...SLIDING, sliding });
        const client = async ([limit, cost]: readonly [number, number]): Promise<void> => {
          const endsAt = world.now + 5 * WINDOW_MS;
          let refusals = 0;
          for (let turn = 0, hasWaited = false; world.now < endsAt; turn += 1) {
            const { isAllowed, retryAfterMs } = limiters[turn % 3]!.consume(limit, limit, cost);
            assert.ok(isAllowed || !hasWaited, `refused again at a limit of ${limit}`);
            hasWaited = !isAllowed;
            refusals += Number(hasWaited);
            await world.sleep(isAllowed ? 40 : retryAfterMs);
          }
          assert.ok(refusals >= 4);
        };
        const clients = [
          [1, 1],
          [2, 1],
          [7, 3],
          [20, 1],
        ] as const;
        await Promise.all(clients.map(client));
      });
    },
  );

  slow(
    `in a ${kind} window, steady overload is served 90 % of the limit or more, and no more than the limit`,
    async () => {
      await simulate({ seed: 2, nodes: 3 }, async (world) => {
        const limiters = await limitersOf(world, { ...SLIDING, sliding });
        await world.sleep(limiters[0].remainingMs);
        const client = async ([limit, load]: readonly [number, number]): Promise<void> => {
          let served = 0;
          for (let turn = 0; turn < WINDOWS * limit * load; turn += 1) {
            served += Number(limiters[turn % 3]!.consume(`${limit} ${load}`, limit).isAllowed);
            await world.sleep(WINDOW_MS / limit / load);
          }
          const share = served / WINDOWS / limit;
          assert.ok(share >= 0.9 && share <= 1, `${share} of ${limit}, at ${load} times that`);
        };
        const clients = [
          [50, 1.02],
          [10, 2],
          [1, 3],
          [3, 20],
        ] as const;
        await Promise.all(clients.map(client));
      });
    },
  );
}

test('consume() counts no hit that is too large, and refuses a limit that is no number', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const limiter = await limiterOn(world.node('n1').db, SLIDING);
    const never = { isAllowed: false, hits: 3, retryAfterMs: WINDOW_MS };
    assert.deepEqual(limiter.consume('ann', 2, 3), never);
    assert.deepEqual(limiter.consume('ann', Infinity), {
      isAllowed: true,
      hits: 1,
      retryAfterMs: 0,
    });
    for (const limit of [undefined, '5', NaN, -1])
      assert.throws(() => limiter.consume('ann', limit as never), { code: 'ERR_ARGUMENT_INVALID' });
  });
});

test('a sliding store of express-rate-limit serves a client at the time that it names', async () => {
  for (const isFunction of [false, true]) {
    await simulate({ nodes: 1 }, async (world) => {
      const limit = (): number => 1;
      const store = await (isFunction
        ? storeOf(world, { limit }, { limit })
        : storeOf(world, { limit: 1 }));
      assert.equal(store.increment('ann').totalHits, 1);
      for (let round = 0; round < 3; round += 1) {
        const { totalHits, resetTime } = store.increment('ann');
        assert.equal(totalHits, isFunction ? Number.MAX_SAFE_INTEGER : 2);
        await world.sleep(resetTime.getTime() - world.date);
        assert.equal(store.increment('ann').totalHits, 1);
      }
    });
  }
});

test('a sliding store warns if it cannot know the limit', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const warnings: string[] = [];
    world.node('n1').db.on('warning', ({ message }) => warnings.push(message));
    await storeOf(world, { limit: 1 });
    await storeOf(world, { limit: () => 1 }, { limit: () => 1 });
    await world.sleep(1);
    assert.equal(warnings.length, 0);
    await storeOf(world, { limit: () => 1 });
    await world.sleep(1);
    assert.match(warnings.join(), /give expressStore\(\) the option limit/);
  });
});

test('taking back a refused request frees no place, and taking back a served one does', async () => {
  for (const skip of ['skipFailedRequests', 'skipSuccessfulRequests']) {
    await simulate({ nodes: 1 }, async (world) => {
      const store = await storeOf(world, { limit: 1, [skip]: true });
      store.increment('ann');
      for (let round = 0; round < 3; round += 1) {
        assert.equal(store.increment('ann').totalHits, 2);
        store.decrement('ann');
      }
      store.increment('ann');
      await world.sleep(2 * WINDOW_MS);
      store.increment('ann');
      store.decrement('ann');
      assert.equal(store.get('ann').totalHits, 0);
    });
  }
});

test('a hit that the store does not count is above any limit of the middleware', async () => {
  for (const limit of [4, () => 4]) {
    await simulate({ nodes: 1 }, async (world) => {
      const store = await storeOf(world, { limit }, { limit: () => Promise.resolve(2) });
      const next = async () => (await Promise.resolve(store.increment('ann'))).totalHits;
      assert.deepEqual([await next(), await next(), (await next()) > 4], [1, 2, true]);
    });
  }
});

slow(
  'a success that overlapped a refusal is dropped on all members when its window ends',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const store = await storeOf(world, { limit: 1, skipSuccessfulRequests: true });
      const other = await limiterOn(world.node('n2').db, SLIDING);
      await world.sleep(other.remainingMs + 100);
      store.increment('ann');
      store.increment('ann');
      store.decrement('ann');
      await world.sleep(other.remainingMs - 100);
      assert.equal(other.get('ann'), 1);
      await world.sleep(200);
      assert.equal(other.get('ann'), 0);
      // It is dropped once, so a later hit keeps its weight.
      store.increment('ann');
      await world.sleep(WINDOW_MS);
      assert.equal(store.increment('ann').totalHits, 2);
    });
  },
);

test('a success that overlapped a refusal in the next window is taken back at once', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const store = await storeOf(world, { limit: 1, skipSuccessfulRequests: true });
    const limiter = await limiterOn(world.node('n1').db, SLIDING);
    store.increment('ann');
    await world.sleep(limiter.remainingMs + 100);
    assert.equal(store.increment('ann').totalHits, 2);
    store.decrement('ann');
    assert.equal(limiter.get('ann'), 0);
  });
});

slow(
  "taking back a hit of the previous window leaves another member's hit in this one",
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const store = await storeOf(world, { limit: 3, skipSuccessfulRequests: true });
      const other = await limiterOn(world.node('n2').db, SLIDING);
      store.increment('ann');
      await world.sleep(other.remainingMs + 100);
      other.hit('ann');
      await world.sleep(100);
      store.decrement('ann');
      // By now a hit of the previous window would weigh nothing.
      await world.sleep(other.remainingMs - 100);
      assert.equal(other.get('ann'), 1);
    });
  },
);

test("refused hits still count after their window's end, until their client may retry", async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const store = await storeOf(world, { limit: 1, skipSuccessfulRequests: true });
    const limiter = await limiterOn(world.node('n1').db, SLIDING);
    store.increment('ann');
    store.increment('ann');
    await world.sleep(limiter.remainingMs + 100);
    assert.equal(store.increment('ann').totalHits, 3);
  });
});

test('with skipFailedRequests, refusals that are taken back leave the previous window its weight', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const store = await storeOf(world, { limit: 1, skipFailedRequests: true });
    const limiter = await limiterOn(world.node('n1').db, SLIDING);
    store.increment('ann');
    for (const waitMs of [0, limiter.remainingMs + 100, 100]) {
      await world.sleep(waitMs);
      assert.equal(store.increment('ann').totalHits, 2);
      store.decrement('ann');
    }
  });
});

test('refused hits count until their client may retry, or until any member resets the key', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const store = await storeOf(world, { limit: 1, skipSuccessfulRequests: true });
    const other = await limiterOn(world.node('n2').db, SLIDING);
    await world.sleep(other.remainingMs + 100);
    const hits = () => [1, 2, 3].map(() => store.increment('ann').totalHits);
    assert.deepEqual(hits(), [1, 2, 3]);
    await world.sleep(store.increment('ann').resetTime.getTime() - world.date);
    assert.deepEqual(hits(), [1, 2, 3]);
    await world.sleep(100);
    other.reset('ann');
    await world.sleep(100);
    assert.deepEqual(hits(), [1, 2, 3]);
  });
});

test('a hit can be taken back after its window has ended', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const store = await storeOf(world, { limit: 3, skipSuccessfulRequests: true });
    const limiter = await limiterOn(world.node('n1').db, SLIDING);
    const { resetTime } = store.increment('ann');
    limiter.hit('bob');
    await world.sleep(limiter.remainingMs + 100);
    assert.ok(resetTime.getTime() > world.date, 'the middleware would not take it back');
    store.decrement('ann');
    assert.deepEqual([limiter.get('ann'), limiter.refund('bob')], [0, 0]);
  });
});

test('a sliding limit serves evenly spaced requests that stay over half a hit per window below it', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const limiter = await limiterOn(world.node('n1').db, SLIDING);
    const client = async (limit: number): Promise<void> => {
      for (let turn = 0; turn < 30 * limit; turn += 1) {
        assert.ok(limiter.consume(limit, limit).isAllowed, `refused at a limit of ${limit}`);
        await world.sleep(WINDOW_MS / (limit - 0.51));
      }
    };
    await Promise.all([1, 2, 5].map(client));
  });
});

test('a store without a name is refused at once, not at each request', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('web');
    assert.throws(() => expressStore(network, {} as never), /name is required/);
  });
});
