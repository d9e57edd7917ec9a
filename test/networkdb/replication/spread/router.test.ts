// Which way writes travel, and what that costs.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { World } from '../../../../src/simulator/index.ts';
import { atMost } from '../../../support/costs.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from './outboxes/members.ts';
import { counted, fill, memberOf, withMembers } from './outboxes/members.ts';

slow('occasional small writes open no connection', async () => {
  await withMembers(3, async (world, members) => {
    for (let at = 0; at < 20; at += 1) {
      members[0].table.set(`key-${at}`, 'x');
      await world.sleep(200);
    }
    assert.equal(members[2].table.size, 20);
    assert.deepEqual(members[0].node.db.stats().tables.links, {});
  });
});

// @shows saving-13
slow(
  'at 100 writes a second from all members together, each receiver gets about one copy',
  async () => {
    await withMembers(5, async (world, members) => {
      for (let at = 0; at < 500; at += 1) {
        members[at % 5]?.table.set(`key-${at}`, 'x');
        await world.sleep(10);
      }
      await world.sleep(2_000);
      for (const { table } of members) assert.equal(table.size, 500);
      const copies = counted(members, 'tables.sent.events') / 500 / 4;
      assert.ok(copies <= 1.2, `${copies}`);
    });
  },
);

// @shows convergence-16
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

// @shows saving-17
slow('a member that is behind gets only the newest write of a key', async () => {
  await withMembers(3, async (world, members) => {
    const [a, b] = members;
    world.clog(a.node, b.node, 400);
    for (let at = 0; at < 100; at += 1) a.table.set('hot', `${at}`.padEnd(50_000));
    await a.network.flush();
    assert.equal(b.table.get('hot')?.trim(), '99');
    atMost(counted([a], 'tables.sent.events'), 2, 'copies');
  });
});

slow(
  'a byte rate that the user has set holds on links, and a member that falls behind is reported',
  async () => {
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
  },
);

// @shows convergence-4
slow(
  'sustained writes and a burst arrive, and are confirmed, when no connection can be opened',
  async () => {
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
  },
);

slow(
  'a write that waited in a queue does not bring back a key that was deleted meanwhile',
  async () => {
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
  },
);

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

test('a member that is alone queues nothing, and a later member gets its writes', async () => {
  await withMembers(1, async (world, [a]) => {
    fill(a.table, 100);
    await world.sleep(1_000);
    assert.equal(a.node.db.stats().tables.queued.own, 0);
    assert.equal((await memberOf(await world.spawn())).table.size, 100);
  });
});

/** Writes one key after another at a pace. @returns how long each took to reach a member */
async function delays(world: World, from: Member, to: Member, load: Load): Promise<number[]> {
  const { count, everyMs, bytes = 10, flushes = false } = load;
  const took: Promise<number>[] = [];
  for (let at = 0; at < count; at += 1) {
    const [key, writtenAt] = [`key-${world.now}`, world.now];
    from.table.set(key, 'x'.repeat(bytes));
    if (flushes) void from.network.flush({ timeoutMs: 500 }).catch(() => undefined);
    const arrival = world.until(() => to.table.has(key), { withinMs: 20_000 });
    took.push(arrival.then(() => world.now - writtenAt));
    await world.sleep(everyMs);
  }
  return Promise.all(took);
}

interface Load {
  readonly count: number;
  readonly everyMs: number;
  readonly bytes?: number;
  readonly flushes?: boolean;
}

const LOADS: Readonly<Record<string, Load & { readonly firstMs: number }>> = {
  occasional: { count: 12, everyMs: 300, firstMs: 250 },
  flushed: { count: 12, everyMs: 300, flushes: true, firstMs: 300 },
  sustained: { count: 160, everyMs: 25, firstMs: 1_500 },
  large: { count: 12, everyMs: 300, bytes: 5_000, firstMs: 1_500 },
};

// @shows convergence-3
slow(
  'occasional, flushed, sustained and large writes get around a cut between two members',
  async () => {
    for (const [name, load] of Object.entries(LOADS)) {
      await withMembers(3, async (world, [a, b]) => {
        await delays(world, a, b, { ...load, count: load.count / 4 });
        await world.sleep(1_500);
        world.cut(a.node, b.node);
        const took = await delays(world, a, b, load);
        assert.ok(Math.max(...took) <= load.firstMs, `${name}: ${Math.max(...took)} ms at first`);
        assert.ok((took.at(-1) ?? NaN) <= 30, `${name}: ${took.at(-1)} ms later on`);
      });
    }
  },
);

async function blockPackets(world: World, [a, b]: [Member, Member, ...Member[]]): Promise<void> {
  world.partition([[b.node]], 'packets');
  for (const [from, to] of [
    [a, b],
    [b, a],
  ] as const) {
    const took = await delays(world, from, to, { count: 10, everyMs: 500 });
    assert.ok(Math.max(...took) <= 1_500, `${Math.max(...took)} ms at first`);
    assert.ok((took.at(-1) ?? NaN) <= 50, `${took.at(-1)} ms later on`);
  }
}

// @shows convergence-4
test('writes get to and from a member whose packets are blocked', async () => {
  await withMembers(3, blockPackets);
});

slow('writes get around blocked packets in a large network too', async () => {
  await withMembers(18, blockPackets);
});

slow(
  'a link that does not open to a live member is reported, and one to a crashed member is not',
  async () => {
    await withMembers(3, async (world, [a, b, c]) => {
      const named = new Set<unknown>();
      a.node.db.on('warning', ({ code, fields }) => {
        if (code === 'WARN_NO_LINK') named.add(fields['node']);
      });
      world.cut(a.node, b.node, 'both', 'streams');
      c.node.crash();
      a.node.every(1_000, () => a.table.set('large', `${world.now}`.padEnd(2_000)));
      await world.sleep(45_000);
      assert.deepEqual([...named], [b.node.name]);
    });
  },
);

for (const route of ['gossip', 'links'] as const) {
  slow(
    `with route '${route}', occasional, sustained and bursty writes all take that transport`,
    async () => {
      const run: Parameters<typeof withMembers>[1] = async (world, members) => {
        const [a, b] = members;
        await delays(world, a, b, { count: 3, everyMs: 500 });
        await delays(world, a, b, { count: 50, everyMs: 5 });
        fill(a.table, 600);
        await world.until(() => b.table.size === 653, { withinMs: 500 });
        const unused = route === 'gossip' ? 'tables.sent.overLinks' : 'tables.sent.packets';
        assert.equal(counted(members, unused), 0);
      };
      await withMembers(3, run, { tables: { route } });
    },
  );

  slow(
    `batchMs collects writes on the transport '${route}', and a flush does not wait for it`,
    async () => {
      const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
        const took = await delays(world, a, b, { count: 4, everyMs: 100 });
        assert.deepEqual(
          took.map((ms) => 100 * Math.floor(ms / 100)),
          [400, 300, 200, 100],
        );
        a.table.set('urgent', 'x');
        assert.ok((await a.network.flush()).tookMs < 50);
      };
      await withMembers(3, run, { tables: { route, batchMs: 400 } });
    },
  );
}
