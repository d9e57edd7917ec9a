// Which way writes travel, and what that costs.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { slow } from '../../../support/slow.ts';
import { counted, fill, withMembers } from './members.ts';

test('occasional small writes open no connection', async () => {
  await withMembers(3, async (world, members) => {
    for (let at = 0; at < 20; at += 1) {
      members[0].table.set(`key-${at}`, 'x');
      await world.sleep(200);
    }
    assert.equal(members[2].table.size, 20);
    assert.equal(counted(members, 'tables.sent.overLinks'), 0);
    assert.deepEqual(members[0].node.db.stats().tables.links, {});
  });
});

test('at 100 writes a second from all members together, each receiver gets about one copy', async () => {
  await withMembers(5, async (world, members) => {
    for (let at = 0; at < 500; at += 1) {
      members[at % 5]?.table.set(`key-${at}`, 'x');
      await world.sleep(10);
    }
    await world.sleep(2_000);
    for (const { table } of members) assert.equal(table.size, 500);
    const copies = counted(members, 'tables.sent.events') / 500 / 4;
    assert.ok(copies <= 1.2, `${copies}`);
    const overLinks = counted(members, 'tables.sent.overLinks');
    members[0].table.set('later', 'x');
    await world.until(() => members[1].table.has('later'));
    assert.equal(counted(members, 'tables.sent.overLinks'), overLinks, 'packets again');
  });
});

test('a small write to another table passes large values on a slow path', async () => {
  await withMembers(3, async (world, [a, b]) => {
    a.table.set('first', 'x'.repeat(2_000));
    await a.network.flush();
    world.network.setBandwidth(a.node.host, 20_000_000);
    fill(a.table, 20, 'x'.repeat(500_000));
    await world.sleep(10);
    a.lasting.set('claim', 'mine');
    await a.network.flush({ tables: ['settings'] });
    assert.equal(b.lasting.get('claim'), 'mine');
    assert.ok(b.table.size < 10, `${b.table.size}`);
    await a.network.flush();
    assert.equal(b.table.size, 21);
  });
});

test('a member that is behind gets only the newest write of a key', async () => {
  await withMembers(3, async (world, members) => {
    const [a, b] = members;
    world.clog(a.node, b.node, 400);
    for (let at = 0; at < 100; at += 1) a.table.set('hot', `${at}`.padEnd(50_000));
    await a.network.flush();
    assert.equal(b.table.get('hot')?.trim(), '99');
    assert.equal(counted([a], 'tables.sent.overLinks'), 2);
  });
});

test('a byte rate that the user has set holds on links, and a member that falls behind is reported', async () => {
  const config = { gossip: { maxBytesPerSecond: 100_000 } };
  const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
    fill(a.table, 100, 'x'.repeat(10_000));
    await world.sleep(4_000);
    assert.ok(counted([a], 'tables.sent.bytes') < 450_000);
    assert.deepEqual(a.warnings, []);
    await a.network.flush();
    assert.equal(b.table.size, 100);
    assert.deepEqual([...new Set(a.warnings)], ['WARN_MEMBER_BEHIND']);
  };
  await withMembers(3, run, config);
});

test('sustained writes and a burst arrive, and are confirmed, when no connection can be opened', async () => {
  await withMembers(3, async (world, members) => {
    const [a] = members;
    world.partition([[a.node], [members[1].node], [members[2].node]], 'streams');
    for (let at = 0; at < 100; at += 1) {
      a.lasting.set(`key-${at}`, 'x');
      await world.sleep(5);
    }
    await world.sleep(500);
    for (const { lasting } of members) assert.equal(lasting.size, 100);
    assert.ok((await a.network.flush()).tookMs < 1_000);
    fill(a.table, 1_000);
    const { holders } = await a.network.flush({ timeoutMs: 120_000 });
    assert.equal(holders.length, 2);
    for (const { table } of members) assert.equal(table.size, 1_000);
  });
});

test('a write that waited in a queue does not bring back a key that was deleted meanwhile', async () => {
  const config = { tables: { reapPeriodMs: 500, reapEntryMs: 2_000 } };
  const run: Parameters<typeof withMembers>[1] = async (world, [a, b, c]) => {
    await a.network.flush();
    world.cut(a.node, c.node, 'both', 'streams');
    a.table.set('fills the window', 'x'.repeat(1_048_000));
    await world.sleep(10);
    a.table.set('doomed', 'x'.repeat(2_000));
    await world.until(() => b.table.has('doomed'));
    b.table.delete('doomed');
    await world.sleep(4_000);
    assert.equal(c.node.db.stats().tables.tombstones, 0);
    const seen: string[] = [];
    void (async () => {
      for await (const change of c.table.watch()) if ('key' in change) seen.push(change.key);
    })();
    world.heal();
    await a.network.flush();
    assert.deepEqual(seen, ['fills the window']);
  };
  await withMembers(3, run, config);
});

test('a flush does not bring back a gossiped write whose key was deleted long ago', async () => {
  const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
    a.table.set('doomed', 'x');
    await world.until(() => b.table.has('doomed'));
    b.table.delete('doomed');
    await world.sleep(10_000);
    await a.network.flush();
    assert.ok(!b.table.has('doomed'));
  };
  await withMembers(2, run, { tables: { reapPeriodMs: 500, reapEntryMs: 2_000 } });
});

slow(
  'in a large network, members relay over two links each, also past a crashed member',
  async () => {
    await withMembers(40, async (world, members) => {
      const [a, victim, ...rest] = members;
      fill(a.table, 1_000);
      a.table.set('large', 'x'.repeat(50_000));
      await world.until(() => members.every(({ table }) => table.size === 1_001), {
        withinMs: 500,
      });
      assert.ok(counted([a], 'tables.sent.overLinks') <= 2 * 1_001);
      const copies = counted(members, 'tables.sent.events') / 1_001 / 39;
      assert.ok(copies < 2.5, `${copies}`);
      fill(a.lasting, 1_000);
      await world.sleep(4);
      victim.node.crash();
      await world.until(() => rest.every(({ lasting }) => lasting.size === 1_000), {
        withinMs: 15_000,
      });
      assert.equal((await a.network.flush()).holders.length, 38);
    });
  },
);
