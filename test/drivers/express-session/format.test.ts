// The stored formats of sessions, and clusters with members of the last release.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { programOf } from '../../../testkit/released-program.ts';
import { cookieOf } from '../../../src/drivers/express-session/cookies.ts';
import { utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../src/simulator/index.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';
import type { Store } from './stores.ts';
import { data, DAY_MS, generation, promised, storesOf, usersAt, withPromises } from './stores.ts';

const PATH = '/data/tables';
/** The samples were written in the hour after this. */
const SAMPLE_DATE = Date.parse('2030-01-01T00:00:00Z');

/** The first had a session, and the second had none. */
const endedIds = ['ended', 'unseen'];

for (const format of [1, 2]) {
  test(`the kept sample of sessions ${format} opens whole`, async () => {
    const files = new MemoryFiles();
    files.set(PATH, readFileSync(`test/golden/sessions-${format}.txt`, 'utf8'));
    await simulate({ nodes: 0 }, async (world) => {
      const dateOffsetMs = SAMPLE_DATE + 7_200_000 - world.date;
      const { db } = await world.spawn({ files, dateOffsetMs, config: { tables: { file: PATH } } });
      db.on('warning', ({ message }) => assert.match(message, /its id has been destroyed/));
      const store = promised(await db.joinNetwork('web'));
      for (const id of endedIds) await store.set(id, data('late'));
      const users = await Promise.all(['a/1', 'browser', ...endedIds].map(store.user));
      assert.deepEqual(users, ['ada', 'bob', undefined, undefined]);
      // The sample's cookie lives for a day, and was touched an hour after its save.
      const { expires } = cookieOf(await store.load('a/1'));
      assert.equal(Math.round((Number(expires) - SAMPLE_DATE) / 3_600_000), 25);
      if (format === 1) return;
      // This session was regenerated, so a late save of its first generation must not count.
      await store.compareAndSet('regenerated', 'g2', generation('g2', 'eve'));
      await store.set('regenerated', generation('g/1', 'late'));
      assert.equal(await store.user('regenerated'), undefined);
    });
  });
}

test('a session of a later format is an error that says so', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('web');
    network.table('sessions', utf8(), { lifetime: 'network', ttlMs: DAY_MS }).set('s', '3:{}');
    await assert.rejects(promised(network).user('s'), {
      message: /^sessions: a session has format 3/,
    });
  });
});

/** Runs a scenario with two stores of today and one of the last release. */
async function besideReleased(
  scenario: (world: World, stores: readonly [Store, Store, Store]) => Promise<void>,
): Promise<void> {
  const { create, sessionStore: releasedStore } = await programOf(LAST_RELEASE);
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = await storesOf(world);
    world.createDb = create;
    const { db } = await world.spawn({ join: world.nodes });
    const old = withPromises(releasedStore(await db.joinNetwork('web')));
    await world.sleep(1_000);
    await scenario(world, [a, b, old]);
  });
}

slow(
  'members of the last release and of today share logins, touches and logouts',
  needs(LAST_RELEASE),
  async () => {
    await besideReleased(async (world, [a, b, old]) => {
      for (const [id, one, other] of [
        ['old first', old, a],
        ['new first', a, old],
      ] as const) {
        await one.set(id, data('ada', 10_000));
        await world.sleep(8_000);
        await other.touch(id, data('ada', 10_000));
        await world.sleep(8_000);
        assert.deepEqual(await usersAt([a, b, old], id), ['ada', 'ada', 'ada']);
        await other.destroy(id);
        await one.set(id, data('late'));
        assert.deepEqual(await usersAt([a, b, old], id), [undefined, undefined, undefined]);

        const unknown = `${id}, unknown`;
        await other.destroy(unknown);
        await one.set(unknown, data('late'));
        await world.sleep(500);
        assert.deepEqual(await usersAt([a, b, old], unknown), [undefined, undefined, undefined]);
      }
    });
  },
);
