import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fill, withMembers } from '../outboxes/members.ts';

test('a burst that an open link took when TCP was cut arrives in packets, and is confirmed', async () => {
  await withMembers(2, async (world, [a, b]) => {
    await a.network.flush();
    world.cut(a.node, b.node, 'both', 'streams');
    fill(a.lasting, 400, 'x');
    assert.deepEqual((await a.network.flush()).holders, [b.node.name]);
    assert.equal(b.lasting.size, 400);
  });
});

test('a member whose TCP is blocked confirms more recent writes than fit in a packet', async () => {
  await withMembers(2, async (world, [a, b]) => {
    world.cut(a.node, b.node, 'both', 'streams');
    await a.network.flush();
    // By then the dial has failed, so the next flush polls the member from the start.
    await world.sleep(11_000);
    fill(a.lasting, 20, 'x'.repeat(200));
    assert.deepEqual((await a.network.flush({ timeoutMs: 2_000 })).holders, [b.node.name]);
  });
});
