// When a member answers from its own memory, and when it asks other members for a session.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { atMost, costOf } from '../../support/costs.ts';
import { slow } from '../../support/slow.ts';
import type { Store } from './stores.ts';
import { data, storesOf, warningsOf } from './stores.ts';

/** A read from memory takes no virtual time. */
async function timedRead(world: World, store: Store, id: string) {
  const startedAt = world.now;
  const user = await store.user(id);
  return { user, ms: world.now - startedAt };
}

test('a member that is up to date reads sessions and logouts from its memory, also after idle seconds', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = await storesOf(world);
    for (const id of ['active', 'ended']) await a.set(id, data('ada'));
    await a.destroy('ended');
    await world.sleep(3_000);
    assert.deepEqual(await timedRead(world, b, 'active'), { user: 'ada', ms: 0 });
    assert.deepEqual(await timedRead(world, b, 'ended'), { user: undefined, ms: 0 });
  });
});

test('a store wakes an idle member four times a second', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const timersOf = async (): Promise<number> => {
      await world.sleep(5_000);
      return (await costOf(world, () => world.sleep(20_000))).timers / 20;
    };
    const without = await timersOf();
    await storesOf(world);
    atMost((await timersOf()) - without, 4.5, 'timers a second');
  });
});

slow(
  'whenever it begins, a stall of 640 ms leaves a member up to date, and one of 910 ms makes it ask',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const [a, b] = await storesOf(world);
      await a.set('s', data('ada'));
      for (const stallMs of [640, 910]) {
        for (let offsetMs = 0; offsetMs < 250; offsetMs += 60) {
          await world.sleep(12_000 + offsetMs);
          world.node('n2').pause(stallMs);
          await world.sleep(stallMs + 1);
          assert.equal((await timedRead(world, b, 's')).ms > 0, stallMs === 910);
        }
      }
    });
  },
);

slow(
  'a member that lacks a session takes the first good answer, and waits for a frozen member only without one',
  async () => {
    await simulate({ nodes: 3, config: { limits: { maxEntries: 5 } } }, async (world) => {
      warningsOf(world);
      const [a, b] = await storesOf(world);
      for (const id of 'abcdes') await a.set(id, data('ada'));
      assert.equal(await b.length(), 5);
      world.node('n3').pause(5_000);
      const found = await timedRead(world, b, 's');
      assert.equal(found.user, 'ada');
      assert.ok(found.ms < 100, `${found.ms} ms`);
      const unknown = await timedRead(world, b, 'unknown');
      assert.deepEqual([unknown.user, Math.round(unknown.ms / 100)], [undefined, 10]);
    });
  },
);

slow(
  'a member that was counted as failed asks the others for ten seconds after its return',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const [a, b] = await storesOf(world);
      await a.set('s', data('ada'));
      let isBack = false;
      world.node('n2').db.node.onRejoin(() => (isBack = true));
      world.partition([['n2']]);
      await world.until(() => world.node('n1').db.members().length === 1);
      world.heal();
      await world.until(() => isBack);
      await world.sleep(9_000);
      assert.ok((await timedRead(world, b, 's')).ms > 0);
      await world.sleep(2_000);
      assert.deepEqual(await timedRead(world, b, 's'), { user: 'ada', ms: 0 });
    });
  },
);

test('a store leaves no timer behind when its node closes', async () => {
  await simulate({ nodes: 1, checks: true }, async (world) => {
    const [a] = await storesOf(world);
    await a.set('s', data('ada'));
    // The checkers fail the simulation if a closed node still has a timer.
    await world.node('n1').close();
  });
});

slow(
  'a member asks the others if a request is the first thing that it runs after a suspension',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const [a, b] = await storesOf(world);
      await a.set('s', data('ada'));
      assert.equal((await timedRead(world, b, 's')).ms, 0);
      world.node('n2').setDateOffset(5_000);
      assert.ok((await timedRead(world, b, 's')).ms > 0);
    });
  },
);

for (const nodes of [1, 2]) {
  slow(
    `among ${nodes} ready members, neither a lookup nor a logout waits for a joiner`,
    async () => {
      await simulate({ nodes }, async (world) => {
        const [a] = await storesOf(world);
        await a.set('s', data('ada'));
        const network = world.node('n1').db.network('web')!;
        const joiner = await world.spawn({ name: 'joiner' });
        world.network.setLink(world.node('n1').host, joiner.host, { latencyMs: 300 });
        const joined = joiner.db.joinNetwork('web');
        await world.until(() => network.isJoining('joiner'));
        const startedAt = world.now;
        assert.equal(await a.user('unknown'), undefined);
        await a.destroy('unknown');
        atMost(world.now - startedAt, 50, 'ms');
        await joined;
        await world.sleep(2_000);
        assert.deepEqual(
          ['joiner', 'n1', 'nobody'].filter((name) => network.isJoining(name)),
          [],
        );
      });
    },
  );
}
