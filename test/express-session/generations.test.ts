// compareAndSet(), through which @fastify/session saves and regenerates a session that it has loaded.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { SessionData } from 'express-session';

import { simulate } from '../../src/simulator/index.ts';
import { data, storesOf, usersAt } from './stores.ts';

const CHANGED = { code: 'ENOENT' };

function generation(name: string, user: string): SessionData {
  return { ...data(user), __fastifySessionMetadata: { generation: name } } as SessionData;
}

test('a session is replaced only while it exists with the expected generation', async () => {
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

test('of calls at one member, none gets past a regeneration or a logout in the same turn', async () => {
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
});

test('a later save by a member that missed a regeneration does not revive the old generation', async () => {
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
});
