// A process restarts under its name and address before the others have declared the last one failed.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { joinAll } from '../copies/readiness/replicas.ts';

const config = { encryption: { keys: [new Uint8Array(32).fill(7)] } };

/** Runs `work` while each process of `n3` joins the cluster and then hangs, until the next one takes its place. */
async function besideCrashLoop(world: World, work: () => Promise<void>): Promise<void> {
  const failed: string[] = [];
  world.node('n1').db.on('fail', ({ name }) => failed.push(name));
  await world.sleep(1_000);
  const loop = { isOver: false };
  const restarts = (async () => {
    while (!loop.isOver) {
      const node = await world.restart(world.node('n3'), { join: [world.node('n1')] });
      await world.sleep(5);
      node.pause(1_000);
      await world.sleep(700);
    }
  })();
  await world.sleep(100);
  await work();
  loop.isOver = true;
  await restarts;
  assert.deepEqual(failed, []);
}

// @shows work-1
slow('a crash loop under a fixed name keeps no keys and holds up no flush', async () => {
  await simulate({ nodes: 3, checks: true }, async (world) => {
    const [network, other] = await joinAll(world);
    await besideCrashLoop(world, async () => {
      network!.table('t', utf8()).set('k', 'v');
      assert.deepEqual((await network!.flush({ timeoutMs: 1_000 })).holders, ['n2']);
      await world.sleep(3_000);
      for (const each of [network!, other!]) assert.deepEqual(each.peers(), ['n1', 'n2']);
    });
  });
});

// @shows work-1
test('a crash loop under a fixed name holds up no rotation', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    await besideCrashLoop(world, async () => {
      const { missing } = await world.node('n1').db.rotateKey({ timeoutMs: 5_000, revoke: false });
      assert.deepEqual(missing, ['n3']);
    });
  });
});

slow('a restarted process that joins its network at once stays among the peers', async () => {
  await simulate({ nodes: 3, checks: true }, async (world) => {
    await joinAll(world);
    const sizes = new Set<number>();
    world.node('n1').db.on('peers', ({ peers }) => sizes.add(peers.length));
    const { db } = await world.restart(world.node('n3'));
    await db.joinNetwork('prod');
    await world.sleep(3_000);
    assert.deepEqual([...sizes], [3]);
  });
});
