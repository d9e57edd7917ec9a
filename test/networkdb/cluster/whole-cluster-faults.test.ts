import assert from 'node:assert/strict';

import { utf8 } from '../../../src/index.ts';
import type { SimNode } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

async function tableOf({ db }: SimNode) {
  const network = db.network('shop') ?? (await db.joinNetwork('shop', { waitForSync: false }));
  return network.table('owned', utf8());
}

async function assertAllHold(
  nodes: readonly SimNode[],
  expected: readonly string[],
): Promise<void> {
  for (const node of nodes) {
    const held = Array.from((await tableOf(node)).entries(), ({ key, value }) => `${key}=${value}`);
    assert.deepEqual(held, expected.toSorted(), node.name);
  }
}

slow('after a partition of minutes, both halves merge their members and changes', async () => {
  await simulate({ checks: true }, async (world) => {
    const nodes = await world.spawnMany(6);
    const tables = await Promise.all(nodes.map(tableOf));
    for (const [at, table] of tables.entries())
      for (const key of ['changed', 'deleted']) table.set(`${key}-${at}`, 'before');
    await world.converge();
    world.partition([nodes.slice(0, 3), nodes.slice(3)]);
    await world.sleep(60_000);
    for (const [at, table] of tables.entries()) {
      for (const key of ['changed', 'new']) table.set(`${key}-${at}`, 'apart');
      table.delete(`deleted-${at}`);
    }
    await world.sleep(60_000);
    assert.ok(nodes.every(({ db }) => db.members().length === 3));
    world.heal();
    await world.until(() => world.hasOneView(), { withinMs: 30_000 });
    await world.converge();
    await assertAllHold(
      nodes,
      nodes.flatMap((_, at) => [`changed-${at}=apart`, `new-${at}=apart`]),
    );
  });
});

slow(
  'after all members have restarted within seconds, only their new entries are visible',
  async () => {
    await simulate({ checks: true }, async (world) => {
      const former = await world.spawnMany(6);
      for (const node of former) (await tableOf(node)).set(`old-${node.name}`, 'before');
      await world.converge();
      for (const node of former) {
        (await tableOf(await world.restart(node))).set(`new-${node.name}`, 'after');
        await world.sleep(1_000);
      }
      await world.converge({ withinMs: 30_000 });
      await assertAllHold(
        world.nodes,
        former.map(({ name }) => `new-${name}=after`),
      );
    });
  },
);
