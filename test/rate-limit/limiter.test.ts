import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDB } from '../../src/index.ts';
import { json } from '../../src/index.ts';
import type { RateLimiter, RateLimitOptions } from '../../src/rate-limit/index.ts';
import { rateLimiter } from '../../src/rate-limit/index.ts';
import type { SimNode, World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';

const HOUR = { name: 'api', windowMs: 3_600_000 };

async function limiterOn(db: NetworkDB, options: RateLimitOptions = HOUR): Promise<RateLimiter> {
  const limiter = rateLimiter(db.network('web') ?? (await db.joinNetwork('web')), options);
  await limiter.ready;
  return limiter;
}

async function limitersOf(
  world: World,
  options?: RateLimitOptions,
): Promise<[RateLimiter, RateLimiter, RateLimiter]> {
  const limiters: RateLimiter[] = [];
  for (const { db } of world.nodes) limiters.push(await limiterOn(db, options));
  await world.sleep(100);
  // Start early in a window.
  if (limiters[0]!.remainingMs < 600_000) await world.sleep(limiters[0]!.remainingMs);
  return limiters as [RateLimiter, RateLimiter, RateLimiter];
}

test('a limit passes in full behind a sticky balancer, and then holds on every member', async () => {
  await simulate({ seed: 1, nodes: 3, checks: true }, async (world) => {
    const [a, b, c] = await limitersOf(world);
    const passed = Array.from({ length: 150 }, () => a.hit('ann')).filter((hits) => hits <= 100);
    assert.equal(passed.length, 100);
    await world.sleep(50);
    assert.deepEqual([b.hit('ann'), c.get('ann'), c.get('bob')], [151, 150, 0]);
    assert.equal(b.refund('ann', 51), 100);
    await world.sleep(50);
    assert.equal(c.get('ann'), 100);
    c.reset('ann');
    await world.sleep(50);
    assert.deepEqual([a.hit('ann', 2), b.refund('ann')], [2, 0]);
    await world.sleep(50);
    assert.equal(c.get('ann'), 2);
  });
});

test('counts start again in the next window', async () => {
  await simulate({ seed: 2, nodes: 3 }, async (world) => {
    const [a, b] = await limitersOf(world, { name: 'api', windowMs: 5_000 });
    a.hit('ann', 7);
    await world.sleep(b.remainingMs - 20);
    assert.equal(b.get('ann'), 7);
    await world.sleep(40);
    assert.deepEqual([a.get('ann'), b.hit('ann')], [0, 1]);
  });
});

test("a dead member's hits count on, also for members that start later, and after every member was replaced", async () => {
  await simulate({ seed: 3, nodes: 3 }, async (world) => {
    for (const limiter of await limitersOf(world)) {
      for (let i = 0; i < 1_000; i += 1) limiter.hit(`k${i}`);
    }
    await world.sleep(100);
    for (const [at, node] of [...world.nodes].entries()) {
      node.crash();
      const limiter = await limiterOn((await world.restart(node)).db);
      await world.sleep(3_000);
      assert.deepEqual([limiter.hit('k0'), limiter.get('k999')], [4 + at, 3]);
      await world.sleep(100);
    }
  });
});

test('a member that starts just as another goes gets its hits from the rest', async () => {
  const ends: Record<string, (world: World, node: SimNode) => unknown> = {
    leave: (_, node) => node.stop(),
    vanish: (world, node) => world.partition([[node]]),
    restart: async (world, node) => limiterOn((await world.restart(node)).db),
  };
  for (const [how, end] of Object.entries(ends)) {
    await simulate({ seed: 11, nodes: 3 }, async (world) => {
      const [a] = await limitersOf(world);
      a.hit('ann', 5);
      await world.sleep(100);
      const network = await (await world.spawn({})).db.joinNetwork('web');
      const late = rateLimiter(network, HOUR);
      await end(world, world.node('n1'));
      await world.until(() => late.get('ann') === 5, { what: `the hits after a ${how}` });
    });
  }
});

test('hits and resets from the last moments before a leave count', async () => {
  await simulate({ seed: 8, nodes: 3 }, async (world) => {
    const [a, b, c] = await limitersOf(world);
    const [first, second] = world.nodes;
    c.hit('bob', 9);
    await world.sleep(100);
    a.hit('ann', 5);
    a.reset('bob');
    await first!.stop();
    assert.deepEqual([c.get('ann'), c.get('bob')], [5, 0]);

    // These take several turns to send, and the leave comes after the first.
    const keys = Array.from({ length: 3_000 }, (_, at) => `k${at}`);
    for (const key of keys) b.hit(key);
    await new Promise<void>((resolve) => second!.db.node.clock.afterPendingInput(resolve));
    await second!.stop();
    assert.equal(keys.filter((key) => c.get(key) === 1).length, keys.length);
  });
});

test('limiters of one name on one member share their counts, until the last is closed', async () => {
  await simulate({ seed: 9, nodes: 2 }, async (world) => {
    const [a, b] = await limitersOf(world);
    const admin = await limiterOn(world.nodes[0]!.db);
    assert.deepEqual([a.hit('ann'), admin.hit('ann')], [1, 2]);
    admin.reset('ann');
    await admin.close();
    await admin.close();
    assert.equal(a.hit('ann'), 1);
    await world.sleep(100);
    assert.equal(b.hit('ann'), 2);
    a.hit('ann');
    await a.close();
    await world.sleep(100);
    assert.deepEqual([a.get('ann'), b.get('ann')], [2, 3]);
    const reopened = await limiterOn(world.nodes[0]!.db);
    await world.sleep(100);
    assert.equal(reopened.get('ann'), 3);
  });
});

test('refunds of the same hits on several members leave no credit', async () => {
  await simulate({ seed: 10, nodes: 3 }, async (world) => {
    const limiters = await limitersOf(world);
    const [a, b] = limiters;
    a.hit('ann', 4);
    await world.sleep(100);
    for (const limiter of limiters) limiter.refund('ann', 4);
    await world.sleep(100);
    assert.deepEqual([a.hit('ann'), a.hit('ann')], [1, 2]);
    await world.sleep(100);
    assert.equal(b.get('ann'), 2);
  });
});

test('each side of a partition counts on, and the counts add up when it heals', async () => {
  await simulate({ seed: 4, nodes: 3 }, async (world) => {
    const [a, b, c] = await limitersOf(world);
    const [first, ...others] = world.nodes;
    world.partition([[first!], others]);
    await world.sleep(30_000);
    assert.deepEqual([a.hit('ann', 10), b.hit('ann', 5)], [10, 5]);
    await world.sleep(30_000);
    world.heal();
    await world.until(() => [a, b, c].every((limiter) => limiter.get('ann') === 15));
  });
});

test('members whose clocks are hours apart count in one window', async () => {
  await simulate({ seed: 5, nodes: 3 }, async (world) => {
    const limiters: RateLimiter[] = [];
    for (const [at, { db, runtime }] of world.nodes.entries()) {
      const wallTime = runtime.clock.wallTime!.bind(runtime.clock);
      await db.joinNetwork('web');
      const skew = test.mock.method(
        db.node.clock as Required<typeof db.node.clock>,
        'wallTime',
        () => wallTime() + [0, 5, -3][at]! * HOUR.windowMs,
      );
      const limiter = rateLimiter(db.network('web')!, HOUR);
      skew.mock.restore();
      limiter.hit('ann');
      limiters.push(limiter);
      await world.sleep(500);
    }
    await world.sleep(4_000);
    assert.deepEqual(
      limiters.map((limiter) => limiter.get('ann')),
      [3, 3, 3],
    );
  });
});

test('a flood of keys stays bounded, is reported, and lets no key escape', async () => {
  await simulate({ seed: 6, nodes: 2 }, async (world) => {
    const [a, b] = await limitersOf(world, { ...HOUR, maxKeys: 100 });
    const warnings: string[] = [];
    world.nodes[0]!.db.on('warning', ({ message }) => warnings.push(message));
    a.hit('ann');
    for (let i = 0; i < 5_000; i += 1) a.hit(`flood-${i}`);
    a.hit('late', 200);
    await world.sleep(1_000);
    assert.equal(b.get('ann'), 1);
    assert.ok(b.get('late') >= 200 && b.get('late') < 205);
    assert.match(warnings[0] ?? '', /more keys than maxKeys/);
    assert.equal(warnings.length, 1);
  });
});

test('wrong options, keys and messages are refused, and a closed node still counts', async () => {
  await simulate({ seed: 7, nodes: 2 }, async (world) => {
    const [a] = await limitersOf(world);
    const network = world.nodes[1]!.db.network('web')!;
    for (const options of [{}, { name: 'a' }, { ...HOUR, windowMs: 0.5 }, { ...HOUR, limit: 5 }]) {
      assert.throws(() => rateLimiter(network, options as never), { code: 'ERR_CONFIG_INVALID' });
    }
    for (const hit of [
      () => a.hit('x'.repeat(513)),
      () => a.hit(5 as never),
      () => a.hit('a', -1),
    ]) {
      assert.throws(hit, { code: 'ERR_ARGUMENT_INVALID' });
    }
    const raw = network.channel('rate-limit:3600000:api', json());
    const head = { kind: 'news', process: 'p', seq: 1, time: 0 };
    for (const junk of [
      null,
      5,
      head,
      { ...head, rows: [['ann', 0, 'p', -1, 0]] },
      { ...head, rows: [], time: 1e300 },
    ]) {
      await raw.publish(junk);
    }
    await world.sleep(100);
    assert.equal(world.nodes[0]!.db.stats().tables.counters['channels.unreadable'], 5);
    await world.nodes[0]!.db.close();
    assert.deepEqual([a.hit('ann'), a.hit('ann')], [1, 2]);
  });
});
