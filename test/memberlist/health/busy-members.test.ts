// Stalls lengthen every wait that blames a peer, and make none endless.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ListeningClock } from '../../../src/memberlist/health/listening-clock.ts';
import type { SimNode } from '../../../src/simulator/index.ts';
import { simulate, VirtualClock } from '../../../src/simulator/index.ts';
import { slow, slowAfterFirst } from '../../support/slow.ts';

function block(nodes: readonly SimNode[], stallMs: number, everyMs = 1): void {
  for (const node of nodes) node.every(everyMs, () => node.pause(stallMs));
}

test('a stall counts as listening for a tenth of a probe interval, and at most half a second', () => {
  for (const [intervalMs, countedMs] of [
    [200, 20],
    [1_000, 100],
    [60_000, 500],
  ] as const) {
    const clock = new VirtualClock();
    const listening = new ListeningClock(clock, intervalMs);
    const firedAt: number[] = [];
    const note = (): void => void firedAt.push(clock.now());
    listening.schedule(3_000, note);
    const cancelled = listening.schedule(3_000, note);
    clock.runFor(2_000);
    listening.stalled(2_000);
    clock.runFor(1_500);
    cancelled.cancel();
    clock.runFor(10_000);
    assert.deepEqual(firedAt, [5_000 - countedMs]);
  }
});

const variant = slowAfterFirst();
for (const [how, config, stallMs, everyMs, withinMs] of [
  ['two thirds of each second', {}, 660, 1_000, 18_000],
  ['130 ms in every turn', {}, 130, 1, 11_000],
  ['a second in every turn', {}, 1_000, 1, 70_000],
  ['200 ms in four seconds, with the wan profile', { profile: 'wan' }, 200, 4_000, 50_000],
  ['250 ms in every turn, with the local profile', { profile: 'local' }, 250, 1, 18_000],
  ['longer than their probe interval', { probe: { intervalMs: 100 } }, 130, 1, 10_000],
] as const) {
  // @shows sick-12
  variant(`members that stall for ${how} drop a lost machine, and nobody else`, async () => {
    await simulate({ nodes: 3, config }, async (world) => {
      const [lost, ...busy] = world.nodes;
      const failed: string[] = [];
      for (const { db } of busy) db.on('fail', ({ name }) => failed.push(name));
      block(busy, stallMs, everyMs);
      await world.sleep(5_000);
      world.partition([busy]);
      lost!.crash();
      await world.sleep(withinMs);
      assert.deepEqual(failed, [lost!.name, lost!.name]);
    });
  });
}

slow('a busy member that is cut off learns from a roll call that it has no majority', async () => {
  await simulate({ nodes: 5 }, async (world) => {
    const [network] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('shop')));
    const hasOwner = (): boolean => network!.membersFor('key', { majorityOf: 5 }).length > 0;
    const busy = world.nodes[0]!;
    block([busy], 250);
    await world.sleep(5_000);
    assert.ok(hasOwner());
    world.partition([[busy]]);
    await world.until(() => !hasOwner(), { withinMs: 10_000 });
    assert.equal(busy.db.members().length, 5);
  });
});

slow('a busy member warns of a blocked UDP port', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [busy, other] = world.nodes as [SimNode, SimNode];
    const codes: string[] = [];
    busy.db.on('warning', ({ code }) => codes.push(code));
    block([busy], 250, 1_000);
    world.cut(busy, other, 'both', 'packets');
    await world.sleep(40_000);
    assert.ok(codes.includes('WARN_UDP_BLOCKED'));
  });
});
