// Each member gets a write about once: also if it is confirmed, part of a burst, or the member is slow.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { World } from '../../../../src/simulator/index.ts';
import { atMost, costOf, timeUntil } from '../../../support/costs.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from './outboxes/members.ts';
import { counted, fill, withMembers } from './outboxes/members.ts';

const VALUE = 'x'.repeat(2_000);

/** The events that were sent in packets, by link or in repairs, beyond one for each write and receiver. */
function extraCopies(members: readonly Member[], writeCount: number): number {
  const sent = counted(members, 'tables.sent.events') + counted(members, 'tables.comparisons.sent');
  return sent - writeCount * (members.length - 1);
}

/** Makes writes and confirms each. @param gapMs - the time between a write and its flush */
async function confirm(world: World, writer: Member, count: number, gapMs = 0): Promise<void> {
  for (let at = 0; at < count; at += 1) {
    writer.table.set(`key-${writer.table.size}`, 'x');
    if (gapMs > 0) await world.sleep(gapMs);
    await writer.network.flush();
    await world.sleep(200);
  }
}

function makeSlow({ node }: Member, turnMs: number): void {
  node.every(1, () => node.pause(turnMs));
}

for (const count of [5, 20]) {
  // @shows saving-20
  void (count > 5 ? slow : test)(
    `among ${count} members, a flush takes the place of a write's packets`,
    async () => {
      await withMembers(count, async (world, members) => {
        await members[0].network.flush();
        await confirm(world, members[0], 1);
        assert.equal(extraCopies(members, 1), 0);
      });
    },
  );
}

slow(
  'a confirmed write of 900 B costs each receiver at most a fifth more than its bytes',
  async () => {
    await withMembers(5, async (world, [writer]) => {
      await confirm(world, writer, 2);
      const { packetBytes, streamBytes } = await costOf(world, async () => {
        for (let at = 0; at < 20; at += 1) {
          writer.table.set(`key-${writer.table.size}`, 'x'.repeat(900));
          await writer.network.flush();
          await world.sleep(100);
        }
      });
      atMost((packetBytes + streamBytes) / (20 * 900 * 4), 1.2, 'bytes per byte');
    });
  },
);

for (const isFlushed of [true, false]) {
  for (const broken of ['one path', 'all connections of a member']) {
    const what = isFlushed ? 'a flushed write' : 'a write without a flush';
    slow(`${what} is one gossip interval late, if ${broken} just broke`, async () => {
      await withMembers(4, async (world, [writer, cutOff, ...others]) => {
        await confirm(world, writer, 2);
        if (broken === 'one path') world.cut(writer.node, cutOff.node);
        else
          for (const { node } of [writer, ...others])
            world.cut(node, cutOff.node, 'both', 'streams');
        writer.table.set('key', 'x');
        if (isFlushed) await writer.network.flush({ members: 1 });
        atMost(
          await timeUntil(world, () => cutOff.table.has('key'), 300),
          isFlushed ? 210 : 240,
          'ms',
        );
      });
    });
  }
}

for (const count of [2, 4]) {
  slow(
    `among ${count} members, a flushed write goes in packets at once if its connection is reset`,
    async () => {
      await withMembers(count, async (world, [writer, cutOff]) => {
        await confirm(world, writer, 2);
        world.network.refusesLinks = true;
        cutOff.node.runtime.transport.resetStreams();
        writer.table.set('key', 'x');
        writer.network.flush().catch(() => undefined);
        atMost(await timeUntil(world, () => cutOff.table.has('key'), 300), 20, 'ms');
      });
    },
  );
}

slow('short turns of a busy member do not delay the healing of its path', async () => {
  await withMembers(3, async (world, [writer, busy]) => {
    makeSlow(busy, 30);
    await confirm(world, writer, 3);
    world.cut(writer.node, busy.node, 'both', 'streams');
    writer.table.set('key', 'x');
    await writer.network.flush({ members: 1 });
    atMost(await timeUntil(world, () => busy.table.has('key'), 2_000), 250, 'ms');
  });
});

