// The window that all links of a node share, and what their bytes prove about it.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Uplink } from '../../../src/networkdb/links/uplink.ts';
import type { World } from '../../../src/simulator/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { atMost, timeUntil } from '../../support/costs.ts';
import { slow } from '../../support/slow.ts';
import type { Member } from '../replication/outboxes/members.ts';
import { withMembers } from '../replication/outboxes/members.ts';

function sentBytes({ node }: Member): number {
  return node.db.stats().membership.counters['streams.sentBytes'] ?? 0;
}

function failuresAmong(members: readonly Member[]): string[] {
  const failed: string[] = [];
  for (const { node } of members) node.db.on('fail', ({ name }) => failed.push(name));
  return failed;
}

/** Sends a small message twice a second, which keeps the member's links in use. */
async function chat(world: World, { network }: Member, seconds: number): Promise<void> {
  for (let at = 0; at < 2 * seconds; at += 1) {
    await network.channel('chat').publish(Uint8Array.of(at));
    await world.sleep(500);
  }
}

for (const [count, sizeBytes] of [
  [1, 200_000],
  [4, 50_000],
] as const) {
  test(`${count} × ${sizeBytes} B for seven members keep a slow uplink full and its queue short`, async () => {
    await withMembers(8, async (world, members) => {
      const [sender, ...others] = members;
      const failed = failuresAmong(members);
      const watches = others.map(({ network }) => network.channel('files').watch());
      world.network.setBandwidth(sender.node.host, 125_000);
      const before = sentBytes(sender);
      for (let at = 0; at < count; at += 1) {
        await sender.network.channel('files').publish(new Uint8Array(sizeBytes));
      }
      // The uplink needs 11.2 s.
      for (let second = 1; second <= 12; second += 1) {
        await world.sleep(1_000);
        const queuedBytes = sentBytes(sender) - before - 125_000 * second;
        assert.ok(queuedBytes < 200_000, `${queuedBytes} bytes wait after ${second} s`);
      }
      assert.deepEqual(failed, []);
      assert.ok(watches.every(({ bufferedCount }) => bufferedCount === count));
    });
  });
}

test('members that have stopped reading do not hold the window against the others', async () => {
  await withMembers(6, async (world, [sender, ...others]) => {
    const channel = sender.network.channel('files');
    const reader = others.at(-1)?.network.channel('files').watch();
    await chat(world, sender, 1);
    for (const { node } of others.slice(0, -1)) node.pause(1_000);
    await channel.publish(new Uint8Array(500_000));
    await world.sleep(50);
    assert.equal(reader?.bufferedCount, 1);
  });
});

for (const { receivers, sizeBytes, roundTrips } of [
  { receivers: 7, sizeBytes: 50_000, roundTrips: 2 },
  { receivers: 4, sizeBytes: 200_000, roundTrips: 3 },
]) {
  test(`after a pause, a fast path carries ${sizeBytes} B to ${receivers} members in ${roundTrips} round trips`, async () => {
    await withMembers(receivers + 1, async (world, [sender, ...others]) => {
      const watches = others.map(({ network }) => network.channel('files').watch());
      await chat(world, sender, 1);
      world.setLinks({ latencyMs: 50 });
      world.network.setBandwidth(sender.node.host, 1_250_000_000);
      await sender.network.channel('files').publish(new Uint8Array(sizeBytes));
      const hasArrived = (): boolean => watches.every(({ bufferedCount }) => bufferedCount === 1);
      atMost(await timeUntil(world, hasArrived, 1_000), roundTrips * 100, 'ms');
    });
  });
}

/** Gives all paths a latency of 50 ms, and lets the probes notice it. */
async function moveApart(world: World): Promise<void> {
  world.setLinks({ latencyMs: 50 });
  await world.sleep(4_000);
}

test('on a long path, the first burst waits for no acknowledgement, and neither does a later one', async () => {
  await withMembers(5, async (world, [sender, ...others]) => {
    const watches = others.map(({ network }) => network.channel('files').watch());
    await chat(world, sender, 1);
    for (const count of [1, 2]) {
      await moveApart(world);
      await sender.network.channel('files').publish(new Uint8Array(200_000));
      const hasArrived = (): boolean => watches.every((watch) => watch.bufferedCount === count);
      // The simulated connections alone need 150 ms for that much.
      atMost(await timeUntil(world, hasArrived, 1_000), 170, 'ms');
    }
  });
});

