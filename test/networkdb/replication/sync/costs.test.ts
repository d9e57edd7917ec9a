// What syncs and comparisons cost.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { inspect } from '../../../../src/networkdb/node/inspector.ts';
import { atMost, costOf } from '../../../support/costs.ts';
import { slow } from '../../../support/slow.ts';
import { counted, fill, memberOf, withMembers } from '../spread/outboxes/members.ts';

// @shows saving-32
slow('members with equal tables exchange neither entries nor comparisons', async () => {
  await withMembers(3, async (world, members) => {
    fill(members[0].table, 5);
    fill(members[1].lasting, 5);
    await world.sleep(45_000);
    const sentBytes = (): number =>
      counted(members, 'tables.sync.bytes') + counted(members, 'tables.comparisons.bytes');
    const before = sentBytes();
    members[1].lasting.set('reaches everybody', 'x');
    await world.sleep(45_000);
    atMost(sentBytes() - before, 0, 'bytes');
  });
});

// @shows saving-30
slow('a large sync is compressed, and needs few connections', async () => {
  await withMembers(1, async (world, [a]) => {
    fill(a.table, 40, 'x'.repeat(100_000));
    const node = await world.spawn();
    const { connections, streamBytes } = await costOf(world, () => memberOf(node));
    assert.equal(node.db.stats().tables.networks['prod']?.entries, 40);
    atMost(connections, 18, 'connections');
    atMost(streamBytes, 400_000, 'bytes');
  });
});

// @shows saving-30
test('a joiner gets entries in the order of their times, so its index only appends', async () => {
  await withMembers(1, async (world, [a]) => {
    for (let at = 0; at < 100; at += 1) a.table.set(`key-${(at * 37) % 100}`, 'x');
    const node = await world.spawn();
    const times: number[] = [];
    inspect(node.db).watchEntries(({ time }) => void times.push(time));
    await memberOf(node);
    assert.equal(times.length, 100);
    atMost(times.filter((time, at) => time < (times[at - 1] ?? 0)).length, 0, 'steps back');
  });
});

// @shows saving-28
slow('a joiner is sent lasting entries once, although any member may send them', async () => {
  await withMembers(4, async (world, members) => {
    fill(members[0].lasting, 100, 'x'.repeat(1_000));
    await members[0].network.flush();
    const node = await world.spawn();
    await world.sleep(1_000);
    // Without packets no member can confirm the joiner's copy, so the joiner asks each by stream.
    world.partition([[node]], 'packets');
    const before = counted(members, 'tables.sync.bytes');
    assert.equal((await memberOf(node)).lasting.size, 100);
    atMost(counted(members, 'tables.sync.bytes') - before, 150_000, 'bytes');
  });
});

// @shows saving-13
slow('a joiner relays nothing of its first sync', async () => {
  await withMembers(2, async (world, [a]) => {
    fill(a.table, 20);
    await world.sleep(2_000);
    const joiner = await memberOf(await world.spawn());
    await world.sleep(2_000);
    assert.equal(joiner.table.size, 20);
    atMost(counted([joiner], 'tables.sent.events'), 0, 'events');
  });
});
