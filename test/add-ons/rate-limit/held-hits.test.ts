// Which hits a busy limiter holds back, and what makes it send them.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type * as RateLimit from '../../../src/add-ons/rate-limit/index.ts';
import type { RateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import { expressStore, rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import { MESSAGES } from '../../../src/add-ons/rate-limit/message.ts';
import { NetworkThrottlerStorage } from '../../../src/drivers/nestjs-throttler/index.ts';
import type { Network } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { afterBatch, busyLimiters, ENDLESS, keepBusy, LIMIT, networksOf } from './busy.ts';

/** A batch and a trip through the network. */
const SOON_MS = 15;

type Pair = { a: RateLimiter; b: RateLimiter; world: World; stop(): void };

/** Runs a scenario with two busy limiters, of which `a` has just sent its hits. */
async function withPair(
  scenario: (pair: Pair) => Promise<void>,
  options: RateLimit.RateLimitOptions = ENDLESS,
): Promise<void> {
  await simulate({ nodes: 2 }, async (world) => {
    const { limiters, stop } = await busyLimiters(world, options);
    const [a, b] = limiters;
    await afterBatch(world, a, b);
    await scenario({ a, b, world, stop });
  });
}

async function seenSoon(world: World, limiter: RateLimiter, key = 'ann'): Promise<number> {
  await world.sleep(SOON_MS);
  return limiter.get(key);
}

/** Takes hits one by one, because a hit that costs more is never held. */
function consumeEach(limiter: RateLimiter, key: string, hits: number): void {
  for (let hit = 0; hit < hits; hit += 1) limiter.consume(key, LIMIT);
}

/** Counts the messages of a second in which n1 gets 200 hits. */
async function messagesPerSecond(
  start: (network: Network) => (key: string) => unknown,
): Promise<number> {
  const { value } = await simulate({ nodes: 2 }, async (world) => {
    const networks = await networksOf(world);
    const [take] = networks.map(start);
    await world.sleep(1_100);
    await keepBusy(world, [take!]);
    const { sender } = rateLimiter(networks[0]!, ENDLESS).shared.exchange;
    const send = sender.send.bind(sender);
    let count = 0;
    sender.send = (...args) => ((count += 1), send(...args));
    await world.sleep(1_000);
    return count;
  });
  return value;
}

const storeWith =
  (limit: unknown, sliding = false) =>
  (network: Network) => {
    const store = expressStore(network, { name: ENDLESS.name, sliding });
    store.init({ windowMs: ENDLESS.windowMs, limit });
    return (key: string) => store.increment(key);
  };

test('a busy limiter holds a hit that is far from its limit, for at most 100 ms', async () => {
  await withPair(async ({ a, b, world, stop }) => {
    stop();
    a.consume('ann', LIMIT);
    assert.equal(await seenSoon(world, b), 0);
    await world.sleep(100 - SOON_MS + 2);
    assert.equal(b.get('ann'), 1);
  });
});

test('a hit that costs more than 1 is not held, so a costly one elsewhere is refused', async () => {
  await withPair(async ({ a, b, world }) => {
    a.consume('ann', LIMIT, 2);
    await world.sleep(SOON_MS);
    assert.equal(b.consume('ann', LIMIT, LIMIT).isAllowed, false);
  });
});

slow('busy stores and throttlers that know their limit send ten messages a second', async () => {
  const throttler = (network: Network) => {
    const storage = new NetworkThrottlerStorage(network, [ENDLESS.windowMs], ENDLESS.name);
    void storage.increment('login', ENDLESS.windowMs, 3, 0, 'default');
    return (key: string) => storage.increment(key, ENDLESS.windowMs, LIMIT, 0, 'default');
  };
  const flooded = (network: Network) => {
    const take = storeWith(LIMIT)(network);
    for (let hit = 0; hit < 3 * LIMIT; hit += 1) take('eve');
    return () => take('eve');
  };
  for (const start of [storeWith(LIMIT), storeWith(LIMIT, true), throttler, flooded])
    assert.equal(await messagesPerSecond(start), 10);
});

slow('calls with a small or unknown limit send a hundred messages a second', async () => {
  const hitting = (network: Network) => {
    const limiter = rateLimiter(network, ENDLESS);
    return (key: string) => limiter.hit(key);
  };
  const stores = [
    storeWith(49),
    storeWith(0),
    storeWith(() => 1_000),
    storeWith(() => 1_000, true),
  ];
  for (const start of [hitting, ...stores]) assert.equal(await messagesPerSecond(start), 100);
});

slow(
  'a limiter holds nothing after a short burst, under a light load, or once its load has ended',
  async () => {
    await withPair(async ({ a, b, world, stop }) => {
      stop();
      await world.sleep(200);
      for (const [hits, gapMs] of [
        [1, 0],
        [400, 1],
        [100, 20],
      ] as const) {
        for (let hit = 0; hit < hits; hit += 1) {
          await world.sleep(gapMs);
          a.consume(`${hits}:${hit}`, LIMIT);
        }
        assert.equal(await seenSoon(world, b, `${hits}:${hits - 1}`), 1, `after ${hits} hits`);
        await world.sleep(310);
      }
    });
  },
);

slow('all members together hold at most a quarter of what a key has left', async () => {
  await withPair(async ({ a, b, world }) => {
    consumeEach(a, 'ann', 11);
    assert.equal(await seenSoon(world, b), 0);
    a.consume('ann', LIMIT);
    assert.equal(await seenSoon(world, b), 12);
  });
});

slow('a member sends its held hits when it hears that their key moves fast', async () => {
  await withPair(async ({ a, b, world }) => {
    a.consume('ann', LIMIT);
    b.consume('ann', LIMIT, 20);
    await world.sleep(SOON_MS);
    assert.equal(await seenSoon(world, b), 21);
  });
});

slow('a key that has moved fast is not held again for half a second', async () => {
  await withPair(async ({ a, b, world }) => {
    for (let hit = 0; hit < 12; hit += 1) a.consume('ann', LIMIT);
    assert.equal(await seenSoon(world, b), 12);
    a.consume('ann', LIMIT);
    assert.equal(await seenSoon(world, b), 13);
    await world.sleep(500);
    await afterBatch(world, a, b);
    a.consume('ann', LIMIT);
    assert.equal(await seenSoon(world, b), 13);
  });
});

slow('a key must be far from the limits of all calls, on all members', async () => {
  const calls = [
    (limiter: RateLimiter) => limiter.hit('bob'),
    (limiter: RateLimiter) => limiter.consume('bob', 5),
    (limiter: RateLimiter) => limiter.consume('bob', 50),
  ];
  for (const call of calls) {
    for (const caller of ['a', 'b'] as const) {
      await withPair(async ({ world, ...pair }) => {
        call(pair[caller]);
        await world.sleep(110);
        await afterBatch(world, pair.a, pair.b);
        consumeEach(pair.a, 'ann', 8);
        assert.equal(await seenSoon(world, pair.b), 8);
      });
    }
  }
});

slow(
  'a sliding limiter counts the previous window towards the distance, and holds nothing at its end',
  async () => {
    await withPair(
      async ({ a, b, world }) => {
        await world.sleep(a.remainingMs + 1);
        a.consume('ann', LIMIT, 95);
        await world.sleep(a.remainingMs - 95);
        for (const key of ['bob', 'eve', 'joe']) {
          a.consume(key, LIMIT);
          assert.equal(await seenSoon(world, b, key), 1);
        }
        await world.sleep(a.remainingMs + 20);
        await afterBatch(world, a, b);
        consumeEach(a, 'ann', 3);
        assert.equal(await seenSoon(world, b), a.get('ann'));
      },
      { name: 'api', windowMs: 2_000, sliding: true },
    );
  },
);

slow('a limiter holds nothing while keys share counters', async () => {
  await withPair(
    async ({ a, b, world, stop }) => {
      stop();
      await world.sleep(110);
      a.consume('bob', LIMIT);
      await world.sleep(SOON_MS);
      a.consume('ann', LIMIT);
      assert.equal(await seenSoon(world, b), a.get('ann'));
    },
    { ...ENDLESS, maxKeys: 10 },
  );
});

slow('refunds and resets leave at once, and a reset elsewhere ends held hits', async () => {
  await withPair(async ({ a, b, world }) => {
    a.consume('ann', LIMIT);
    b.reset('ann');
    assert.equal(await seenSoon(world, a), 0);
    await world.sleep(200);
    assert.deepEqual([a.get('ann'), b.get('ann')], [0, 0]);
    await afterBatch(world, a, b);
    consumeEach(a, 'ann', 3);
    a.refund('ann');
    assert.equal(await seenSoon(world, b), 2);
  });
});

slow('an idle member stops the holding with a call that changes no count', async () => {
  const calls = [
    (network: Network) => rateLimiter(network, ENDLESS).refund('bob'),
    (network: Network) => rateLimiter(network, ENDLESS).consume('bob', 5, 6),
    // A store knows its limit before its first request.
    storeWith(5),
  ];
  const seen: number[] = [];
  for (const call of calls) {
    await simulate({ nodes: 2 }, async (world) => {
      const [web, worker] = await networksOf(world);
      const [a, b] = [rateLimiter(web!, ENDLESS), rateLimiter(worker!, ENDLESS)];
      await world.sleep(1_100);
      await keepBusy(world, [(key) => a.consume(key, LIMIT)]);
      call(worker!);
      await world.sleep(SOON_MS);
      await afterBatch(world, a, b);
      a.consume('ann', LIMIT);
      seen.push(await seenSoon(world, b));
    });
  }
  assert.deepEqual(seen, [1, 1, 1]);
});

test('the first call with a lower limit misses held hits, and later ones do not', async () => {
  await withPair(async ({ a, b, world }) => {
    const allowed: boolean[] = [];
    for (const key of ['ann', 'bob']) {
      consumeEach(a, key, 5);
      await world.sleep(SOON_MS);
      allowed.push(b.consume(key, 5).isAllowed);
      await afterBatch(world, a, b);
    }
    assert.deepEqual(allowed, [true, false]);
  });
});

slow(
  'a member that refunds hits of others gets them in time, except for its first refund',
  async () => {
    await withPair(async ({ a, b, world }) => {
      const left: number[] = [];
      for (const key of ['ann', 'bob', 'eve']) {
        await afterBatch(world, a, b);
        a.consume(key, LIMIT);
        await world.sleep(30);
        b.refund(key);
        await world.sleep(200);
        left.push(a.get(key));
      }
      assert.deepEqual(left, [1, 0, 0]);
    });
  },
);

slow(
  'held hits reach the others when a limiter closes, and when its node leaves or stops',
  async () => {
    const ends: ((pair: Pair) => unknown)[] = [
      ({ a }: Pair) => a.close(),
      ({ world }: Pair) => world.node('n1').db.network('web')!.leave(),
      ({ world }: Pair) => world.node('n1').db.leave(),
      ({ world }: Pair) => world.node('n1').db.stop(),
    ];
    for (const end of ends) {
      await withPair(async (pair) => {
        pair.stop();
        pair.a.consume('ann', LIMIT);
        assert.equal(await seenSoon(pair.world, pair.b), 0);
        await end(pair);
        assert.equal(await seenSoon(pair.world, pair.b), 1, String(end));
      });
    }
  },
);

slow('a node that closes without a leave publishes its held hits first', async (t) => {
  await withPair(async ({ a, world, stop }) => {
    stop();
    a.consume('ann', LIMIT);
    const send = t.mock.method(a.shared.exchange.sender, 'send');
    await world.node('n1').db.close();
    assert.ok(send.mock.calls[0]?.arguments[2]?.some(([key]) => key === 'ann'));
  });
});

test('a message with malformed limits is refused', () => {
  const head = { kind: 'news', process: 'p', seq: 1, time: 1, rows: [] };
  const decode = (limits: unknown) =>
    MESSAGES.decode(Buffer.from(JSON.stringify({ ...head, limits })));
  assert.deepEqual(decode([50, 60.5]).limits, [50, 60.5]);
  for (const limits of [null, 50, [50], ['50', 60], [1, 2, 3]]) assert.throws(() => decode(limits));
});
