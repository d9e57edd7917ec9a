// A member that deletes a network's last lasting entry and leaves keeps the tombstone for those that still have the entry.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';

const grantsOf = (network: Network) => network.table('grants', utf8(), { lifetime: 'network' });
const join = ({ db }: SimNode): Promise<Network> => db.joinNetwork('tenant');

async function share(world: World, a: SimNode, b: SimNode): Promise<[Network, Network]> {
  const networks: [Network, Network] = [await join(a), await join(b)];
  grantsOf(networks[0]).set('ann', 'admin');
  await world.sleep(3_000);
  return networks;
}

async function revokeAndLeave(network: Network, forget = false): Promise<void> {
  grantsOf(network).delete('ann');
  await network.flush();
  network.leave({ forget });
}

test('the last delete reaches a member that was cut off, although its writer has left', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [away, writer] = await share(world, world.node('n1'), world.node('n2'));
    world.partition([['n1']]);
    await revokeAndLeave(writer);
    await world.sleep(10_000);
    world.heal();
    await world.until(() => !grantsOf(away).has('ann'));
  });
});

slow('the last delete beats the copy of a member that has left just before', async () => {
  for (const forget of [false, true]) {
    await simulate({ nodes: 3, network: { latencyMs: 10 } }, async (world) => {
      const [keeper, writer] = await share(world, world.node('n1'), world.node('n2'));
      keeper.leave();
      await revokeAndLeave(writer, forget);
      await world.sleep(60_000);
      assert.equal(grantsOf(await join(world.node('n3'))).has('ann'), false);
    });
  }
});

slow('the last delete beats the tables file of a member that returns', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const start = () =>
      world.spawn({ files: new MemoryFiles(), config: { tables: { file: '/t' } } });
    const returning = await start();
    const [former, writer] = await share(world, returning, await start());
    former.leave();
    await world.sleep(2_000);
    await revokeAndLeave(writer);
    await world.sleep(2_000);
    assert.equal(grantsOf(await join(returning)).has('ann'), false);
  });
});

slow('such tombstones are dropped in the end if no member is known to have the entry', async () => {
  await simulate({ nodes: 2, config: { tables: { reapEntryMs: 60_000 } } }, async (world) => {
    const [first, second] = await share(world, world.node('n1'), world.node('n2'));
    await revokeAndLeave(first);
    second.leave();
    await world.sleep(300_000);
    assert.deepEqual(
      world.nodes.map(({ db }) => db.stats().tables.tombstones),
      [0, 0],
    );
  });
});
