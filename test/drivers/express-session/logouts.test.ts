// Logouts where they are hard: of unknown sessions, at the limits on tables, and on a machine that was suspended.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { data, DAY_MS, promised, storesOf, tableOf, usersAt, warningsOf } from './stores.ts';

const NOBODY = [undefined, undefined, undefined];

slow(
  'logouts of sessions that never existed take a tenth of the room, and the oldest give way',
  async () => {
    for (const limits of [{ maxEntries: 100 }, { maxBytes: 51_200 }]) {
      await simulate({ nodes: 3, config: { limits } }, async (world) => {
        const stores = await storesOf(world);
        await stores[0].set('real', data('ada'));
        await stores[0].destroy('real');
        for (let at = 0; at < 50; at += 1) await stores[at % 3]!.destroy(`bogus-${at}`);
        const sizes = ['unseen', 'ended'].map(
          (name) => tableOf(world, 'n2', `sessions:${name}`).size,
        );
        assert.deepEqual(sizes, [10, 1]);
        for (const id of ['real', 'bogus-0', 'bogus-49']) await stores[1].set(id, data('late'));
        const users = await Promise.all(['real', 'bogus-0', 'bogus-49'].map(stores[2].user));
        assert.deepEqual(users, [undefined, 'late', undefined]);
      });
    }
  },
);

test('ending sessions that never existed leaves no tombstones, and still checks their ids', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [a] = await storesOf(world);
    await a.destroy('logged-out');
    await a.set('expired', data('ada', -1));
    // The late save turns the logout into a marker.
    warningsOf(world);
    await a.set('logged-out', data('late'));
    assert.equal(world.node('n1').db.stats().tables.tombstones, 0);
    await assert.rejects(a.destroy('x'.repeat(2_000)), { code: 'ERR_NAME_INVALID' });
  });
});

slow(
  'the logout of an unknown session outlives the member that took it, and becomes final when they meet',
  async () => {
    await simulate({ nodes: 3, config: { limits: { maxEntries: 100 } } }, async (world) => {
      const [a, b, c] = await storesOf(world);
      world.partition([['n1']]);
      await Promise.all([a.set('s', data('ada')), b.destroy('s')]);
      await world.node('n2').stop();
      world.heal();
      await world.sleep(40_000);
      for (let at = 0; at < 30; at += 1) await a.destroy(`bogus-${at}`);
      await a.set('s', data('late'));
      assert.deepEqual(await usersAt([a, c], 's'), [undefined, undefined]);
    });
  },
);

slow('at maxEntries, a logout holds for a session that only another member has', async () => {
  await simulate({ nodes: 3, config: { limits: { maxEntries: 5 } } }, async (world) => {
    warningsOf(world);
    const stores = await storesOf(world);
    for (let at = 0; at < 5; at += 1) await stores[0].set(`visitor-${at}`, data('bob'));
    await stores[0].set('s', data('ada'));
    await stores[1].destroy('s');
    assert.deepEqual(await usersAt(stores, 's'), NOBODY);
    assert.equal(tableOf(world, 'n1', 'sessions').has('s'), false);
  });
});

slow('a logout fails if the member that has the session has no room even for markers', async () => {
  await simulate({ nodes: 3, config: { limits: { maxEntries: 5 } } }, async (world) => {
    warningsOf(world);
    const [a, b] = await storesOf(world);
    const filler = tableOf(world, 'n1', 'filler');
    for (let at = 0; at < 20; at += 1) filler.set(`${at}`, 'x');
    await a.set('s', data('ada'));
    await assert.rejects(b.destroy('s'), { code: 'ERR_TIMEOUT', fields: { missing: ['n1'] } });
    await a.destroy('s');
    assert.equal(await a.user('s'), undefined);
  });
});

slow('at maxBytes, a login fails, and touches and logouts hold', async () => {
  await simulate({ nodes: 3, config: { limits: { maxBytes: 20_000 } } }, async (world) => {
    warningsOf(world);
    const stores = await storesOf(world);
    const [a, b] = stores;
    for (const id of ['active', 'ended']) await a.set(id, data('ada', 10_000));
    // Each member still has room when it writes. Together they pass the limit.
    for (const { name } of world.nodes)
      tableOf(world, name, 'filler').set(name, 'x'.repeat(12_000));
    await world.sleep(8_000);
    await assert.rejects(a.set('new', data('bob')), { code: 'ERR_TABLES_FULL' });
    await b.touch('active', data('ada', 10_000));
    await Promise.all([b.destroy('ended'), b.destroy('unknown')]);
    assert.deepEqual(await usersAt(stores, 'ended'), NOBODY);
    await world.sleep(5_000);
    assert.equal(await a.user('active'), 'ada');
  });
});

slow('a member whose machine was suspended asks before it serves', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const [a, , c] = await storesOf(world);
    await a.set('s', data('ada'));
    const sleeper = world.node('n3');
    world.partition([['n3']]);
    sleeper.setClockRate(0.0001);
    sleeper.pause(60_000);
    await Promise.all([world.sleep(60_001), world.sleep(30_000).then(() => a.destroy('s'))]);
    sleeper.setClockRate(1);
    sleeper.setDateOffset(60_000);
    world.heal();
    assert.equal(await c.user('s'), undefined);
  });
});

slow('an id that no session can have is refused', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const store = promised(await world.node('n1').db.joinNetwork('web'));
    await assert.rejects(store.destroy('x'.repeat(2_000)), { code: 'ERR_NAME_INVALID' });
    await assert.rejects(store.set('\ud800', data('ada')), { code: 'ERR_NAME_INVALID' });
  });
});

test('a logout removes the data of its session, also if the member that saved it has gone', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = await storesOf(world);
    await a.set('s', data('ada'));
    await world.node('n1').stop();
    await b.destroy('s');
    assert.equal(tableOf(world, 'n2', 'sessions').size, 0);
  });
});

test('saving with a maxAge of 0 is a logout, but a session whose cookie has only run out can be saved again', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    warningsOf(world);
    const [a] = await storesOf(world);
    for (const [id, originalMaxAge, user] of [
      ['logged out', 0, undefined],
      ['run out', 10_000, 'again'],
    ] as const) {
      await a.set(id, data('ada'));
      const { cookie } = data('ada', 0);
      await a.set(id, { cookie: Object.assign(cookie, { originalMaxAge }) });
      assert.equal(await a.length(), 0);
      await a.set(id, data('again'));
      assert.equal(await a.user(id), user);
    }
  });
});

test('a request that changes only the cookie brings back no session that has expired or been logged out', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [a] = await storesOf(world);
    await a.set('expired', data('ada', 100));
    await a.set('ended', data('bob'));
    const [expired, ended] = [await a.load('expired'), await a.load('ended')];
    for (const { cookie } of [expired, ended]) cookie.maxAge = DAY_MS;
    await world.sleep(200);
    await Promise.all([a.touch('expired', expired), a.touch('ended', ended), a.destroy('ended')]);
    assert.equal(await a.length(), 0);
    assert.match(world.trace.toText(), /its session was logged out meanwhile/);
  });
});

slow('clear() lets other work run while it ends many sessions', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [a] = await storesOf(world);
    const live = tableOf(world, 'n1', 'sessions');
    for (let at = 0; at < 300; at += 1) live.set(`${at}`, '{}');
    const leftMeanwhile = world.sleep(0).then(() => live.size);
    await a.clear();
    assert.ok((await leftMeanwhile) > 0);
    assert.equal(live.size, 0);
  });
});
