// A joiner finds out by packet who else is on its network.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';

test('a join dials only the members of its network', async () => {
  await simulate({ seed: 1, nodes: 8 }, async (world) => {
    await world.node('n1').db.joinNetwork('tenant');
    await world.sleep(3_000);
    let dials = 0;
    world.network.dropDial = () => ((dials += 1), false);
    await world.node('n2').db.joinNetwork('new');
    const forNew = dials;
    await world.node('n2').db.joinNetwork('tenant');
    // The request, and the answer.
    assert.ok(forNew === 0 && dials <= 2, `${forNew} and ${dials} dials`);
  });
});

slow('a join finds a member of which it has not heard, however many packets are lost', async () => {
  for (const lossMs of [0, 50, 1_000])
    await simulate({ seed: 1, nodes: 4 }, async (world) => {
      await world.sleep(3_000);
      const lossEndsAt = world.now + lossMs;
      world.network.dropPacket = () => world.now < lossEndsAt;
      const first = await world.node('n1').db.joinNetwork('tenant', { waitForSync: false });
      await world.sleep(0);
      first.table('endpoints', utf8()).set('web', 'v');
      const second = await world.node('n2').db.joinNetwork('tenant');
      assert.ok(second.table('endpoints', utf8()).has('web'), `loss for ${lossMs} ms`);
    });
});
