import assert from 'node:assert/strict';
import { test } from 'node:test';

import { every } from '../../../src/coordination/discovery/public.ts';
import type { NetworkDB, NetworkDBOptions } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const [OWN, SEED, OTHER] = ['10.0.0.1', '10.0.0.2', '10.0.0.3'] as const;
const keyed = (digits: string): NetworkDBOptions => ({ encryption: { keys: [digits.repeat(32)] } });

type Scene = (db: NetworkDB, world: World) => Promise<unknown>;

/** Plays a scene on a lone node whose periodic check of the seeds is too rare to matter. */
async function play(scene: Scene, bootstrapIntervalMs: number | false = 86_400_000): Promise<void> {
  await simulate({ config: { ...keyed('01'), rejoin: { bootstrapIntervalMs } } }, async (world) => {
    await scene((await world.spawn({ join: false, host: OWN })).db, world);
  });
}

async function fail(db: NetworkDB, seeds: string[] = [SEED]): Promise<void> {
  await assert.rejects(db.join(seeds), { code: 'ERR_JOIN_FAILED' });
}

/** How many contacts the node starts by itself in the coming time. */
async function retriesWithin(ms: number, db: NetworkDB, world: World): Promise<number> {
  const count = (): number => db.stats().membership.counters['rejoin.attempts'] ?? 0;
  const before = count();
  await world.sleep(ms);
  return count() - before;
}

const FAILURES: Record<string, Scene> = {
  'a closed port': (db) => fail(db),
  'an unknown name': (db) => fail(db, ['seed.test']),
  "the caller's timeout": (db) =>
    assert.rejects(db.join([SEED], { timeoutMs: 0 }), { code: 'ERR_TIMEOUT' }),
  'a closed port beside a silent seed': async (db, world) => {
    world.network.cut(OWN, OTHER);
    await fail(db, [SEED, OTHER]);
  },
};
for (const [cause, scene] of Object.entries(FAILURES)) {
  test(`after ${cause}, a node soon meets its seed and shares its entries`, () =>
    play(async (db, world) => {
      // The network comes first, because a member that is not ready yet asks its seeds anyway.
      (await db.joinNetwork('shop')).table('t', json()).set('key', 1);
      await scene(db, world);
      await world.sleep(2_600);
      world.names.set('seed.test', [SEED]);
      const seed = await world.spawn({ join: false, host: SEED });
      const table = (await seed.db.joinNetwork('shop')).table('t', json());
      await world.until(() => table.has('key'), { withinMs: 5_000 });
    }));
}

test('retries begin after a second, back off, and give way to the periodic check', () =>
  play(async (db, world) => {
    await fail(db);
    assert.equal(await retriesWithin(990, db, world), 0);
    assert.equal(await retriesWithin(20, db, world), 1);
    // Ten more pauses are below a minute, and the periodic check runs three times.
    assert.equal(await retriesWithin(180_000, db, world), 10 + 3);
    assert.equal(await retriesWithin(600_000, db, world), 10);
  }, 60_000));

test("a program's own loop of joins does not restart the backoff, but other seeds do", () =>
  play(async (db, world) => {
    let retries = 0;
    for (let round = 0; round < 30; round += 1) {
      await fail(db);
      retries += await retriesWithin(2_000, db, world);
    }
    assert.ok(retries <= 3, `${retries} retries`);
    await fail(db, [OTHER]);
    assert.equal(await retriesWithin(1_010, db, world), 1);
  }));

test('beside a seed that refuses the key, only the other is retried, and the refusal stays known', () =>
  play(async (db, world) => {
    await world.spawn({ join: false, host: OTHER, config: keyed('02') });
    await fail(db, [SEED, OTHER]);
    assert.equal(await retriesWithin(1_500, db, world), 1);
    assert.deepEqual(
      db.stats().membership.refusedBy.map(({ seed }) => seed),
      [OTHER],
    );
  }));

const ENDS: Record<string, Scene> = {
  'an answer': async (db, world) => {
    await fail(db, [SEED, OTHER]);
    await world.spawn({ join: false, host: SEED });
    await db.waitForMembers(2, { timeoutMs: 2_000 });
  },
  'a refused key': async (db, world) => {
    await world.spawn({ join: false, host: SEED, config: keyed('02') });
    await fail(db);
  },
  'an abort': async (db) => {
    const stop = new AbortController();
    const join = db.join([SEED], { signal: stop.signal });
    stop.abort();
    await assert.rejects(join);
  },
  'a leave': (db) => fail(db).then(() => db.leave()),
  'a leave during the join': (db) => Promise.all([fail(db), db.leave()]),
  'setBootstrap()': (db) => fail(db).then(() => db.setBootstrap([OTHER])),
};
for (const [end, scene] of Object.entries(ENDS)) {
  test(`there are no retries after ${end}`, () =>
    play(async (db, world) => {
      await scene(db, world);
      await world.sleep(100);
      assert.equal(await retriesWithin(30_000, db, world), 0);
    }));
}

test('there are no retries with bootstrapIntervalMs: false', () =>
  play(async (db, world) => {
    await fail(db);
    assert.equal(await retriesWithin(30_000, db, world), 0);
  }, false));

slow(
  'a node that waits for long asks its seeds less often, but every second before it gives up',
  () =>
    play(async (db, world) => {
      world.names.set('members', [OWN, SEED]);
      await db.join(['members']);
      const network = await db.joinNetwork('shop', { waitForSync: false });
      const retries = await retriesWithin(116_500, db, world);
      assert.ok(retries > 10 && retries < 30, `${retries} retries`);
      assert.equal(await retriesWithin(4_000, db, world), 3);
      assert.equal(network.standing, 'ready');
    }),
);

slow(
  'a node that follows a source and knows nobody keeps asking, also without the periodic check',
  () =>
    play(async (db, world) => {
      await db.join(every(3_600_000, () => Promise.resolve([SEED])));
      await world.sleep(600_000);
      const retries = await retriesWithin(600_000, db, world);
      assert.ok(retries >= 20 && retries <= 27, `${retries} retries`);
      await world.spawn({ join: false, host: SEED });
      await db.waitForMembers(2, { timeoutMs: 31_000 });
      assert.equal(await retriesWithin(600_000, db, world), 0);
    }, false),
);