for (const stallMs of [150, 500]) {
  slow(
    `a member's stall of ${stallMs} ms delays the healing of its path by about as much`,
    async () => {
      await withMembers(3, async (world, [writer, stalled]) => {
        await confirm(world, writer, 2);
        stalled.node.pause(stallMs);
        await world.sleep(stallMs);
        await confirm(world, writer, 2);
        world.cut(writer.node, stalled.node, 'both', 'streams');
        writer.table.set('key', 'x');
        await writer.network.flush({ members: 1 });
        atMost(await timeUntil(world, () => stalled.table.has('key'), 2_000), stallMs + 310, 'ms');
      });
    },
  );
}

slow('a flushed write does not wait behind an import that is stuck on its link', async () => {
  await withMembers(3, async (world, [writer, cutOff]) => {
    await confirm(world, writer, 2);
    world.cut(writer.node, cutOff.node, 'both', 'streams');
    fill(writer.lasting, 100, VALUE);
    await world.sleep(50);
    writer.table.set('key', 'x');
    writer.network.flush().catch(() => undefined);
    atMost(await timeUntil(world, () => cutOff.table.has('key'), 1_000), 20, 'ms');
  });
});

/** Flushes a write whose segment to one member TCP has to repeat. @returns whether that member had to wait for it */
async function loseSegment(world: World, writer: Member, member: Member): Promise<boolean> {
  const key = `key-${writer.table.size}`;
  world.cut(writer.node, member.node, 'both', 'streams');
  writer.table.set(key, 'x');
  const flushed = writer.network.flush();
  await world.sleep(100);
  const isLate = !member.table.has(key);
  await world.sleep(110);
  world.heal();
  await flushed;
  await world.sleep(1_000);
  return isLate;
}

slow('flushed writes also go in packets for a while after a loss', async () => {
  await withMembers(3, async (world, members) => {
    const [writer, lossy] = members;
    await confirm(world, writer, 2);
    assert.equal(await loseSegment(world, writer, lossy), true);
    assert.equal(await loseSegment(world, writer, lossy), false);
    await world.sleep(30_000);
    const before = extraCopies(members, 0);
    await confirm(world, writer, 5);
    assert.equal(extraCopies(members, 5), before);
  });
});

// @shows saving-21
slow('a slow member gets no detours of the writes that are flushed', async () => {
  await withMembers(3, async (world, members) => {
    makeSlow(members[1], 400);
    await confirm(world, members[0], 12);
    assert.equal(counted(members, 'tables.sent.detours'), 0);
  });
});

// @shows saving-21
slow('slow members get neither repairs nor detours of what is queued for them', async () => {
  await withMembers(4, async (world, members) => {
    makeSlow(members[1], 350);
    makeSlow(members[2], 270);
    for (let at = 0; at < 400; at += 1) {
      members[0].table.set(`key-${at}`, VALUE.repeat(10));
      await world.sleep(5);
    }
    await world.until(() => members.every(({ table }) => table.size === 400));
    assert.equal(extraCopies(members, 400), 0);
  });
});

slow('a member that is behind fetches the rest soon after its writer has crashed', async () => {
  await withMembers(3, async (world, members) => {
    const [writer, behind, ahead] = members;
    world.network.setLink(writer.node.host, behind.node.host, { latencyMs: 400 });
    fill(writer.lasting, 2_000, VALUE);
    await world.sleep(15_000);
    assert.deepEqual([ahead.lasting.size, counted(members, 'tables.comparisons.sent')], [2_000, 0]);
    assert.ok(behind.lasting.size < 2_000);
    assert.ok((ahead.node.db.stats().tables.lag[behind.node.name]?.missingEntries ?? 0) > 0);
    writer.node.crash();
    atMost(await timeUntil(world, () => behind.lasting.size === 2_000, 10_000), 4_000, 'ms');
  });
});

// @shows saving-21
slow(
  'a burst that blocks its writer goes once to each member, with latency and slight loss',
  async () => {
    await withMembers(
      4,
      async (world, members) => {
        const [writer, , linked] = members;
        world.setLinks({ latencyMs: 20, lossRate: 0.01 });
        linked.table.set('opens a link', VALUE);
        await world.sleep(2_000);
        fill(writer.table, 3_000);
        const flushed = writer.network.flush();
        writer.node.pause(2_000);
        await flushed;
        await world.sleep(3_000);
        // The first eight writes of a burst count as occasional, and also go in packets.
        atMost(extraCopies(members, 1 + 3_000), 8 * 3, 'extra copies');
      },
      {},
      2,
    );
  },
);
