// The window that all links of a node share, and what their bytes prove about it.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Uplink } from '../../../src/networkdb/links/uplink.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate, VirtualClock } from '../../../src/simulator/index.ts';
import { atMost, timeUntil } from '../../support/costs.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';
import type { Member } from '../replication/spread/outboxes/members.ts';
import { counted, withMembers } from '../replication/spread/outboxes/members.ts';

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
  // @shows saving-25
  slow(
    `${count} × ${sizeBytes} B for seven members keep a slow uplink full and its queue short`,
    async () => {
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
    },
  );
}

// @shows saving-25
slow('members that have stopped reading do not hold the window against the others', async () => {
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
  // @shows saving-25
  slow(
    `after a pause, a fast path carries ${sizeBytes} B to ${receivers} members in ${roundTrips} round trips`,
    async () => {
      await withMembers(receivers + 1, async (world, [sender, ...others]) => {
        const watches = others.map(({ network }) => network.channel('files').watch());
        await sender.network.channel('earlier').publish(new Uint8Array(sizeBytes));
        await chat(world, sender, 1);
        world.setLinks({ latencyMs: 50 });
        world.network.setBandwidth(sender.node.host, 1_250_000_000);
        await sender.network.channel('files').publish(new Uint8Array(sizeBytes));
        const hasArrived = (): boolean => watches.every(({ bufferedCount }) => bufferedCount === 1);
        atMost(await timeUntil(world, hasArrived, 1_000), roundTrips * 100, 'ms');
      });
    },
  );
}

slow('on a busy host, the window holds a burst up for one turn at most', async () => {
  await withMembers(16, async (world, [writer, ...others]) => {
    const turnMs = 95;
    await chat(world, writer, 1);
    writer.node.every(1, () => writer.node.pause(turnMs));
    await world.sleep(4_000);
    const behind: number[] = [];
    writer.node.every(1, () => {
      behind.push(writer.table.size - Math.min(...others.map(({ table }) => table.size)));
      writer.table.set(`key-${writer.table.size}`, 'x'.repeat(30_000));
    });
    await world.sleep(12 * turnMs);
    // Without any window, members are one write behind, because links write at the end of a turn.
    atMost(Math.max(...behind), 2, 'writes behind');
  });
});

slow('room in the window is used in the turn in which it is acknowledged', async (t) => {
  await withMembers(12, async (world, [writer, ...others]) => {
    await chat(world, writer, 1);
    // On a busy host, yielding to the event loop takes two long turns.
    const { clock } = writer.node.runtime;
    t.mock.method(clock, 'afterPendingInput', (run: () => void) => clock.schedule(100, run));
    for (let at = 0; at < 3; at += 1) writer.table.set(`key-${at}`, 'x'.repeat(20_000));
    const hasArrived = (): boolean => others.every(({ table }) => table.size === 3);
    atMost(await timeUntil(world, hasArrived, 1_000), 50, 'ms');
  });
});

/** Gives all paths a latency of 50 ms, and lets the probes notice it. */
async function moveApart(world: World): Promise<void> {
  world.setLinks({ latencyMs: 50 });
  await world.sleep(4_000);
}

// @shows saving-25
slow('on a long path, only the first burst of a process waits for acknowledgements', async () => {
  await withMembers(5, async (world, [sender, ...others]) => {
    const watches = others.map(({ network }) => network.channel('files').watch());
    await chat(world, sender, 1);
    for (const count of [1, 2]) {
      await moveApart(world);
      await sender.network.channel('files').publish(new Uint8Array(200_000));
      const hasArrived = (): boolean => watches.every((watch) => watch.bufferedCount === count);
      // The simulated connections alone need 150 ms for that much, and TCP's slow start would need 400.
      atMost(await timeUntil(world, hasArrived, 1_000), count === 1 ? 420 : 170, 'ms');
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

test('the burst allowance is at most what an uplink of 1 Mbit/s carries in five seconds', () => {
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

slow(
  'a member that answers no probe lives while its link carries bytes, and no longer',
  async () => {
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
  },
);

slow('a link proves life to the member that dialled it too, also in a roll call', async () => {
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

slow('a member that hears a link does not believe one that hears nothing', async () => {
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

/** Publishes `count` tiny messages every 100 ms for six seconds of a large publish. @returns the longest delay */
async function longestDelayBesideFile(bytesPerSecond: number, count: number): Promise<number> {
  let longestMs = 0;
  await withMembers(3, async (world, [sender, receiver]) => {
    const watch = receiver.network.channel('ticks').watch();
    await chat(world, sender, 1);
    world.network.setBandwidth(sender.node.host, bytesPerSecond);
    await sender.network.channel('files').publish(new Uint8Array(4 * bytesPerSecond));
    const [ticks, sentAt] = [sender.network.channel('ticks'), [] as number[]];
    for (let step = 0; step < 60; step += 1) {
      for (let at = 0; at < count; at += 1) {
        sentAt.push(world.now);
        await ticks.publish(new Uint8Array(100));
        await world.sleep(100 / count);
      }
      // Skip the first burst, which is sent before the uplink's speed is known.
      if (step >= 20)
        longestMs = Math.max(longestMs, world.now - (sentAt[watch.bufferedCount] ?? world.now));
    }
  });
  return longestMs;
}

slow(
  'beside a large message, occasional small ones wait only for the queue of the uplink',
  async () => {
    atMost(await longestDelayBesideFile(125_000, 1), 1_000, 'ms');
  },
);

slow('beside a large message, a lane of many small ones gets an equal share', async () => {
  atMost(await longestDelayBesideFile(250_000, 20), 2_000, 'ms');
});

slow('once an uplink has proved slow, a transfer gets nobody suspected', async () => {
  await withMembers(5, async (world, members) => {
    const [sender] = members;
    world.network.setBandwidth(sender.node.host, 100_000);
    for (const { network } of members) network.channel('files').watch();
    await sender.network.channel('files').publish(new Uint8Array(500_000));
    await world.sleep(5_000);
    const unanswered = (): number[] =>
      members.map(({ node }) => {
        const { counters } = node.db.stats().membership;
        return (counters['probes.failed'] ?? 0) + (counters['probes.answeredByLink'] ?? 0);
      });
    const before = unanswered();
    await world.sleep(12_000);
    assert.deepEqual(unanswered(), before);
  });
});

for (const latencyMs of [1, 10]) {
  slow(
    `with quick probes and a latency of ${latencyMs} ms, a large publish at 1 Mbit/s gets nobody failed`,
    async () => {
      const config = { probe: { intervalMs: 250 } };
      for (const seed of seedsUpTo(3)) {
        await simulate({ seed, nodes: 5, config, network: { latencyMs } }, async (world) => {
          const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
          const [sender, ...others] = networks.map((each) => each.channel('files'));
          const watches = others.map((channel) => channel.watch());
          const failed: string[] = [];
          for (const { db } of world.nodes) db.on('fail', ({ name }) => failed.push(name));
          await world.sleep(2_000);
          world.network.setBandwidth(world.node('n1').host, 125_000);
          await sender?.publish(new Uint8Array(200_000));
          await world.sleep(8_000);
          assert.deepEqual(failed, []);
          assert.ok(watches.every(({ bufferedCount }) => bufferedCount === 1));
        });
      }
    },
  );
}

/** Publishes at full speed, and at once again at 1 Mbit/s. Nobody may fail, and all must get both messages. */
async function slowDownAfterTransfer(world: World, members: [Member, ...Member[]]): Promise<void> {
  const [sender, ...others] = members;
  const failed = failuresAmong(members);
  const watches = others.map(({ network }) => network.channel('files').watch());
  const haveAll = (count: number): boolean => watches.every((each) => each.bufferedCount === count);
  await sender.network.channel('files').publish(new Uint8Array(500_000));
  await world.until(() => haveAll(1));
  world.network.setBandwidth(sender.node.host, 125_000);
  await sender.network.channel('files').publish(new Uint8Array(150_000));
  await world.sleep(members.length * 1_300);
  assert.deepEqual(failed, []);
  assert.ok(haveAll(2));
}

slow(
  'with quick probes, an uplink that slows down after a fast transfer gets nobody failed',
  async () => {
    await withMembers(5, slowDownAfterTransfer, { probe: { intervalMs: 250 } });
  },
);

slow(
  'with nine receivers, an uplink that slows down after a fast transfer gets nobody failed',
  async () => {
    await withMembers(10, slowDownAfterTransfer);
  },
);

slow('stop() waits for a lasting write that a slow uplink is still carrying', async () => {
  await withMembers(5, async (world, members) => {
    const [writer, ...others] = members.map(({ lasting }) => lasting);
    const [{ node }] = members;
    world.network.setBandwidth(node.host, 125_000);
    writer?.set('large', 'x'.repeat(200_000));
    await node.db.stop();
    assert.ok(others.some((table) => table.size === 1));
  });
});

slow('repairs send no second copy of a write that a slow uplink is still carrying', async () => {
  await withMembers(4, async (world, [writer, ...others]) => {
    world.network.setBandwidth(writer.node.host, 125_000);
    writer.lasting.set('large', 'x'.repeat(600_000));
    writer.node.every(250, () => writer.table.set('time', String(world.now)));
    // The uplink needs 14.4 s.
    await world.sleep(13_000);
    assert.equal(counted([writer], 'tables.comparisons.sent'), 0);
    await world.sleep(7_000);
    assert.ok(others.every(({ lasting }) => lasting.size === 1));
  });
});
