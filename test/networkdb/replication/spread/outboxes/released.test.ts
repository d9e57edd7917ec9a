// Tables in a cluster of today's members and real members of the last release.
import assert from 'node:assert/strict';

import type { Network, Table } from '../../../../../src/networkdb/index.ts';
import { NetworkDB, utf8 } from '../../../../../src/networkdb/index.ts';
import type { SimProcess, World } from '../../../../../src/simulator/index.ts';
import { simulate } from '../../../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../../../testkit/released.ts';
import { needs } from '../../../../support/releases.ts';
import { slow } from '../../../../support/slow.ts';

interface Replica {
  readonly self: SimProcess;
  readonly db: NetworkDB;
  readonly network: Network;
  readonly table: Table<string>;
}

const encryption = { keys: ['ab'.repeat(32)] };

async function start(
  world: World,
  Class: typeof NetworkDB,
  nodeName: string,
  seed?: Replica,
): Promise<Replica> {
  return new Promise((resolve) => {
    world.start(nodeName, async (self) => {
      const { host: bindAddress, runtime } = self;
      const db = await Class.create({ nodeName, bindAddress, encryption, runtime });
      if (seed !== undefined) await db.join([seed.self.host]);
      const network = await db.joinNetwork('prod');
      resolve({ self, db, network, table: network.table('t', utf8(), { lifetime: 'network' }) });
    });
  });
}

slow(
  'a rolling upgrade under load loses no write, and each flush names true holders',
  needs(LAST_RELEASE),
  async () => {
    const { NetworkDB: Old } = await loadRelease(LAST_RELEASE);
    await simulate({ seed: 1 }, async (world) => {
      const replicas: Replica[] = [];
      for (let at = 0; at < 3; at += 1)
        replicas.push(await start(world, Old, `old${at}`, replicas[0]));
      await world.sleep(1_000);
      let count = 0;
      const write = ({ table }: Replica): string => {
        count += 1;
        table.set(`key-${count}`, 'x'.repeat(count % 25 === 0 ? 5_000 : 100));
        return `key-${count}`;
      };
      const load = async (): Promise<void> => {
        for (let step = 0; step < 40; step += 1) {
          replicas.forEach(write);
          await world.sleep(10);
        }
        for (const replica of replicas) {
          const key = write(replica);
          const { holders } = await replica.network.flush({ timeoutMs: 10_000 });
          assert.equal(holders.length, replicas.length - 1);
          for (const { table, db } of replicas)
            assert.ok(table.has(key), `${db.name} lacks ${key}`);
        }
      };
      for (let at = 0; at < 3; at += 1) {
        replicas.push(await start(world, NetworkDB, `new${at}`, replicas.at(-1)));
        await load();
        const { db } = replicas.shift() as Replica;
        await db.leave();
        await db.close();
        await load();
      }
      for (const { table } of replicas) assert.equal(table.size, count);
    });
  },
);

slow(
  'a member of the last release is named as a holder of a rewritten key only once it has the key',
  needs(LAST_RELEASE),
  async () => {
    const { NetworkDB: Old } = await loadRelease(LAST_RELEASE);
    await simulate({ seed: 1 }, async (world) => {
      const old = await start(world, Old, 'old');
      const current = await start(world, NetworkDB, 'new', old);
      await world.sleep(1_000);
      world.setLinks({ latencyMs: 30 });
      const write = (): void => current.table.set('hot', `${world.now}`.padEnd(20_000));
      write();
      const stop = current.self.every(5, write);
      assert.deepEqual((await current.network.flush({ timeoutMs: 3_000 })).holders, ['old']);
      assert.ok(old.table.has('hot'));
      stop();
    });
  },
);

slow(
  'a member that leaves hands a burst to a member of the last release',
  needs(LAST_RELEASE),
  async () => {
    const { NetworkDB: Old } = await loadRelease(LAST_RELEASE);
    await simulate({ seed: 1 }, async (world) => {
      const old = await start(world, Old, 'old');
      const current = await start(world, NetworkDB, 'new', old);
      await world.sleep(1_000);
      for (let at = 0; at < 3_000; at += 1) current.table.set(`key-${at}`, 'x'.repeat(100));
      current.table.set('large', 'x'.repeat(300_000));
      await current.db.leave();
      assert.equal(old.table.size, 3_001);
    });
  },
);
