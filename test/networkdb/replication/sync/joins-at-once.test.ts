// Concurrent joins: one member joins several networks, or several members join one network.
import assert from 'node:assert/strict';

import { utf8 } from '../../../../src/networkdb/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../../support/slow.ts';

/** Only gossip and initial syncs deliver entries. */
const config = { tables: { bulkSyncIntervalMs: false } } as const;

slow(
  'a member that joins several networks at once has the entries of each when its join resolves',
  async () => {
    const names = ['a', 'b', 'c', 'd'];
    for (const seed of seedsUpTo(6)) {
      await simulate({ seed, nodes: 4, config, network: { latencyMs: 5 } }, async (world) => {
        const [late, ...holders] = world.nodes;
        assert.ok(late);
        for (const { db, name } of holders) {
          for (const network of names) {
            (await db.joinNetwork(network)).table('t', utf8()).set(name, 'up');
          }
        }
        await world.sleep(5_000);
        const held = names.map(async (name) => {
          const table = (await late.db.joinNetwork(name)).table('t', utf8());
          return [...table.entries()].length;
        });
        assert.deepEqual(await Promise.all(held), [3, 3, 3, 3], `seed ${seed}`);
      });
    }
  },
);

slow(
  'a formerly lone member syncs with all peers, even if a newcomer has synced with it first',
  async () => {
    await simulate({ nodes: 3, config }, async (world) => {
      const [first, second, newcomer] = world.nodes;
      assert.ok(first && second && newcomer);
      for (const { name, db } of [first, second]) {
        (await db.joinNetwork('prod')).table('t', utf8()).set(name, 'up');
      }
      await world.sleep(5_000);
      const { db } = await world.spawn({ name: 'late', join: false });
      const table = (await db.joinNetwork('prod')).table('t', utf8());
      table.set('late', 'up');
      await db.join([first.host]);
      await world.sleep(200);
      await newcomer.db.joinNetwork('prod');
      await world.sleep(2_000);
      const keys = [...table.entries()].map(({ key }) => key);
      assert.deepEqual(keys, ['late', first.name, second.name]);
    });
  },
);
