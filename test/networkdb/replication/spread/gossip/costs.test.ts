// What idling and occasional writes cost, in counts. On a real host each timer and each packet wakes a process.
import assert from 'node:assert/strict';

import type { World } from '../../../../../src/simulator/index.ts';
import { simulate } from '../../../../../src/simulator/index.ts';
import { atMost, costOf, timeUntil } from '../../../../support/costs.ts';
import { slow } from '../../../../support/slow.ts';
import type { Member } from '../outboxes/members.ts';
import { memberOf, withMembers } from '../outboxes/members.ts';

async function write(world: World, { table }: Member, count: number, gapMs: number): Promise<void> {
  for (let at = 0; at < count; at += 1) {
    table.set(`key-${world.now}`, 'x');
    await world.sleep(gapMs);
  }
}

// @shows saving-6
slow('an idle member wakes for little but its probes', async () => {
  await withMembers(5, async (world) => {
    await world.sleep(10_000);
    const { timers, packets } = await costOf(world, () => world.sleep(20_000));
    atMost(packets / 5 / 20, 2, 'packets a second');
    assert.ok(timers / 5 / 20 < 1.5, `${timers} timers`);
  });
});

for (const wire of ['protobuf', 'memberlist'] as const) {
  // @shows saving-6
  slow(
    `on the ${wire} wire, a member that is alone sleeps until it has somebody to gossip to`,
    async () => {
      await simulate({ seed: 1, nodes: 2, config: { wire } }, async (world) => {
        const lone = await world.spawn({ join: false });
        await memberOf(lone);
        await world.sleep(10_000);
        const { timers } = await costOf(world, () => world.sleep(20_000));
        atMost(timers / 3 / 20, 1.5, 'timers a second');
        await lone.db.join([world.node('n1').host]);
        await world.until(() => world.hasOneView(), { withinMs: 500 });
      });
    },
  );
}

// @shows saving-12
slow('sustained writes leave packets for links, which wake members less often', async () => {
  await withMembers(2, async (world, [a, b]) => {
    const cost = await costOf(world, () => write(world, a, 200, 2));
    const wakeUps = cost.packets + cost.writesOf(a.node) + cost.writesOf(b.node);
    atMost(wakeUps, 80, 'packets and writes to a connection');
  });
});

// @shows saving-4
slow('members that join in quick succession are announced together', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    // From ten members on, a joiner tells all of itself. One announcement at a time takes 184 packets here.
    const joiners = await world.spawnMany(8, { join: false });
    const { packets } = await costOf(world, async () => {
      for (const { db } of joiners) await db.join([world.node('n1').host]);
      await world.sleep(100);
    });
    atMost(packets, 150, 'packets');
  });
});

// @shows saving-14
slow('large writes are not held back to be collected', async () => {
  await withMembers(3, async (world, [a, b]) => {
    a.table.set('first', 'x'.repeat(20_000));
    await world.sleep(100);
    for (let at = 0; at < 10; at += 1) {
      a.table.set(`key-${at}`, 'x'.repeat(20_000));
      await world.sleep(4);
      assert.ok(b.table.has(`key-${at}`), `write ${at}`);
    }
  });
});

// @shows saving-6
slow('an idle member does not measure its paths every minute', async () => {
  await withMembers(2, async (world) => {
    await world.sleep(10_000);
    let paddedCount = 0;
    world.network.dropPacket = (_from, _to, bytes) => {
      if (bytes.length > 1_000) paddedCount += 1;
      return false;
    };
    await world.sleep(200_000);
    atMost(paddedCount, 2, 'padded packets');
  });
});

slow('among zones, a write crosses one slow path on its way to each member', async () => {
  await simulate({ seed: 1, nodes: 0 }, async (world) => {
    const zoneOf = (at: number): string => `z${at % 6}`;
    for (let at = 0; at < 18; at += 1)
      await world.spawn({ config: { tags: { zone: zoneOf(at) } } });
    const members = await Promise.all(world.nodes.map(memberOf));
    for (const [from, a] of world.nodes.entries()) {
      for (const [to, b] of world.nodes.entries()) {
        if (zoneOf(from) !== zoneOf(to)) world.network.setLink(a.host, b.host, { latencyMs: 40 });
      }
    }
    await world.sleep(3_000);
    for (const { table } of members.slice(0, 3)) {
      const key = `key-${world.now}`;
      table.set(key, 'x');
      const hasArrived = (): boolean => members.every((member) => member.table.has(key));
      atMost(await timeUntil(world, hasArrived, 400), 75, 'ms');
    }
  });
});
