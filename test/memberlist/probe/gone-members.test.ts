// Members that have left or vanished neither confirm a suspicion nor send a nack, and nobody waits for them to.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { seedsUpTo, slow, slowAfterFirst } from '../../support/slow.ts';

/** Lets all machines but the first few vanish, and returns those. */
function keepOnly(world: World, count: number): SimNode[] {
  const kept = world.nodes.slice(0, count);
  world.partition([kept]);
  for (const node of world.nodes.slice(count)) node.crash();
  return kept;
}

function areAlone(nodes: readonly SimNode[]): boolean {
  return nodes.every(({ db }) => db.members().length === nodes.length);
}

for (const [when, hangsFirst] of [
  ['before', false],
  ['during', true],
] as const) {
  // @shows sick-14
  test(`members that leave ${when} a suspicion do not lengthen it`, async () => {
    await simulate({ nodes: 4, config: { suspicion: { maxTimeoutMult: 20 } } }, async (world) => {
      const [kept, hanging, ...leaving] = world.nodes as [SimNode, SimNode, ...SimNode[]];
      const isSuspect = (): boolean => kept.db.members().some(({ state }) => state === 'suspect');
      if (hangsFirst) {
        hanging.pause(600_000);
        await world.until(isSuspect);
      }
      for (const node of leaving) void node.stop();
      await world.until(() => kept.db.members().length === 2);
      hanging.pause(600_000);
      await world.until(isSuspect);
      await world.sleep(4_100);
      assert.ok(areAlone([kept]));
    });
  });
}

const variant = slowAfterFirst();
for (const [count, nodes] of [
  [2, 7],
  [3, 10],
  [3, 20],
] as const) {
  // @shows sick-14
  variant(`${count} survivors of ${nodes} drop the lost machines within 18 s`, async () => {
    for (const seed of seedsUpTo(3)) {
      await simulate({ seed, nodes }, async (world) => {
        // A survivor that has not heard of the last joiner yet could not confirm its failure.
        await world.until(() => areAlone(world.nodes));
        const kept = keepOnly(world, count);
        await world.sleep(6_000);
        for (const { db } of kept) assert.equal(db.healthScore, 0);
        await world.until(() => areAlone(kept), { withinMs: 12_000 });
      });
    }
  });
}

slow('a member that hears nobody blames itself, and drops nobody in a hurry', async () => {
  await simulate({ nodes: 8 }, async (world) => {
    const { db } = keepOnly(world, 1)[0]!;
    await world.sleep(20_000);
    assert.deepEqual([db.healthScore, db.members().length], [7, 8]);
  });
});

slow('a member that only one other cannot reach is not suspected after a roll call', async () => {
  await simulate({ nodes: 5 }, async (world) => {
    const [a, b] = world.nodes as [SimNode, SimNode];
    const suspects = new Set<string>();
    a.db.on('suspect', ({ name }) => suspects.add(name));
    world.cut(a, b);
    const { name } = world.nodes[4]!;
    const kept = keepOnly(world, 4);
    await world.sleep(60_000);
    assert.ok([a, b].some(({ db }) => db.stats().membership.counters['rollCalls'] !== undefined));
    assert.deepEqual([...suspects], [name]);
    assert.ok(areAlone(kept));
  });
});
