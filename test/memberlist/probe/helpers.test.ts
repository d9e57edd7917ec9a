// Which members a probe asks for help.
import assert from 'node:assert/strict';

import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const config = { probe: { indirectChecks: 1 } };

async function crashInLoop(world: World, times: number): Promise<void> {
  for (let at = 0; at < times; at += 1) {
    const looping = await world.spawn({ host: '10.0.2.2' });
    await world.sleep(10);
    looping.crash();
    await world.sleep(490);
  }
}

/** @returns the suspicions that either has of the other from now on */
function cutPath(world: World, pair: readonly [SimNode, SimNode]): string[] {
  const suspects: string[] = [];
  for (const { db } of pair) {
    db.on('suspect', ({ name }) => {
      if (pair.some((node) => node.name === name)) suspects.push(name);
    });
  }
  world.cut(...pair);
  return suspects;
}

slow('a probe asks a lasting member for help, and not the processes of a crash loop', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    await world.sleep(6_000);
    await crashInLoop(world, 8);
    const suspects = cutPath(world, [world.node('n2'), world.node('n3')]);
    await crashInLoop(world, 30);
    assert.deepEqual(suspects, []);
  });
});

slow('after a crash loop, a newcomer helps if no other member can', async () => {
  await simulate({ nodes: 2, config }, async (world) => {
    await world.sleep(6_000);
    await crashInLoop(world, 2);
    await world.sleep(5_000);
    await world.spawn();
    await world.sleep(100);
    const suspects = cutPath(world, [world.node('n1'), world.node('n2')]);
    await world.sleep(5_000);
    assert.deepEqual(suspects, []);
  });
});
