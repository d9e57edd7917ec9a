// Logouts of sessions that no member holds: how long they are remembered, and when they become final.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from '../../../src/simulator/index.ts';
import { data, DAY_MS, promised, storesOf, tableOf, warningsOf } from './stores.ts';

/** These limits leave room for two such logouts. */
const TWO_SLOTS = { nodes: 1, config: { limits: { maxEntries: 20 } } };

test('a save in the same turn as the logout is ignored with a warning, and makes the logout final', async () => {
  await simulate(TWO_SLOTS, async (world) => {
    const warnings = warningsOf(world);
    const [a] = await storesOf(world);
    await Promise.all([a.destroy('s'), a.set('s', data('late'))]);
    await world.sleep(1);
    assert.match(warnings.join(), /its id has been destroyed/);
    await a.destroy('t');
    await a.set('t', data('late'));
    for (const id of 'abcd') await a.destroy(id);
    await a.set('t', data('later'));
    assert.equal(await a.user('t'), undefined);
  });
});

test('a repeated logout counts as new, and an older copy of it does not shorten it', async () => {
  await simulate(TWO_SLOTS, async (world) => {
    warningsOf(world);
    const [a] = await storesOf(world);
    for (const id of ['repeated', 'once', 'repeated', 'last']) {
      await a.destroy(id);
      await world.sleep(10);
    }
    tableOf(world, 'n1', 'sessions:unseen').set('0', '2:repeated', { ttlMs: 100 });
    await world.sleep(200);
    for (const id of ['repeated', 'once']) await a.set(id, data('late'));
    assert.deepEqual([await a.user('repeated'), await a.user('once')], [undefined, 'late']);
  });
});

test('a new store knows the logouts in the tables from its first call', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('web');
    tableOf(world, 'n1', 'sessions').set('s', JSON.stringify(data('ada')));
    tableOf(world, 'n1', 'sessions:unseen').set('0', '2:s');
    assert.equal(await promised(network).user('s'), undefined);
  });
});

test('a logout that arrives after its session deletes it, so that it cannot outlive the logout', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [a] = await storesOf(world);
    for (const id of ['marked', 'unseen']) await a.set(id, data('ada', 30 * DAY_MS));
    // This is what a member writes that knew of a shorter life, and one that never had the session.
    tableOf(world, 'n1', 'sessions:ended').set('marked', '');
    tableOf(world, 'n1', 'sessions:unseen').set('0', '2:unseen');
    await world.sleep(10);
    world.node('n1').setDateOffset(2 * DAY_MS);
    assert.deepEqual(await a.all(), []);
  });
});
