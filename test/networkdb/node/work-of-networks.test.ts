// A network costs the same among many. These tests count work, and not time.
import assert from 'node:assert/strict';

import type { Network } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { workOf } from '../../support/work.ts';

const settingsOf = (network: Network) => network.table('settings', utf8(), { lifetime: 'network' });

function joinAll({ db }: SimNode, count: number, prefix = 'tenant'): Promise<Network[]> {
  return Promise.all(Array.from({ length: count }, (_, at) => db.joinNetwork(`${prefix}-${at}`)));
}

async function writeAll(networks: readonly Network[]): Promise<void> {
  for (const network of networks) settingsOf(network).set('plan', 'free');
  for (const { holders } of await Promise.all(networks.map((network) => network.flush())))
    assert.equal(holders.length, 1);
}

/**
 * Fails if the work for one network grows with their number.
 *
 * @param prepare - returns the job to count, which returns how many networks it has served
 */
async function assertNoGrowth(
  counts: readonly [few: number, many: number],
  prepare: (world: World, count: number) => Promise<() => Promise<number>>,
): Promise<void> {
  const works: number[] = [];
  for (const count of counts) {
    await simulate({ seed: 1, nodes: 2, trace: { maxLines: 10 } }, async (world) => {
      const job = await prepare(world, count);
      let served = 0;
      const work = await workOf(async () => (served = await job()));
      works.push(Math.round(work / served));
    });
  }
  const [few = 0, many = Infinity] = works;
  assert.ok(many < 1.35 * few, `the work for each grew from ${few} to ${many}`);
}

slow('a first flush, which finds a keeper, does no more work among many networks', () =>
  assertNoGrowth([50, 500], async (world, count) => {
    const networks = await joinAll(world.node('n1'), count);
    return () => writeAll(networks).then(() => count);
  }),
);

slow('taking over a network does no more work if its failed member had many others', () =>
  assertNoGrowth([0, 500], async (world, count) => {
    await writeAll(await joinAll(world.node('n1'), 20));
    await joinAll(world.node('n1'), count, 'other');
    await world.sleep(2_000);
    world.node('n1').crash();
    await world.sleep(15_000);
    return async () => {
      const networks = await joinAll(world.node('n2'), 20);
      assert.ok(networks.every((network) => settingsOf(network).has('plan')));
      return networks.length;
    };
  }),
);

slow('a write that waits for its packet does no more work beside those of many networks', () =>
  assertNoGrowth([100, 1_000], async (world, count) => {
    const tablesOf = async (name: string) =>
      (await joinAll(world.node(name), count)).map((network) => network.table('t', utf8()));
    const [ours, theirs] = [await tablesOf('n1'), await tablesOf('n2')];
    await world.sleep(3_000);
    return async () => {
      for (const table of ours) table.set('k', 'v');
      await world.sleep(1_000);
      assert.ok(theirs.every((table) => table.has('k')));
      return count;
    };
  }),
);