slow(
  'on a long path with a slow uplink, all receivers share the first burst, and the next one starts small',
  async () => {
    await withMembers(8, async (world, members) => {
      const [sender, ...others] = members;
      const failed = failuresAmong(members);
      const watches = others.map(({ network }) => network.channel('files').watch());
      const publish = async (): Promise<number> => {
        const before = sentBytes(sender);
        await sender.network.channel('files').publish(new Uint8Array(100_000));
        await world.sleep(500);
        return sentBytes(sender) - before;
      };
      await chat(world, sender, 1);
      await moveApart(world);
      world.network.setBandwidth(sender.node.host, 50_000);
      await publish();
      await world.sleep(16_000);
      assert.ok(watches.every(({ bufferedCount }) => bufferedCount === 1));
      assert.deepEqual(failed, []);
      atMost(await publish(), 200_000, 'bytes in flight');
    });
  },
);

test('the advance is at most what an uplink of 1 Mbit/s carries in five seconds', () => {
  const uplink = new Uplink(new VirtualClock(), { probeTimeoutMs: 500, roundTripMs: 400 });
  uplink.wrote(5 * 125_000);
  assert.equal(uplink.hasRoom, false);
});

test('a shaper that lets the first bytes through at full speed does not open the window wide', () => {
  const clock = new VirtualClock();
  const uplink = new Uplink(clock, { probeTimeoutMs: 500, roundTripMs: 1 });
  const sizeBytes = 64_000;
  const position = uplink.wrote(sizeBytes);
  clock.runFor(1);
  uplink.acknowledged([{ position, sizeBytes }]);
  atMost(uplink.roomFor(0), 10 * sizeBytes, 'bytes of room');
});

test('a member that answers no probe lives while its link carries bytes, and no longer', async () => {
  await withMembers(3, async (world, members) => {
    const [talker, ...others] = members;
    const { host } = talker.node;
    const failed = failuresAmong(others);
    await chat(world, talker, 1);
    world.network.dropPacket = (from, to) => from.host === host || to.host === host;
    world.network.dropDial = (from, to) => from === host || to.host === host;
    await chat(world, talker, 30);
    assert.deepEqual(failed, []);
    const { counters } = others[0].node.db.stats().membership;
    assert.ok((counters['probes.answeredByLink'] ?? 0) > 0);
    assert.equal(counters['probes.failed'], undefined);
    await world.sleep(30_000);
    assert.deepEqual(failed, ['n1', 'n1']);
  });
});

test('a link proves life to the member that dialled it too, also in a roll call', async () => {
  await withMembers(3, async (world, [listener, talker, crashing]) => {
    const { host } = talker.node;
    const counts = (): boolean => listener.network.membersFor('key', { majorityOf: 3 }).length > 0;
    assert.ok(counts());
    await chat(world, listener, 1);
    world.network.dropPacket = (from, to) => from.host === host || to.host === host;
    world.network.dropDial = (from, to) => from === host || to.host === host;
    const before = listener.node.db.stats().membership.counters['rollCalls'] ?? 0;
    crashing.node.crash();
    talker.node.every(200, () => void talker.network.channel('chat').publish(Uint8Array.of(1)));
    for (let second = 1; second <= 8; second += 1) {
      await world.sleep(1_000);
      assert.ok(counts(), `no majority after ${second} s`);
    }
    assert.ok((listener.node.db.stats().membership.counters['rollCalls'] ?? 0) > before);
  });
});

test('a member that hears a link does not believe one that hears nothing', async () => {
  await withMembers(3, async (world, [talker, listener, accuser]) => {
    const { host } = talker.node;
    const channel = talker.network.channel('chat');
    talker.node.every(500, () => {
      channel.send(listener.node.name, Uint8Array.of(1)).catch(() => undefined);
    });
    await world.sleep(1_000);
    const [failedHere, failedThere] = [failuresAmong([listener]), failuresAmong([accuser])];
    world.network.dropPacket = (from, to) => from.host === host || to.host === host;
    world.network.dropDial = (from, to) => from === host || to.host === host;
    await world.sleep(20_000);
    assert.ok(failedThere.includes(talker.node.name));
    assert.deepEqual(failedHere, []);
  });
});
