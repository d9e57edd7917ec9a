// When the touch of a session reaches the other members, and what happens if it crosses a save or a logout.
import assert from 'node:assert/strict';

import type { SessionData } from 'express-session';

import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import type { Store } from './stores.ts';
import { data, storesOf, tableOf, usersAt } from './stores.ts';

const HOUR_MS = 3_600_000;
const FRESH = data('ada', HOUR_MS);

/** A session of an hour that has only some time left. */
function aged(leftMs: number = HOUR_MS / 2, user: string = 'ada'): SessionData {
  return { cookie: { maxAge: leftMs, originalMaxAge: HOUR_MS }, user } as unknown as SessionData;
}

function minutesLeft(world: World, at: number, id: string = 's'): number {
  const entry = tableOf(world, `n${at + 1}`, 'sessions').get(id, { detail: true });
  return Math.round(((entry?.expiresAt ?? world.date) - world.date) / 60_000);
}

const everywhere = (world: World): number[] => [0, 1, 2].map((at) => minutesLeft(world, at));

/** Runs a scene just after the first member has extended the session `s`. */
async function afterTouch(
  scene: (world: World, stores: [Store, Store, Store]) => Promise<void>,
  session: SessionData = aged(),
): Promise<void> {
  await simulate({ nodes: 3, checks: true }, async (world) => {
    const stores = await storesOf(world);
    await stores[1].set('s', session);
    await world.sleep(2_000);
    await stores[0].touch('s', FRESH);
    await scene(world, stores);
  });
}

// @shows saving-16
slow(
  'a touch counts at once on its own member, and on the others after a quarter of a second',
  async () => {
    await afterTouch(async (world) => {
      assert.equal(minutesLeft(world, 0), 60);
      await world.sleep(200);
      assert.deepEqual(everywhere(world), [60, 30, 30]);
      await world.sleep(70);
      assert.deepEqual(everywhere(world), [60, 60, 60]);
    });
  },
);

slow('a session near its end is extended everywhere at once', async () => {
  await afterTouch(async (world) => {
    await world.sleep(10);
    assert.deepEqual(everywhere(world), [60, 60, 60]);
  }, aged(2_100));
});

for (const way of ['write', 'flush', 'stop', 'leave of the network'] as const) {
  slow(`a touch goes with the member's next ${way}`, async () => {
    await afterTouch(async (world) => {
      const { db, name } = world.nodes[0]!;
      const acts = {
        write: () => tableOf(world, name, 'other').set('k', 'v'),
        flush: () => db.network('web')!.flush(),
        stop: () => db.stop(),
        'leave of the network': () => db.network('web')!.leave(),
      };
      const done = acts[way]();
      await world.sleep(50);
      assert.deepEqual([minutesLeft(world, 1), minutesLeft(world, 2)], [60, 60]);
      await done;
    });
  });
}

slow('a save keeps a touch that has not reached its member yet', async () => {
  await afterTouch(async (world, stores) => {
    await world.sleep(240);
    await stores[2].set('s', aged(HOUR_MS / 2, 'admin'));
    await world.sleep(50);
    assert.deepEqual(everywhere(world), [60, 60, 60]);
    assert.deepEqual(await usersAt(stores, 's'), ['admin', 'admin', 'admin']);
  });
});

slow(
  'a save that shortens the life of the cookie, or knows of the touch, has its own deadline',
  async () => {
    for (const [at, afterMs, session] of [
      [2, 0, data('ada', 300_000)],
      [0, 0, aged(300_000)],
      [2, 600, aged(300_000)],
    ] as const) {
      await afterTouch(async (world, stores) => {
        await world.sleep(afterMs);
        await stores[at].set('s', session);
        await world.sleep(1_000);
        assert.deepEqual(everywhere(world), [5, 5, 5]);
      });
    }
  },
);

slow('a logout beats a touch that is still waiting', async () => {
  await afterTouch(async (world, stores) => {
    await stores[2].destroy('s');
    await world.sleep(1_000);
    assert.deepEqual(everywhere(world), [0, 0, 0]);
  });
});

slow('a full batch of touches does not wait', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [store] = await storesOf(world);
    const ids = Array.from({ length: 70 }, (_, at) => `s${at}`);
    await Promise.all(ids.map((id) => store.set(id, aged())));
    for (const id of ids) await store.touch(id, FRESH);
    await world.sleep(20);
    assert.equal(ids.filter((id) => minutesLeft(world, 1, id) === 60).length, 64);
  });
});

slow('comparisons do not take collected touches for lost writes', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const stores = await storesOf(world);
    const ids = Array.from({ length: 600 }, (_, at) => `s${at}`);
    await Promise.all(ids.map((id) => stores[0].set(id, aged())));
    await world.sleep(4_000);
    for (const [at, id] of ids.entries()) {
      await stores[at % 3]!.touch(id, FRESH);
      await world.sleep(10);
    }
    const fetched = world.nodes.map(
      ({ db }) => db.stats().tables.counters['tables.comparisons.fetched'] ?? 0,
    );
    assert.ok(Math.max(...fetched) <= ids.length / 100, fetched.join());
  });
});
