// What a limiter sends while it takes hundreds of hits a second.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { RateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import { rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

/** No test sees the end of this window. */
const ENDLESS = { name: 'api', windowMs: 2 ** 40 };
/** A batch and a trip through the network, for a key that is far from its limit, and for any other. */
const SOON_MS = 30;
const NEAR_MS = 15;

type Scenario = (a: RateLimiter, b: RateLimiter, world: World) => Promise<void>;

/** Runs a scenario with two limiters, of which `a` takes a hit every 2 ms and has just sent a batch. */
async function withPair(scenario: Scenario): Promise<void> {
  await simulate({ nodes: 2 }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('web')));
    const [a, b] = networks.map((it) => rateLimiter(it, ENDLESS)) as [RateLimiter, RateLimiter];
    let visitors = 0;
    world.node('n1').every(2, () => a.consume(`visitor-${(visitors += 1)}`, 100));
    await world.sleep(700);
    a.consume('marker', 100);
    while (b.get('marker') === 0) await world.sleep(0.5);
    await scenario(a, b, world);
  });
}

slow(
  "a busy member's hits count elsewhere within a batch, also for a first refund or a lower limit",
  async () => {
    await withPair(async (a, b, world) => {
      for (const key of ['ann', 'ann', 'bob']) a.consume(key, 100);
      await world.sleep(SOON_MS);
      assert.equal(b.consume('ann', 2).isAllowed, false);
      b.refund('bob');
      await world.sleep(SOON_MS);
      assert.equal(a.get('bob'), 0);
    });
  },
);

test('a refund that overtakes a lone hit takes it back, and no later one', async () => {
  await withPair(async (a, b, world) => {
    a.consume('ann', 100);
    await world.sleep(SOON_MS);
    assert.equal(b.get('ann'), 0);
    for (const key of ['ann', 'bob']) b.refund(key);
    b.consume('bob', 100);
    await world.sleep(300);
    a.consume('bob', 100);
    await world.sleep(300);
    assert.deepEqual([a.get('ann'), b.get('ann'), a.get('bob'), b.get('bob')], [0, 0, 2, 2]);
  });
});

slow('a lone hit does not wait once a call has named a low limit', async () => {
  await withPair(async (a, b, world) => {
    a.consume('bob', 1);
    await world.sleep(NEAR_MS);
    a.consume('ann', 100);
    await world.sleep(SOON_MS);
    assert.equal(b.consume('ann', 1).isAllowed, false);
  });
});

slow(
  'hits leave with the shorter batch if their key is near its limit or fast, or has no limit',
  async () => {
    const ways: ((a: RateLimiter) => unknown)[] = [
      (a) => a.consume('ann', 10),
      (a) => Array.from({ length: 6 }, () => a.consume('ann', 100)),
      (a) => a.hit('ann'),
    ];
    for (const hit of ways) {
      await withPair(async (a, b, world) => {
        hit(a);
        await world.sleep(NEAR_MS);
        assert.equal(b.get('ann'), a.get('ann'), String(hit));
      });
    }
  },
);

slow(
  'a busy member whose keys are far from the limit, or over it, sends ten messages a second',
  async (t) => {
    await withPair(async (a, _, world) => {
      a.hit('bot', 101);
      await world.sleep(600);
      world.node('n1').every(2, () => a.hitAgainst(100, 'bot'));
      const send = t.mock.method(a.shared.exchange.sender, 'send');
      await world.sleep(1_000);
      assert.ok(send.mock.callCount() <= 10, `${send.mock.callCount()} messages`);
    });
  },
);

slow(
  'the last hits reach the others when a limiter closes, and when its node leaves or stops',
  async () => {
    const ends: ((a: RateLimiter, world: World) => unknown)[] = [
      (a) => a.close(),
      (_, world) => world.node('n1').db.network('web')!.leave(),
      (_, world) => world.node('n1').db.leave(),
      (_, world) => world.node('n1').db.stop(),
    ];
    for (const end of ends) {
      await withPair(async (a, b, world) => {
        a.consume('ann', 100);
        await end(a, world);
        await world.sleep(SOON_MS);
        assert.equal(b.get('ann'), 1, String(end));
      });
    }
  },
);

slow('a node that closes without a leave publishes its last hits first', async (t) => {
  await withPair(async (a, _, world) => {
    a.consume('ann', 100);
    const send = t.mock.method(a.shared.exchange.sender, 'send');
    await world.node('n1').db.close();
    assert.ok(send.mock.calls[0]?.arguments[2]?.some(([key]) => key === 'ann'));
  });
});
