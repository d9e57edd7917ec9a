// A seed names a port, and a reload has moved its member to another.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { JoinClusterOptions } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';
import type { Replica } from '../../networkdb/copies/readiness/replicas.ts';
import {
  cutOff,
  hostOf,
  KEY,
  OTHER_KEY,
  startHolders,
  startService,
} from '../../networkdb/copies/readiness/replicas.ts';

const SEED = `${hostOf(1)}:7946`;

function readyAlone({ warnings }: Replica): string[] {
  return warnings.filter((it) => it.startsWith('WARN_READY_ALONE'));
}

/** Leaves the only holder on the last port of its range. */
async function reload(world: World, options: JoinClusterOptions): Promise<Replica> {
  const old = await startHolders(world, [1, 1, 1, 1, 1], options);
  const moved = await startService(world, 1, options);
  await moved.network.ready();
  for (const { db } of old) await db.stop();
  await world.sleep(5_000);
  assert.equal(moved.db.localMember.port, 7951);
  return moved;
}

for (const seed of [SEED, 'members:7946']) {
  slow(`the seed ${seed} leads to a member that a reload has moved`, async () => {
    await simulate({}, async (world) => {
      world.names.set('members', [hostOf(1)]);
      await reload(world, { seeds: [seed] });
      const added = await startService(world, 2, { seeds: [seed] });
      await added.network.ready({ timeoutMs: 1_000 });
      assert.equal(added.settings.get('vat'), '19');
      await world.sleep(70_000);
      assert.equal(added.warnings.length, 1);
      assert.match(added.warnings.join(), /^WARN_SEEDS .* joins the one on port 7951/);
    });
  });
}

slow('members that have started while a moved one was cut off find it afterwards', async () => {
  await simulate({}, async (world) => {
    const seeds = [1, 2, 3].map((at) => `${hostOf(at)}:7946`);
    // It has no seeds, so only the others can end the split.
    await reload(world, {});
    cutOff(world, 1);
    const added = await Promise.all([2, 3].map((at) => startService(world, at, { seeds })));
    await Promise.all(added.map(({ network }) => network.ready()));
    world.network.dropDial = world.network.dropPacket = null;
    await world.until(() => added.every(({ settings }) => settings.has('vat')), {
      withinMs: 130_000,
    });
  });
});

for (const [what, options] of [
  ['a fixed port', { bindPort: 7947 }],
  ['a range without that port', { bindPorts: { from: 7947, to: 7960 } }],
  ['another key', { bindPort: 7947, ...OTHER_KEY }],
] as const) {
  slow(`a listener with ${what} is ignored, and named once`, async () => {
    await simulate({}, async (world) => {
      const [staging] = await startHolders(world, [1], options);
      const first = await startService(world, 2, { seeds: [SEED, `${hostOf(2)}:7946`] });
      await first.network.ready({ timeoutMs: 5_000 });
      await world.sleep(600_000);
      assert.deepEqual([staging.db.members().length, first.settings.has('vat')], [1, false]);
      const named = first.warnings.filter((it) => /^WARN_SEEDS .* port 7947 .*ignored/.test(it));
      assert.equal(named.length, 1);
      // Only a listener with another key may be the seed's member.
      assert.equal(readyAlone(first).length, 'encryption' in options ? 1 : 0);
      assert.ok(staging.warnings.length <= 1, staging.warnings.join());
    });
  });
}

test('a firewall that drops the other ports delays a first start by under two seconds', async () => {
  await simulate({}, async (world) => {
    world.network.dropDial = (_, to) => to.host === hostOf(1) && to.port !== 7946;
    const seeds = [SEED, `${hostOf(2)}:7946`];
    const first = await startService(world, 2, { seeds, bindPorts: { from: 7946, to: 7977 } });
    await first.network.ready();
    assert.ok(world.now < 2_000, `${world.now} ms`);
  });
});

for (const [pauseMs, hasCopy] of [
  [30_000, true],
  [200_000, false],
] as const) {
  slow(
    `a moved member that is paused for ${pauseMs / 1_000} s holds a start up for at most two minutes`,
    async () => {
      await simulate({}, async (world) => {
        const moved = await reload(world, { seeds: [SEED] });
        moved.process.pause(pauseMs);
        const added = await startService(world, 2, { seeds: [SEED] });
        await added.network.ready({ timeoutMs: 125_000 });
        assert.equal(added.settings.has('vat'), hasCopy);
        assert.match(added.warnings.join(), /WARN_JOINING .* port 7951 .* has not answered/);
        assert.equal(readyAlone(added).length, hasCopy ? 0 : 1);
      });
    },
  );
}

slow('a start finds a moved member of the last release', needs(LAST_RELEASE), async () => {
  const { joinCluster } = await loadRelease(LAST_RELEASE);
  await simulate({}, async (world) => {
    const [old] = await startHolders(world, [1]);
    const { runtime } = world.start('moved', () => undefined, { host: hostOf(1) });
    const { network } = await joinCluster('prod', { ...KEY, bindAddress: hostOf(1), runtime });
    assert.ok(network.table('settings', utf8(), { lifetime: 'network' }).has('vat'));
    await old.db.stop();
    const added = await startService(world, 2, { seeds: [SEED] });
    await added.network.ready({ timeoutMs: 5_000 });
    assert.ok(added.settings.has('vat'));
  });
});
