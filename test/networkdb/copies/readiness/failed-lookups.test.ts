// A lookup that fails says nothing about the seeds, so it ends no wait on the smaller side of a partition.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Replica } from './replicas.ts';
import { hostOf, reasonOf, startReplica } from './replicas.ts';

/** Cuts the third of three replicas off, and then writes a setting on the other side. */
async function cutOffThird(world: World): Promise<Replica> {
  world.names.set('members', [1, 2, 3].map(hostOf));
  const old = await Promise.all([1, 2, 3].map((at) => startReplica(world, at, ['members'])));
  await Promise.all(old.map(({ network }) => network.ready()));
  await world.sleep(2_000);
  world.partition([[1, 2].map(hostOf)]);
  old[0]!.settings.set('vat', '19');
  world.names.set('members', [1, 2, 3, 4].map(hostOf));
  return old[2]!;
}

async function assertWaitsUntilHealed(world: World, fresh: Replica): Promise<void> {
  await world.sleep(45_000);
  assert.equal(fresh.network.standing, 'joining');
  assert.match(reasonOf(fresh), /smaller side of a partition, and the lookup of members failed/);
  world.heal();
  world.names.setFailing(false);
  await fresh.network.ready({ timeoutMs: 45_000 });
  assert.ok(fresh.settings.has('vat'));
}

slow('a new member on the smaller side keeps waiting when its lookups begin to fail', async () => {
  await simulate({}, async (world) => {
    await cutOffThird(world);
    const fresh = await startReplica(world, 4, ['members']);
    world.names.setFailing(true);
    await assertWaitsUntilHealed(world, fresh);
  });
});

slow('so does one that knows the silent hosts only from its last answer', async () => {
  await simulate({}, async (world) => {
    const others = await Promise.all([1, 2].map((at) => startReplica(world, at, [hostOf(1)])));
    others[0]!.settings.set('vat', '19');
    await (await startReplica(world, 3, [hostOf(3)])).network.ready();
    world.partition([[1, 2].map(hostOf)]);
    world.names.set('members', [1, 2, 3, 4].map(hostOf));
    const fresh = await startReplica(world, 4, ['members']);
    world.names.setFailing(true);
    await assertWaitsUntilHealed(world, fresh);
  });
});

slow('so does one whose lookups have never worked, and which a replica has found', async () => {
  await simulate({}, async (world) => {
    const third = await cutOffThird(world);
    await world.until(() => third.network.peers().length === 1);
    world.names.setFailing(true);
    world.start('finder', async (self) => {
      await self.sleep(2_000);
      await third.db.join([hostOf(4)]);
    });
    await assertWaitsUntilHealed(world, await startReplica(world, 4, ['members']));
  });
});

slow('the end of the partition ends the wait, although lookups still fail', async () => {
  await simulate({}, async (world) => {
    await cutOffThird(world);
    const fresh = await startReplica(world, 4, ['members']);
    world.names.setFailing(true);
    await world.sleep(20_000);
    world.heal();
    await fresh.network.ready({ timeoutMs: 15_000 });
    assert.ok(fresh.settings.has('vat'));
  });
});

slow('an answer without the silent hosts still ends the wait', async () => {
  await simulate({}, async (world) => {
    await cutOffThird(world);
    const fresh = await startReplica(world, 4, ['members']);
    world.names.setFailing(true);
    await world.sleep(20_000);
    world.names.set('members', [3, 4].map(hostOf));
    world.names.setFailing(false);
    await fresh.network.ready({ timeoutMs: 15_000 });
  });
});

test('failing lookups delay no member of a whole cluster that has its tables', async () => {
  await simulate({}, async (world) => {
    const first = await startReplica(world, 1, [hostOf(1)]);
    await first.network.ready();
    world.names.setFailing(true);
    const fresh = await startReplica(world, 2, ['members']);
    await first.db.join([hostOf(2)]);
    await fresh.network.ready({ timeoutMs: 2_000 });
  });
});
