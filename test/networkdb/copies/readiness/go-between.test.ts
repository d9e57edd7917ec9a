// A joiner cannot reach the keepers of an idle network, although the other hosts can.
import assert from 'node:assert/strict';

import { slow } from '../../../support/slow.ts';
import { ingressAt, keepersIn, policies, withTenant } from '../keepers/tenant.ts';

for (const value of ['deny', 'allow'])
  // @shows copies-2
  slow(
    `a keeper that is cut off from the leaver joins by way of a third host (${value})`,
    async () => {
      await withTenant(async (world, [member, keeper], held, warnings) => {
        world.cut(member, keeper);
        if (value === 'allow') policies(held).set('ingress', value);
        held.leave();
        await world.sleep(60_000);
        const since = world.now;
        assert.equal(await ingressAt(keeper), value);
        assert.ok(world.now - since < 5_000, `${world.now - since} ms`);
        assert.deepEqual(
          warnings.filter((it) => it !== 'WARN_NO_LINK'),
          [],
        );
      });
    },
  );

slow('so does a host that reaches neither keeper, and two copies remain', async () => {
  await withTenant(async (world, [member, keeper, joiner], held) => {
    held.leave();
    for (const it of [member, keeper]) world.cut(joiner, it);
    await world.sleep(5_000);
    assert.equal(await ingressAt(joiner), 'deny');
    world.heal();
    joiner.db.network('tenant')?.leave();
    await world.sleep(60_000);
    assert.equal(keepersIn(world).length, 2);
  });
});
