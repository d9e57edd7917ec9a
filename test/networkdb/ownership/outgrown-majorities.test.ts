// The note about a majorityOf that is too low for its network.
import assert from 'node:assert/strict';

import type { Network } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

const MINUTE_MS = 60_000;

/** Counts the first member's notes until 16 minutes after `use` has ended. */
async function notesAfter(
  nodes: number,
  use: (network: Network, world: World) => unknown,
): Promise<number> {
  let notes = 0;
  await simulate({ nodes, config: { profile: 'wan' } }, async (world) => {
    const [network] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('prod')));
    world
      .node('n1')
      .db.on('warning', ({ message }) => (notes += Number(message.includes('majorityOf'))));
    await use(network!, world);
    await world.sleep(16 * MINUTE_MS);
  });
  return notes;
}

const flushWith = (majorityOf: number) => (network: Network) =>
  network.flush({ members: 'majority', majorityOf });

slow('a network that has long had room for two majorities raises a note', async () => {
  assert.equal(await notesAfter(2, flushWith(1)), 1);
  assert.equal(await notesAfter(3, flushWith(2)), 0);
});

slow('a raised majorityOf ends the doubt, unless a watch still has the old one', async () => {
  const raisedAfter = (use: (network: Network) => unknown) =>
    notesAfter(2, async (network, world) => {
      await use(network);
      await world.sleep(MINUTE_MS);
      await flushWith(2)(network);
    });
  assert.equal(await raisedAfter(flushWith(1)), 0);
  assert.equal(await raisedAfter((it) => it.watchOwned(['a'], { majorityOf: 1 }).next()), 1);
});

slow('a slow deploy with an extra replica raises no note about majorityOf', async () => {
  const notes = await notesAfter(3, async (network, world) => {
    await flushWith(3)(network);
    for (const name of ['n2', 'n3', 'n4']) {
      await (await world.spawn()).db.joinNetwork('prod');
      await world.sleep(10 * MINUTE_MS);
      await world.node(name).stop();
    }
  });
  assert.equal(notes, 0);
});

slow('status shows an outgrown majorityOf for as long as it lasts, and stays OK', async () => {
  const shop = new Shop();
  for (const host of ['10.3.0.1', '10.3.0.2']) {
    const { db } = await shop.spawnDb({ encryption: { keys: [KEY] }, profile: 'wan' }, host);
    db.on('warning', () => undefined);
    if (host !== '10.3.0.1') await shop.settle(db.join(['10.3.0.1']));
    (await shop.settle(db.joinNetwork('shop'))).membersFor('a', { majorityOf: 1 });
  }
  await shop.sleep(28 * MINUTE_MS);
  const { output, told } = await shop.run(['status', '--seed', '10.3.0.1']);
  assert.equal(output, 'shop: OK, 2 members\n');
  assert.match(told.join(), /note: .*shop has 2 members, but majorityOf is 1/);
  await shop.close();
});
