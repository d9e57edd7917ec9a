// After its first exchanges, a join only pings the seeds at which it lists a member.
import assert from 'node:assert/strict';

import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { programOf } from '../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

const SEEDS = 14;

const namesOf = (nodes: readonly SimNode[]): string[] => nodes.map(({ name }) => name);

async function withSeeds(run: (world: World, seeds: SimNode[]) => Promise<void>): Promise<void> {
  await simulate({ seed: 1, nodes: SEEDS }, async (world) => {
    for (const { db } of world.nodes) await db.joinNetwork('shop');
    await world.sleep(1_000);
    await run(world, [...world.nodes]);
  });
}

/** A new node joins all seeds. @returns the result of that, and the seeds to which it has connected */
async function join(world: World, seeds: readonly SimNode[], prepare?: (node: SimNode) => void) {
  const node = await world.spawn({ join: [] });
  prepare?.(node);
  const dialled = new Set<string>();
  world.network.onStream = (from, to) => from.host === node.host && dialled.add(to.host);
  const count = await node.db.join(seeds.map(({ host }) => host));
  return { node, count, dialled: namesOf(seeds.filter(({ host }) => dialled.has(host))) };
}

// @shows saving-27
slow('three seeds get an exchange, and the acks of the others count as their answers', () =>
  withSeeds(async (world, seeds) => {
    const { count, dialled } = await join(world, seeds);
    assert.deepEqual([count, dialled], [SEEDS, namesOf(seeds.slice(0, 3))]);
  }),
);

slow('an ack that overtakes the merge of the first exchange counts too', async () => {
  await simulate({ seed: 1, nodes: 50, checks: false }, async (world) => {
    const seeds = [...world.nodes];
    await Promise.all(seeds.map(({ db }) => db.joinNetwork('a-network-with-a-long-name')));
    await world.sleep(1_000);
    world.setLinks({ latencyMs: 0 });
    const { count, dialled } = await join(world, seeds);
    assert.deepEqual([count, dialled.length], [seeds.length, 3]);
  });
});

slow('a seed that gets no packets has its exchange, and one that has crashed does not count', () =>
  withSeeds(async (world, seeds) => {
    const [deaf, crashed] = seeds.slice(-2) as [SimNode, SimNode];
    crashed.crash();
    const { count, dialled } = await join(world, seeds, (it) =>
      world.cut(it, deaf, 'both', 'packets'),
    );
    assert.deepEqual([count, dialled.slice(3)], [SEEDS - 1, [deaf.name]]);
  }),
);

slow('a process that has taken over the address of a listed member is found', () =>
  withSeeds(async (world, seeds) => {
    const { host } = seeds.at(-1) as SimNode;
    seeds.at(-1)?.crash();
    await world.spawn({ name: 'successor', host, join: [] });
    const { node } = await join(world, seeds);
    assert.ok(node.db.members().some(({ name }) => name === 'successor'));
  }),
);

slow('while no member is ready, every seed gets an exchange', async () => {
  await simulate({ seed: 1, nodes: SEEDS }, async (world) => {
    const { count, dialled } = await join(world, [...world.nodes]);
    assert.deepEqual([count, dialled.length], [SEEDS, SEEDS]);
  });
});

slow('members of the last release answer the pings', needs(LAST_RELEASE), async () => {
  const { create } = await programOf(LAST_RELEASE);
  await simulate({ seed: 1 }, async (world) => {
    world.createDb = create;
    const seeds = await world.spawnMany(SEEDS);
    for (const { db } of seeds) await db.joinNetwork('shop');
    await world.sleep(3_000);
    world.createDb = undefined;
    const { count, dialled } = await join(world, seeds);
    assert.deepEqual([count, dialled.length], [SEEDS, 3]);
  });
});
