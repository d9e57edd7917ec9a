import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { quickOr, slow } from '../../../support/slow.ts';
import { joinAll } from '../../copies/readiness/replicas.ts';

const config = { limits: { maxNodes: 4 }, tables: { reapEntryMs: 60_000 } };

async function enter(node: SimNode): Promise<SimNode> {
  node.db.on('warning', () => undefined);
  await node.db.joinNetwork('prod', { waitForSync: false });
  return node;
}

function peersOf({ db }: SimNode): string[] {
  return db.peers('prod').map(({ name }) => name);
}

// @shows joins-12
test('at maxNodes, members that have left make room, and a failed one is still remembered', async () => {
  await simulate({ nodes: 3, config, checks: true }, async (world) => {
    await joinAll(world);
    const first = world.node('n1');
    world.node('n3').crash();
    await world.sleep(70_000);
    for (const name of ['a', 'b', 'c']) {
      const job = await enter(await world.spawn({ name }));
      await world.sleep(1_000);
      assert.deepEqual(peersOf(first), [name, 'n1', 'n2']);
      await job.stop();
      await world.sleep(3_000);
    }
    assert.deepEqual(
      first.db.stats().failed.map(({ name }) => name),
      ['n3'],
    );
  });
});

// @shows joins-12
slow(
  'at maxNodes, a failed member makes room once its entries have expired, also for one that was refused',
  async () => {
    await simulate({ nodes: 4, config, checks: true }, async (world) => {
      await joinAll(world);
      const first = world.node('n1');
      world.node('n4').crash();
      await world.sleep(20_000);
      const late = await enter(await world.spawn());
      await world.sleep(20_000);
      assert.deepEqual(peersOf(first), ['n1', 'n2', 'n3']);
      await world.until(() => first.db.stats().failed.length === 0, { withinMs: 60_000 });
      await world.sleep(1_000);
      assert.deepEqual(peersOf(first), ['n1', 'n2', 'n3', 'n5']);
      await late.db.network('prod')!.ready();
    });
  },
);

type Step = 'leave' | 'fail' | 'return' | 'newcomer';

/** Lets `n3` leave or return, `n2` fail, or a new member arrive, a minute apart. @returns what `n1` then reports */
async function unreplacedAfter(world: World, steps: readonly Step[]): Promise<string[]> {
  const [first, failing, leaving] = world.nodes as [SimNode, SimNode, SimNode];
  await world.sleep(130_000);
  for (const step of steps) {
    if (step === 'leave') await leaving.stop();
    else if (step === 'fail') failing.crash();
    else await world.spawn({ ...(step === 'return' && { name: 'n3' }), host: '10.9.0.1' });
    await world.sleep(60_000);
  }
  return first.db.stats().failed.flatMap(({ name, isReplaced }) => (isReplaced ? [] : [name]));
}

// @shows flush-9
test('a member that takes the place of one that left hides no failure', async () => {
  const cases: [Step[], string[]][] = [
    [['leave', 'return', 'fail'], ['n2']],
    [['leave', 'newcomer', 'fail'], ['n2']],
    [['leave', 'fail', 'return'], ['n2']],
    [['fail', 'leave', 'newcomer'], ['n2']],
    [['fail', 'newcomer'], []],
    [['newcomer', 'fail'], []],
  ];
  for (const [steps, expected] of quickOr(cases.slice(1, 4), cases)) {
    const { value } = await simulate({ nodes: 3, config: { hostname: 'box' } }, (world) =>
      unreplacedAfter(world, steps),
    );
    assert.deepEqual(value, expected, steps.join());
  }
});
