// Saves and logouts that cannot be stored: they fail, somebody is told, and nobody learns a session's id.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { sessionStore } from '../../../src/drivers/express-session/index.ts';
import { utf8 } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { data, DAY_MS, fillBytes, storesOf, warningsOf } from './stores.ts';

const ID = 'secret-id';

slow('a save that fails names no id, and one that is too large raises a warning', async () => {
  await simulate({ nodes: 3, config: { limits: { maxBytes: 5_000 } } }, async (world) => {
    const warnings = warningsOf(world);
    const [a] = await storesOf(world);
    const failure = (call: Promise<unknown>) => call.then(() => '', inspect);
    const told = [await failure(a.set(ID, data('x'.repeat(2 ** 20))))];
    await fillBytes(world);
    told.push(await failure(a.set(ID, data('ada'))), await failure(a.destroy(ID.repeat(200))));
    assert.deepEqual(
      told.map((text) => /ERR_\w+/.exec(text)?.[0]),
      ['ERR_VALUE_TOO_LARGE', 'ERR_TABLES_FULL', 'ERR_NAME_INVALID'],
    );
    assert.match(warnings.join(), /a session was not saved, because it is too large/);
    assert.doesNotMatch([...told, ...warnings].join(), /secret-id/);
  });
});

slow(
  'a login under a destroyed id raises a warning, and a request that overlapped the logout is only logged',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const warnings = warningsOf(world);
      const [a, b] = await storesOf(world);
      await a.set(ID, data('ada'));
      const loaded = await b.load(ID);
      await a.destroy(ID);
      await b.set(ID, loaded);
      assert.match(world.trace.toText(), /its session was logged out meanwhile/);
      assert.equal(warnings.length, 0);
      await b.set(ID, data('ada'));
      assert.match(warnings.join(), /WARN_USAGE[^]*its id has been destroyed.*genid/);
      assert.doesNotMatch(warnings.join(), /secret-id/);
      assert.equal(await b.user(ID), undefined);
    });
  },
);

slow('a warning about an entry of a session names no id', async () => {
  const tables = { reapEntryMs: 4_000, reapPeriodMs: 1_000 };
  const config = { tables, limits: { maxTombstones: 10 }, rejoin: { bootstrapIntervalMs: 2_000 } };
  await simulate({ nodes: 2, config }, async (world) => {
    const warnings = warningsOf(world);
    const [a] = await storesOf(world);
    const options = { lifetime: 'network', ttlMs: 20_000 } as const;
    const [here, there] = world.nodes.map(({ db }) =>
      db.network('web')!.table('sessions', utf8(), options),
    );
    await a.set(ID, data('ada', 20_000));
    world.partition([['n1'], ['n2']]);
    here!.delete(ID);
    there!.touch(ID, { ttlMs: DAY_MS });
    await world.sleep(10);
    // These deletes evict the session's tombstone, so n1 doubts the session when it returns.
    for (const key of 'abcdefghijklmno') {
      here!.set(key, '{}');
      here!.delete(key);
    }
    await world.sleep(30_000);
    world.heal();
    await world.sleep(20_000);
    assert.match(warnings.join(), /WARN_ENTRY_RETURNED/);
    assert.doesNotMatch(warnings.join(), /secret-id/);
  });
});

slow('at maxEntries, a login fails if a replica could miss it', async () => {
  await simulate({ nodes: 4, config: { limits: { maxEntries: 5 } } }, async (world) => {
    warningsOf(world);
    const [a] = await storesOf(world);
    for (let at = 0; at < 5; at += 1) await a.set(`visitor-${at}`, data('bob'));
    await assert.rejects(a.set(ID, data('ada')), { code: 'ERR_TIMEOUT' });
    await a.set('visitor-0', data('changed'));
  });
});

slow('at maxBytes, the logout of an unknown session is stored or fails', async () => {
  await simulate({ nodes: 3, config: { limits: { maxBytes: 5_000 } } }, async (world) => {
    warningsOf(world);
    const [a, b] = await storesOf(world);
    await fillBytes(world);
    await a.destroy(ID);
    const options = { lifetime: 'network', ttlMs: DAY_MS } as const;
    assert.ok(world.node('n2').db.network('web')!.table('sessions:ended', utf8(), options).has(ID));
    // At this limit a member has one slot, so it writes one such marker a day.
    await assert.rejects(a.destroy('another'), { code: 'ERR_TABLES_FULL' });
    await b.destroy('another');
    for (const node of world.nodes) node.setDateOffset(DAY_MS + 1_000);
    await a.destroy('the next day');
  });
});

test('a save or a logout fails if its node closes before the others have it', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a] = await storesOf(world);
    await a.set('other', data('bob'));
    world.node('n2').pause(5_000);
    const calls = [a.set(ID, data('ada')), a.destroy('other')].map((call) =>
      assert.rejects(call, { code: 'ERR_CLOSED' }),
    );
    await world.sleep(100);
    await Promise.all([world.node('n1').close(), ...calls]);
  });
});

test('a save waits a second for a frozen member, and then succeeds with a line in the log', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a] = await storesOf(world);
    world.node('n2').pause(5_000);
    const startedAt = world.now;
    await a.set(ID, data('ada'));
    assert.equal(Math.round((world.now - startedAt) / 100), 10);
    assert.equal(world.trace.lines({ text: 'a change was not confirmed in time' }).length, 1);
  });
});

test('a call without a callback logs its failure', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const store = sessionStore(await world.node('n1').db.joinNetwork('web'));
    store.destroy(ID);
    store.destroy(ID.repeat(200));
    await world.sleep(10);
    assert.equal(world.trace.lines({ text: 'a call without a callback failed' }).length, 1);
    assert.doesNotMatch(world.trace.toText({ text: 'without a callback' }), /secret-id/);
  });
});
