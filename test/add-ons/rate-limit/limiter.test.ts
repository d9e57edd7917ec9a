import assert from 'node:assert/strict';
import { test } from 'node:test';

import { json } from '../../../src/index.ts';
import type { RateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import { expressStore, rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { HOUR, limiterOn, limitersOf } from './limiters.ts';

slow(
  'a limit passes in full behind a sticky balancer, and then holds on every member',
  async () => {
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
  },
);

slow('counts start again in the next window', async () => {
  await simulate({ seed: 2, nodes: 3 }, async (world) => {
    const [a, b] = await limitersOf(world, { name: 'api', windowMs: 5_000 });
    a.hit('ann', 7);
    await world.sleep(b.remainingMs - 20);
    assert.equal(b.get('ann'), 7);
    await world.sleep(40);
    assert.deepEqual([a.get('ann'), b.hit('ann')], [0, 1]);
  });
});

slow(
  "a dead member's hits count on, also for members that start later, and after every member was replaced",
  async () => {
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
  },
);

slow('a member that starts just as another goes gets its hits from the rest', async () => {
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

slow('hits and resets from the last moments before a leave count', async () => {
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

slow('refunds of the same hits on several members leave no credit', async () => {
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

slow('each side of a partition counts on, and the counts add up when it heals', async () => {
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

slow('members whose clocks are hours apart count in one window', async () => {
  await simulate({ seed: 5, nodes: 3 }, async (world) => {
    const limiters: RateLimiter[] = [];
    for (const [at, node] of world.nodes.entries()) {
      const network = await node.db.joinNetwork('web');
      node.setDateOffset([0, 5, -3][at]! * HOUR.windowMs);
      const limiter = rateLimiter(network, HOUR);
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

slow('a flood of keys stays bounded, is reported, and lets no key escape', async () => {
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

test('wrong options, costs and messages are refused, and a closed node still counts', async () => {
  await simulate({ seed: 7, nodes: 2 }, async (world) => {
    const [a] = await limitersOf(world);
    const network = world.nodes[1]!.db.network('web')!;
    for (const options of [
      {},
      { name: 'a' },
      { ...HOUR, name: '' },
      { ...HOUR, windowMs: 0.5 },
      { ...HOUR, limit: 5 },
    ]) {
      assert.throws(() => rateLimiter(network, options as never), { code: 'ERR_CONFIG_INVALID' });
    }
    assert.throws(() => rateLimiter(network, undefined as never), /options: must be an object/);
    assert.throws(() => a.hit('a', -1), { code: 'ERR_ARGUMENT_INVALID' });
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

test('keys of any type and length are counted apart, on all members', async () => {
  await simulate({ seed: 12, nodes: 2 }, async (world) => {
    const [a, b] = await limitersOf(world);
    const long = 'x'.repeat(800);
    const keys = [42, undefined, null, 7n, Symbol('s'), `${long}a`, `${long}b`, '\ud800', '\ud801'];
    const all = [...keys, '', { id: 1 }, { id: 2n }, ['a'], Object.create(null)] as string[];
    for (const [at, key] of all.entries()) a.hit(key, at + 1);
    await world.sleep(100);
    assert.deepEqual(
      all.map((key) => b.get(key)),
      all.map((_, at) => at + 1),
    );
    assert.equal(b.get('42'), 1);
  });
});

test('the store rounds a window up, and repeats the cause if it could not start', async () => {
  await simulate({ seed: 13, nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('web');
    const store = expressStore(network, { name: 'a', sliding: true });
    store.init({ windowMs: 60_000 / 7 });
    assert.equal(store.increment('ann').totalHits, 1);
    const broken = expressStore(network, { name: 'b' });
    assert.throws(() => broken.init({ windowMs: NaN }), /windowMs/);
    assert.throws(() => broken.increment('ann'), /windowMs/);
  });
});

slow('a limiter that takes no hits sends nothing', async () => {
  await simulate({ seed: 14, nodes: 3 }, async (world) => {
    const [a] = await limitersOf(world);
    await world.sleep(3_000);
    const watch = world.node('n2').db.network('web')!.channel('rate-limit:3600000:api').watch();
    let messages = 0;
    void (async () => {
      for await (const { from } of watch) messages += Number(from !== 'n2');
    })();
    await watch.ready;
    a.hit('ann');
    await world.sleep(60_000);
    assert.equal(messages, 1);
  });
});

slow(
  'a last hit that is lost between two healthy members arrives when their path is back',
  async () => {
    await simulate({ seed: 15, nodes: 4 }, async (world) => {
      const [a, b] = await limitersOf(world);
      let losses = 0;
      world.node('n1').db.node.onMessagesLost(() => (losses += 1));
      world.cut('n1', 'n2');
      a.hit('ann', 3);
      await world.sleep(40_000);
      assert.ok(losses > 0);
      world.heal();
      await world.until(() => b.get('ann') === 3);
    });
  },
);
