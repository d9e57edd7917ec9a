// compareAndSet(), through which @fastify/session saves and regenerates a session that it has loaded.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import {
  data,
  DAY_MS,
  fillBytes,
  generation,
  storesOf,
  tableOf,
  usersAt,
  warningsOf,
} from './stores.ts';

const CHANGED = { code: 'ENOENT' };

slow('a session is replaced only while it exists with the expected generation', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const stores = await storesOf(world);
    const [a, b, c] = stores;
    await assert.rejects(a.compareAndSet('s', 's', data('nobody')), CHANGED);
    await a.set('s', data('guest'));
    await b.compareAndSet('s', 's', generation('g2', 'ada'));
    await assert.rejects(c.compareAndSet('s', 's', data('guest')), CHANGED);
    await c.compareAndSet('s', 'g2', generation('g2', 'ada lovelace'));
    assert.deepEqual(await usersAt(stores, 's'), Array(3).fill('ada lovelace'));
    await a.destroy('s');
    await assert.rejects(b.compareAndSet('s', 'g2', generation('g2', 'ada')), CHANGED);
    assert.deepEqual(await usersAt(stores, 's'), Array(3).fill(undefined));
  });
});

slow(
  'of calls at one member, none gets past a regeneration or a logout in the same turn',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const [a, b] = await storesOf(world);
      await a.set('s', data('guest'));
      const regenerating = a.compareAndSet('s', 's', generation('g2', 'ada'));
      await assert.rejects(a.compareAndSet('s', 's', data('guest')), CHANGED);
      await regenerating;
      assert.equal(await b.user('s'), 'ada');
      const saving = assert.rejects(a.compareAndSet('s', 'g2', generation('g2', 'eve')), CHANGED);
      await Promise.all([a.destroy('s'), saving]);
    });
  },
);

slow(
  'a later save by a member that missed a regeneration does not revive the old generation',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const stores = await storesOf(world);
      const [a, , c] = stores;
      await a.set('s', generation('g1', 'ada'));
      world.partition([['n3']]);
      await a.compareAndSet('s', 'g1', generation('g2', 'guest'));
      for (let saves = 0; saves < 5; saves += 1)
        await c.compareAndSet('s', 'g1', generation('g1', 'ada'));
      world.heal();
      await world.sleep(40_000);
      assert.deepEqual(await usersAt(stores, 's'), Array(3).fill(undefined));
      assert.deepEqual(await a.all(), []);
    });
  },
);

slow(
  'a replaced generation stays invalid however far a slower member has extended it',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const [a, b] = await storesOf(world);
      await a.set('s', generation('g1', 'ada'));
      world.partition([['n2']]);
      await a.compareAndSet('s', 'g1', generation('g2', 'guest'));
      await b.compareAndSet('s', 'g1', generation('g1', 'ada', 30 * DAY_MS));
      world.heal();
      await world.sleep(20_000);
      for (const node of world.nodes) node.setDateOffset(29 * DAY_MS);
      assert.deepEqual(await usersAt([a, b], 's'), [undefined, undefined]);
    });
  },
);

test('a backup from before a regeneration does not revive the old generation, even if it prunes the marker', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = await storesOf(world);
    const [live, ended] = [
      tableOf(world, 'n2', 'sessions'),
      tableOf(world, 'n2', 'sessions:ended'),
    ];
    await a.set('s', generation('g1', 'ada', 30 * DAY_MS));
    const backup = live.get('s')!;
    await a.compareAndSet('s', 'g1', generation('g2', 'guest', 30 * DAY_MS));
    live.set('s', backup, { ttlMs: 30 * DAY_MS });
    await world.sleep(1_000);
    for (const key of ended.keys()) ended.delete(key);
    await world.sleep(1_000);
    for (const node of world.nodes) node.setDateOffset(29 * DAY_MS);
    assert.deepEqual(await usersAt([a, b], 's'), [undefined, undefined]);
  });
});

test('a session with the longest life that tables allow can be regenerated', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = await storesOf(world);
    await a.set('s', generation('g1', 'guest', Number.MAX_SAFE_INTEGER));
    await a.compareAndSet('s', 'g1', generation('g2', 'ada', Number.MAX_SAFE_INTEGER));
    assert.equal(await b.user('s'), 'ada');
  });
});

slow('at maxEntries, a session that every member has can still be regenerated', async () => {
  await simulate({ nodes: 3, config: { limits: { maxEntries: 5 } } }, async (world) => {
    warningsOf(world);
    const stores = await storesOf(world);
    const [a, b, c] = stores;
    for (const id of 'stuvw') await a.set(id, generation('g1', 'guest'));
    await b.compareAndSet('s', 'g1', generation('g2', 'ada'));
    assert.deepEqual(await usersAt(stores, 's'), Array(3).fill('ada'));
    await assert.rejects(c.compareAndSet('s', 'g1', generation('g1', 'guest')), CHANGED);
    // The full members have taken the marker too.
    await c.set('s', generation('g1', 'guest'));
    assert.deepEqual(await usersAt(stores, 's'), Array(3).fill(undefined));
  });
});

slow(
  'at maxBytes, a save fails and changes nothing, and a regeneration fails and ends the old generation',
  async () => {
    await simulate({ nodes: 3, config: { limits: { maxBytes: 5_000 } } }, async (world) => {
      warningsOf(world);
      const stores = await storesOf(world);
      const [a] = stores;
      await a.set('s', generation('g1', 'ada'));
      await fillBytes(world);
      const full = { code: 'ERR_TABLES_FULL' };
      await assert.rejects(a.compareAndSet('s', 'g1', generation('g1', 'ada lovelace')), full);
      assert.deepEqual(await usersAt(stores, 's'), Array(3).fill('ada'));
      await assert.rejects(a.compareAndSet('s', 'g1', generation('g2', 'ada lovelace')), full);
      await world.sleep(1_000);
      assert.deepEqual(await usersAt(stores, 's'), Array(3).fill(undefined));
    });
  },
);
