import assert from 'node:assert/strict';
import { test } from 'node:test';

import { cronCoordinator } from '../../../../src/add-ons/cron/index.ts';
import { every } from '../../../../src/coordination/discovery/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow, slowAfterFirst } from '../../../support/slow.ts';
import { hostOf, ownedBy, reasonOf, SHARDS, startReplica } from './replicas.ts';

const PLACES = [1, 2, 3, 4, 5, 6, 7, 8];

for (const [what, seeds] of [
  ['a fresh DNS answer', ['members']],
  ['a list of addresses', PLACES.map(hostOf)],
  ['a function', every(30_000, () => PLACES.map(hostOf))],
] as const) {
  slow(`eight replicas that start together with ${what} are ready within a second`, async () => {
    await simulate({ seed: 1 }, async (world) => {
      world.names.set('members', PLACES.map(hostOf));
      const all = await Promise.all(PLACES.map((at) => startReplica(world, at, seeds)));
      await Promise.all(all.map(({ network }) => network.ready()));
      assert.ok(world.now < 1_000, `${world.now} ms`);
    });
  });
}

test('a replica says so if the name of its seeds does not exist', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const { network } = await startReplica(world, 1, ['misspelled']);
    await assert.rejects(network.ready({ timeoutMs: 5_000 }), {
      message: /DNS has no address for misspelled/,
    });
  });
});

// @shows joins-6
test('a replica that DNS does not list waits for a fresh answer, and then has the settings', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const old = await startReplica(world, 1, []);
    old.settings.set('checkout', 'on');
    await world.spawn({ host: hostOf(9), join: false });
    world.names.set('members', [hostOf(9)]);
    const fresh = await startReplica(world, 2, ['members']);
    const owned = ownedBy(fresh.network);
    await assert.rejects(fresh.network.ready({ timeoutMs: 30_000 }), {
      code: 'ERR_TIMEOUT',
      message: /DNS does not list this member under members/,
    });
    assert.deepEqual(owned.changes, ['+0 -0']);
    world.names.set('members', [hostOf(1), hostOf(2)]);
    // By now it pauses for four seconds between lookups.
    await fresh.network.ready({ timeoutMs: 5_000 });
    assert.equal(fresh.settings.get('checkout'), 'on');
    assert.equal(old.network.standing, 'ready');
  });
});

test("with 'ignore', a listed host that is silent, or a source that fails, costs 40 s and a warning", async () => {
  const failing = every(30_000, () => Promise.reject(new Error('the registry is down')));
  for (const seeds of [['members'], failing]) {
    await simulate({ seed: 1 }, async (world) => {
      world.names.set('members', [hostOf(1), hostOf(2)]);
      world.network.cut(hostOf(1), hostOf(2));
      const { network, warnings } = await startReplica(world, 1, seeds, { silentSeeds: 'ignore' });
      await network.ready({ timeoutMs: 60_000 });
      assert.ok(world.now >= 40_000 && world.now < 42_000, `${world.now} ms`);
      assert.ok(warnings.includes('WARN_READY_ALONE'));
    });
  }
});

slow('no wait overrides a seed that refuses the key', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const keyed = (digit: string) => ({ encryption: { keys: [digit.repeat(64)] } });
    await startReplica(world, 1, [], keyed('a'));
    const options = { ...keyed('b'), dns: { cacheMs: 5_000 } };
    const refused = await startReplica(world, 2, [hostOf(1)], options);
    await world.sleep(15_000);
    assert.match(reasonOf(refused), /refuses this member/);
    await Promise.all([
      assert.rejects(refused.network.ready(), { code: 'ERR_LEFT' }),
      refused.db.stop(),
    ]);
    assert.equal(refused.network.standing, 'left');
  });
});

test('a refusal stays in the stats while rounds of attempts overlap, and goes with its seed', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const keyed = (digit: string) => ({ encryption: { keys: [digit.repeat(64)] } });
    const seed = await startReplica(world, 1, [], keyed('a'));
    world.setLinks({ latencyMs: 400 });
    const { db } = await startReplica(world, 2, [hostOf(1)], keyed('b'));
    for (let sample = 0; sample < 100; sample += 1) {
      await world.sleep(100);
      assert.equal(db.stats().membership.refusedBy.length, 1, `sample ${sample}`);
    }
    seed.process.crash();
    await world.until(() => db.stats().membership.refusedBy.length === 0, { withinMs: 30_000 });
  });
});

slow(
  'a replica that started alone is joining again when it meets an older cluster, whatever the dates',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      const old = await startReplica(world, 1, []);
      for (let at = 0; at < 200; at += 1) old.settings.set(`key-${at}`, `${Math.PI * at}`);
      await world.sleep(10_000);
      old.process.setDateOffset(180_000);
      const young = await startReplica(world, 2, []);
      const [ofOld, ofYoung] = [ownedBy(old.network), ownedBy(young.network)];
      await world.sleep(2_000);
      await young.db.join([hostOf(1)]);
      assert.deepEqual([old.network.standing, young.network.standing], ['ready', 'joining']);
      await young.network.ready();
      assert.equal(young.settings.size, 200);
      await world.sleep(1_000);
      assert.deepEqual(ofYoung.changes.slice(0, 2), ['+64 -0', '+0 -64']);
      assert.equal(ofOld.keys.size + ofYoung.keys.size, SHARDS.length);
    });
  },
);

test('the latest call of a task waits while its member is joining', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const { network } = await startReplica(world, 1, ['members'], { dns: { cacheMs: 5_000 } });
    const coordinator = cronCoordinator(network);
    const run = () => coordinator.run('report', () => network.standing, { everyMs: 2_000 });
    const first = run();
    await world.sleep(2_000);
    assert.deepEqual(await Promise.all([first, run()]), [undefined, 'ready']);
  });
});

const variant = slowAfterFirst();
for (const others of [0, 2]) {
  // @shows joins-13
  variant(
    `a second process of a name waits in silence, and then takes over, beside ${others} others`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        const first = await startReplica(world, 1, []);
        const rest = [];
        for (let at = 0; at < others; at += 1)
          rest.push(await startReplica(world, 5 + at, [hostOf(1)]));
        await world.sleep(2_000);
        const owned = ownedBy(first.network);
        const mistake = await startReplica(world, 2, [hostOf(1)], { nodeName: 'r1' });
        await mistake.db.stop();
        const second = await startReplica(world, 3, [hostOf(1)], { nodeName: 'r1' });
        second.settings.set('by', 'second');
        await world.sleep(45_000);
        assert.match(reasonOf(second), /the process at 10.1.0.1:7946 has its name/);
        assert.equal(owned.changes.length, 1);
        assert.equal(first.settings.get('by'), undefined);
        await first.db.stop();
        await second.network.ready({ timeoutMs: 5_000 });
        await world.sleep(2_000);
        for (const { network, settings } of rest) {
          assert.deepEqual(network.membersFor('key').toSorted(), ['r1', 'r5', 'r6']);
          assert.equal(settings.get('by'), 'second');
        }
      });
    },
  );
}
