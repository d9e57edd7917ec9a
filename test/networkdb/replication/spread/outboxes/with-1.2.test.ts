// Flushes and stops between today's members and real members of 1.2.
import assert from 'node:assert/strict';

import type { Network, Table } from '../../../../../src/networkdb/index.ts';
import { NetworkDB, utf8 } from '../../../../../src/networkdb/index.ts';
import type { World } from '../../../../../src/simulator/index.ts';
import { simulate } from '../../../../../src/simulator/index.ts';
import { loadRelease } from '../../../../../testkit/released.ts';
import { needs } from '../../../../support/releases.ts';
import { slow } from '../../../../support/slow.ts';
import { fill } from './members.ts';

interface Replica {
  readonly host: string;
  readonly db: NetworkDB;
  readonly network: Network;
  readonly table: Table<string>;
}

function start(
  world: World,
  Class: typeof NetworkDB,
  nodeName: string,
  seed?: Replica,
): Promise<Replica> {
  return new Promise((resolve) => {
    world.start(nodeName, async ({ host, runtime }) => {
      const db = await Class.create({
        nodeName,
        bindAddress: host,
        runtime,
        encryption: { keys: ['ab'.repeat(32)] },
      });
      if (seed !== undefined) await db.join([seed.host]);
      const network = await db.joinNetwork('prod');
      resolve({ host, db, network, table: network.table('t', utf8(), { lifetime: 'network' }) });
    });
  });
}

slow(
  'a large table is handed over to and from 1.2, and a leaver of 1.2 confirms a flush',
  needs('1.2'),
  async () => {
    const { NetworkDB: Old } = await loadRelease('1.2');
    for (const isLeaverOld of [true, false]) {
      await simulate({ seed: 1 }, async (world) => {
        const leaver = await start(world, isLeaverOld ? Old : NetworkDB, 'leaver');
        const stayer = await start(world, isLeaverOld ? NetworkDB : Old, 'stayer', leaver);
        await world.sleep(3_000);
        world.network.setBandwidth(leaver.host, 1_000_000);
        fill(leaver.table, 1_000, 'x'.repeat(1_000));
        const left = leaver.db.leave();
        stayer.table.set('ann', 'banned');
        assert.deepEqual((await stayer.network.flush()).missing, []);
        assert.equal(stayer.network.peers().includes('leaver'), isLeaverOld);
        assert.equal(leaver.table.get('ann'), 'banned');
        await left;
        assert.equal(stayer.table.size, 1_001);
      });
    }
  },
);
