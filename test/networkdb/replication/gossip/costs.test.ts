// What idling and occasional writes cost, in counts. On a real host each timer and each packet wakes a process.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import { writeUnderLoss } from '../../../../benchmarks/situations/loss.bench.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { ClockView } from '../../../../src/simulator/time/clock-view.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../outboxes/members.ts';
import { counted, withMembers } from '../outboxes/members.ts';

/** What all members do during some work. `turns` are the waits for the end of a turn. */
async function costOf(
  { mock }: TestContext,
  world: World,
  work: () => Promise<void>,
): Promise<{ timers: number; turns: number; packets: number }> {
  const timers = mock.method(ClockView.prototype, 'fire');
  const turns = mock.method(ClockView.prototype, 'fireDeferred');
  const sent = (): number => world.network.counters()['packets.sent'] ?? 0;
  const before = sent();
  await work();
  const packets = sent() - before;
  const cost = { timers: timers.mock.callCount(), turns: turns.mock.callCount(), packets };
  mock.restoreAll();
  return cost;
}

async function write(world: World, { table }: Member, count: number, gapMs: number): Promise<void> {
  for (let at = 0; at < count; at += 1) {
    table.set(`key-${world.now}`, 'x');
    await world.sleep(gapMs);
  }
}

test('an idle member wakes for little but its probes', async (t) => {
  await withMembers(5, async (world) => {
    await world.sleep(10_000);
    const { timers, packets } = await costOf(t, world, () => world.sleep(20_000));
    assert.equal(packets / 5 / 20, 2);
    assert.ok(timers / 5 / 20 < 1.5, `${timers} timers`);
  });
});

for (const { gapMs, acks } of [
  { gapMs: 100, acks: 2 },
  { gapMs: 500, acks: 4 },
]) {
  test(`a write every ${gapMs} ms fires no timer, and costs five members ${4 + acks} packets`, async (t) => {
    await withMembers(5, async (world, [writer]) => {
      await world.sleep(10_000);
      const count = 20_000 / gapMs;
      const idle = await costOf(t, world, () => world.sleep(20_000));
      const busy = await costOf(t, world, () => write(world, writer, count, gapMs));
      const per = (what: keyof typeof idle): number => (busy[what] - idle[what]) / count;
      assert.equal(Math.round(per('packets')), 4 + acks);
      assert.ok(per('timers') < 0.4, `${per('timers')} timers`);
      assert.ok(per('turns') < 1.7, `${per('turns')} turns`);
    });
  });
}

slow('slight loss costs slightly more packets, and heavy loss delays few writes', async () => {
  const clean = await writeUnderLoss(5, 0, 100);
  for (const [lossRate, limit] of [
    [0.001, 1.05],
    [0.01, 1.3],
  ] as const) {
    const { packets } = await writeUnderLoss(5, lossRate, 600);
    assert.ok(packets <= limit * clean.packets, `${packets} packets at ${lossRate}`);
  }
  const { meanMs, p99Ms } = await writeUnderLoss(5, 0.1, 600);
  assert.ok(meanMs < 4 && p99Ms < 5, `mean ${meanMs} ms, 99 % within ${p99Ms} ms`);
});

test('writes take detours at once for as long as a path is broken, and no longer', async () => {
  await withMembers(3, async (world, [a, b]) => {
    world.network.cut(a.node.host, b.node.host, 'both', 'packets');
    await write(world, a, 1, 1_000);
    for (let size = 2; size < 6; size += 1) {
      await write(world, a, 1, 5);
      assert.equal(b.table.size, size);
      await world.sleep(6_000);
    }
    world.heal();
    await write(world, a, 1, 500);
    const before = counted([a], 'tables.sent.packets');
    await write(world, a, 1, 500);
    assert.equal(counted([a], 'tables.sent.packets') - before, 2);
  });
});

test('an acknowledgement returns by both third members, although the packet came straight too', async () => {
  for (const blocked of [0, 1]) {
    await withMembers(4, async (world, [a, b, ...thirds]) => {
      for (const { node } of [a, thirds[blocked] as Member]) {
        world.network.cut(b.node.host, node.host, 'oneWay', 'packets');
      }
      await world.sleep(5_000);
      await write(world, a, 10, 150);
      const before = counted([a], 'tables.sent.packets');
      await write(world, a, 20, 150);
      // One packet to each member and two detours, without a retransmission.
      assert.equal(counted([a], 'tables.sent.packets') - before, 20 * 5);
    });
  }
});

test('one path that loses much gets detours, although the others lose nothing', async () => {
  await withMembers(8, async (world, [a, b]) => {
    world.network.setLink(a.node.host, b.node.host, { lossRate: 0.25 });
    await write(world, a, 40, 100);
    let lateCount = 0;
    for (let at = 0; at < 60; at += 1) {
      const key = `key-${world.now}`;
      await write(world, a, 1, 100);
      if (!b.table.has(key)) lateCount += 1;
    }
    assert.ok(lateCount <= 2, `${lateCount} of 60 were late`);
  });
});

test('large writes are not held back to be collected', async () => {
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
