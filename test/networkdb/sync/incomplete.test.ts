import assert from 'node:assert/strict';
import { test } from 'node:test';

import { memberOf, withMembers } from '../replication/members.ts';

test('a join that no member answers warns, and the tables arrive later', async () => {
  await withMembers(2, async (world, [a, b]) => {
    a.lasting.set('checkout', 'off');
    const node = await world.spawn();
    await world.sleep(1_000);
    for (const other of [a, b]) world.cut(node, other.node, 'both', 'streams');
    const joiner = await memberOf(node);
    assert.equal(joiner.lasting.size, 0);
    assert.ok(joiner.warnings.includes('WARN_SYNC_INCOMPLETE'));
    world.heal();
    await world.until(() => joiner.lasting.has('checkout'));
  });
});

test('a join does not warn if one member has sent the tables, or if there is none to ask', async () => {
  await withMembers(2, async (world, [a, b]) => {
    a.lasting.set('checkout', 'off');
    await a.network.flush();
    const node = await world.spawn();
    await world.sleep(1_000);
    b.node.crash();
    const joiner = await memberOf(node);
    await node.db.joinNetwork('empty');
    assert.equal(joiner.lasting.get('checkout'), 'off');
    assert.deepEqual(joiner.warnings, []);
  });
});
