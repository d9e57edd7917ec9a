// What gossip returns to the router when it has too much, among members of this release.
import assert from 'node:assert/strict';

import { atMost, costOf } from '../../../../support/costs.ts';
import { slow } from '../../../../support/slow.ts';
import { fill, memberOf, withMembers } from '../outboxes/members.ts';

// @shows saving-12
slow('a burst takes connections although one member has no link', async () => {
  await withMembers(4, async (world, [a, b, ...others]) => {
    world.cut(a.node, b.node, 'both', 'streams');
    a.table.set('finds no link', 'x'.repeat(2_000));
    await world.sleep(11_000);
    const { packets } = await costOf(world, async () => {
      fill(a.table, 200, 'x'.repeat(1_000));
      await world.until(() => [b, ...others].every(({ table }) => table.size === 201));
    });
    atMost(packets, 100, 'packets');
  });
});

// @shows saving-13
slow('the many entries that a newcomer brings to each member are not gossiped on', async () => {
  await withMembers(3, async (world, members) => {
    const newcomer = await memberOf(await world.spawn({ join: false }));
    fill(newcomer.table, 200, 'x'.repeat(1_000));
    await world.sleep(1_000);
    const { packetBytes } = await costOf(world, async () => {
      await newcomer.node.db.join([members[0].node.host]);
      await world.sleep(5_000);
    });
    for (const { table } of members) assert.equal(table.size, 200);
    atMost(packetBytes, 50_000, 'bytes in packets');
  });
});
