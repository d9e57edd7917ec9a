// A joiner that has every flushed write raises no warning.
import assert from 'node:assert/strict';

import { slow } from '../../../support/slow.ts';
import { withFleet } from './fleet.ts';
import { ingressAt, withTenant } from './tenant.ts';

for (const count of [2, 3])
  slow(`the keeper of a killed writer joins without a warning, among ${count} hosts`, async () => {
    await withFleet(count, async (world, [writer, keeper]) => {
      writer.crash();
      assert.equal(await keeper.secret(), 'first');
      await world.sleep(3_000);
      assert.deepEqual(keeper.warnings, []);
    });
  });

slow(
  'a frozen keeper holds up the return of the last leaver only until it is a suspect',
  async () => {
    await withTenant(async (world, [member, keeper], held, warnings) => {
      held.leave();
      await world.sleep(5_000);
      keeper.pause(60_000);
      const since = world.now;
      assert.deepEqual([await ingressAt(member), warnings], ['deny', []]);
      assert.ok(world.now - since < 3_500, `${world.now - since} ms`);
    });
  },
);

slow('a keeper that joins beside a member which it cannot reach does warn', async () => {
  await withFleet(3, async (world, [member, keeper]) => {
    world.cut(member.address, keeper.address, 'both', 'streams');
    await keeper.db.joinNetwork('tenant', { waitForSync: false });
    await world.sleep(15_000);
    assert.ok(keeper.warnings.includes('WARN_SYNC_INCOMPLETE'));
  });
});
