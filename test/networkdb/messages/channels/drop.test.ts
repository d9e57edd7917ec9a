// Channels with onSlow: 'drop'.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Channel } from '../../../../src/index.ts';
import { bytes } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { talkers } from '../../../support/channels.ts';
import { slow } from '../../../support/slow.ts';
import { carryHeaders } from '../../tracing/tracer.ts';

const MIB = 2 ** 20;
/** More than the 64 MiB at which a link would give up its queue. */
const COUNT = 80;

function feedOf(world: World, name: string): Channel<Uint8Array> {
  return world.node(name).db.network('n')!.channel('feed', bytes, { onSlow: 'drop' });
}

function numbersOn(channel: Channel<Uint8Array>): number[] {
  const numbers: number[] = [];
  channel.subscribe(({ message }) => numbers.push(message[0]!));
  return numbers;
}

/** Publishes a mebibyte every 25 ms, and requires that no call takes time. */
async function flood(world: World, channel: Channel<Uint8Array>, count = COUNT): Promise<void> {
  for (let number = 0; number < count; number += 1) {
    const since = world.now;
    await channel.publish(new Uint8Array(MIB).fill(number, 0, 1));
    assert.ok(world.now - since < 1, `message ${number} waited`);
    await world.sleep(25);
  }
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, number) => number);

// @shows messages-11
test('a frozen receiver delays no call, also when its queue is full', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [sender] = await talkers(world);
    numbersOn(feedOf(world, 'n2'));
    world.node('n2').pause(2_500);
    await flood(world, feedOf(world, 'n1'), 34);
    assert.deepEqual(sender!.lost, [{ from: 'n1', to: 'n2', reason: 'full' }]);
  });
});

// @shows messages-11
slow(
  'a frozen receiver delays no call, loses only this channel, and both sides are told',
  async () => {
    await simulate({ seed: 1, nodes: 3 }, async (world) => {
      const [a, b, c] = await talkers(world);
      const [healthy, frozen] = ['n2', 'n3'].map((name) => numbersOn(feedOf(world, name)));
      world.node('n3').pause(2_500);
      await flood(world, feedOf(world, 'n1'));
      await a!.channel.publish('other channel');
      await world.sleep(3_000);
      assert.deepEqual([healthy, b!.lost], [upTo(COUNT), []]);
      assert.deepEqual([frozen, c!.heard], [upTo(32), ['n1: other channel']]);
      const full = { from: 'n1', to: 'n3', reason: 'full' };
      // Drops went on for 1.2 s: one report at their start, one a second later, and one after their end.
      assert.deepEqual(a!.lost, [full, full, full]);
      assert.deepEqual(c!.lost.at(-1), { ...full, reason: 'missed' });
      await feedOf(world, 'n1').publish(Uint8Array.of(99));
      await world.sleep(100);
      assert.equal(frozen!.at(-1), 99);
    });
  },
);

slow("a slow watch on the sender's own node loses messages, and stays open", async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [a] = await talkers(world);
    const channel = feedOf(world, 'n1');
    const watch = channel.watch({ local: true });
    await flood(world, channel);
    assert.equal(watch.bufferedCount, 32);
    assert.deepEqual(a!.lost[0], { from: 'n1', to: 'n1', reason: 'full' });
    assert.equal((await watch.next()).value?.message[0], 0);
  });
});

slow('a loop of calls lets the event loop turn', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    await talkers(world);
    const channel = feedOf(world, 'n1');
    let hasTurned = false;
    world.node('n1').db.node.clock.afterPendingInput(() => (hasTurned = true));
    for (let count = 0; count < 1_000; count += 1) await channel.publish(new Uint8Array(1_000));
    assert.ok(hasTurned);
  });
});

const BAGGAGE = { baggage: 'x'.repeat(8_000) };

slow('headers take no room from messages, at other members or in a local listener', async (t) => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a] = await talkers(world);
    const [channel, tracer] = [feedOf(world, 'n1'), carryHeaders(t)];
    const counts = { kept: 0, bare: 0 };
    const count = (): number => (counts['baggage' in tracer.received ? 'kept' : 'bare'] += 1);
    for (const name of ['n1', 'n2']) feedOf(world, name).subscribe(count, { local: true });
    tracer.sent = BAGGAGE;
    // Together the messages are a quarter of a mebibyte below the limit.
    for (let left = 10_000; left > 0; left -= 1) void channel.publish(new Uint8Array(70));
    for (let left = 31; left > 0; left -= 1) void channel.publish(new Uint8Array(MIB));
    void channel.publish(new Uint8Array(1));
    await world.sleep(3_000);
    const { kept, bare } = counts;
    assert.deepEqual([kept + bare, a!.lost], [2 * 10_032, []]);
    assert.equal(world.node('n1').db.stats().tables.counters['links.droppedHeaders'], bare);
    await channel.publish(new Uint8Array(1));
    await world.sleep(100);
    assert.deepEqual(counts, { kept: kept + 2, bare });
  });
});

slow(
  'only the receiver that is behind loses headers, and its next process gets them',
  async (t) => {
    await simulate({ nodes: 3 }, async (world) => {
      await talkers(world);
      const [channel, tracer] = [feedOf(world, 'n1'), carryHeaders(t)];
      const kept = { n2: 0, n3: 0 };
      const listen = (name: keyof typeof kept): unknown =>
        feedOf(world, name).subscribe(() => (kept[name] += Number('baggage' in tracer.received)));
      listen('n2');
      tracer.sent = BAGGAGE;
      const former = world.node('n3');
      former.crash();
      for (let number = 0; number < 1_500; number += 1) {
        await channel.publish(new Uint8Array(1));
        if (number % 100 === 0) await world.sleep(10);
      }
      await world.sleep(5_000);
      assert.ok(world.node('n1').db.stats().tables.counters['links.droppedHeaders']! > 400);
      await world.restart(former);
      await world.node('n3').db.joinNetwork('n');
      listen('n3');
      await world.sleep(2_000);
      await channel.publish(new Uint8Array(1));
      await world.sleep(100);
      assert.deepEqual(kept, { n2: 1_501, n3: 1 });
    });
  },
);
