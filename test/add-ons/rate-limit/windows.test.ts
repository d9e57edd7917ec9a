// Windows and the date: sleep, wrong clocks, sliding, and limiters of the last release.
import assert from 'node:assert/strict';

import type * as RateLimit from '../../../src/add-ons/rate-limit/index.ts';
import type { RateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import type { SimNode } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';
import { HOUR, limiterOn, limitersOf } from './limiters.ts';

const WRONG_MS = 5.3 * HOUR.windowMs;

function assertFollows(node: SimNode, limiters: readonly RateLimiter[]): void {
  const leftMs = HOUR.windowMs - (node.db.node.clock.wallTime!() % HOUR.windowMs);
  for (const { remainingMs } of limiters) assert.ok(Math.abs(remainingMs - leftMs) < 50);
}

slow('the window has ended after the machine has slept', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const limiters = await limitersOf(world);
    for (const limiter of limiters) limiter.hit('ann', 100);
    await world.sleep(100);
    for (const node of world.nodes) node.setDateOffset(WRONG_MS);
    assert.equal(limiters[0].hit('ann'), 1);
    await world.sleep(3_000);
    assert.deepEqual(
      limiters.map((limiter) => limiter.get('ann')),
      [1, 1, 1],
    );
    assertFollows(world.node('n1'), limiters);
  });
});

slow('one clock that jumps moves no window and loses no hit', async () => {
  for (const offsetMs of [WRONG_MS, -WRONG_MS]) {
    await simulate({ seed: 2, nodes: 3 }, async (world) => {
      const limiters = await limitersOf(world);
      for (const limiter of limiters) limiter.hit('ann');
      await world.sleep(100);
      for (const [round, offset] of [offsetMs, 0].entries()) {
        world.node('n3').setDateOffset(offset);
        limiters[2].hit('ann');
        await world.sleep(3_000);
        for (const limiter of limiters) assert.equal(limiter.get('ann'), 4 + round);
        assertFollows(world.node('n1'), limiters);
      }
    });
  }
});

slow("a wrong clock's window ends with its process, its limiter or its error", async () => {
  const ends: ((node: SimNode, limiter: RateLimiter) => unknown)[] = [
    (node) => node.stop(),
    (_, limiter) => limiter.close(),
    (node) => node.setDateOffset(0),
  ];
  for (const end of ends) {
    await simulate({ seed: 3, nodes: 1 }, async (world) => {
      const [right] = await limitersOf(world);
      const node = await world.spawn({ dateOffsetMs: WRONG_MS });
      const wrong = await limiterOn(node.db);
      for (const limiter of [right, wrong]) limiter.hit('ann');
      await world.sleep(3_000);
      assert.deepEqual([right.get('ann'), wrong.get('ann')], [2, 2]);
      await end(node, wrong);
      await world.sleep(3_000);
      assert.equal(right.get('ann'), 2);
      assertFollows(world.node('n1'), [right]);
    });
  }
});

slow("with sliding, a burst across a window's end passes once, also at a new member", async () => {
  const options = { name: 'api', windowMs: 60_000, sliding: true };
  await simulate({ seed: 4, nodes: 2 }, async (world) => {
    const [a, b] = await limitersOf(world, options);
    const fixed = await limiterOn(world.node('n1').db, { ...options, sliding: false });
    await world.sleep(a.remainingMs - 1);
    a.hit('ann', 50);
    a.hit('bob', 9);
    await world.sleep(0.5);
    a.hit('ann', 50);
    await world.sleep(100);
    assert.deepEqual([a.get('ann'), b.get('ann'), fixed.get('ann')], [100, 100, 0]);
    b.reset('bob');
    const late = await limiterOn((await world.spawn()).db, options);
    await world.sleep(a.remainingMs - 30_000);
    assert.deepEqual([late.hit('ann'), late.get('bob'), a.get('bob')], [51, 0, 0]);
    await world.sleep(90_000);
    assert.equal(b.get('ann'), 0);
  });
});

slow(
  'limiters of the last release share counts and windows with those of today',
  needs(LAST_RELEASE),
  async () => {
    const released = await loadRelease<typeof RateLimit>(
      LAST_RELEASE,
      'add-ons/rate-limit/index.js',
    );
    for (const dateOffsetMs of [0, WRONG_MS, -WRONG_MS]) {
      await simulate({ seed: 5, nodes: 2 }, async (world) => {
        const [a, b] = await limitersOf(world, { ...HOUR, sliding: true });
        a.hit('ann', 2);
        const node = await world.spawn({ dateOffsetMs });
        const old = released.rateLimiter(await node.db.joinNetwork('web'), HOUR);
        old.hit('ann');
        await world.sleep(4_000);
        assert.deepEqual(
          [a, b, old].map((limiter) => limiter.get('ann')),
          [3, 3, 3],
        );
        assert.ok(Math.abs(old.remainingMs - a.remainingMs) < 50);
        await node.stop();
        await world.sleep(2_000);
        assertFollows(world.node('n1'), [a, b]);
      });
    }
  },
);
