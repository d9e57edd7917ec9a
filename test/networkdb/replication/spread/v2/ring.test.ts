// Small writes in a cluster of today's members and real members of release 2.0.
import assert from 'node:assert/strict';

import type { Table } from '../../../../../src/networkdb/index.ts';
import { NetworkDB, utf8 } from '../../../../../src/networkdb/index.ts';
import type { World } from '../../../../../src/simulator/index.ts';
import { simulate } from '../../../../../src/simulator/index.ts';
import { loadRelease } from '../../../../../testkit/released.ts';
import { atMost, timeUntil } from '../../../../support/costs.ts';
import { needs } from '../../../../support/releases.ts';
import { slow } from '../../../../support/slow.ts';

interface Replica {
  readonly host: string;
  readonly db: NetworkDB;
  readonly table: Table<string>;
}

/** Starts members in three zones. @param isOld - whether the member at a place runs 2.0 */
async function start(
  world: World,
  Old: typeof NetworkDB,
  size: number,
  isOld: (at: number) => boolean,
) {
  const replicas: Replica[] = [];
  for (let at = 0; at < size; at += 1) {
    const started = Promise.withResolvers<Replica>();
    const nodeName = `m${10 + at}`;
    world.start(nodeName, async ({ host, runtime }) => {
      const options = { nodeName, bindAddress: host, runtime, tags: { zone: `z${at % 3}` } };
      const db = await (isOld(at) ? Old : NetworkDB).create({ ...options, allowUnencrypted: true });
      if (replicas[0] !== undefined) await db.join([replicas[0].host]);
      started.resolve({ host, db, table: (await db.joinNetwork('prod')).table('t', utf8()) });
    });
    replicas.push(await started.promise);
  }
  await world.sleep(6_000);
  return replicas;
}

/** @returns how long a write takes to reach all */
function timeOfWrite(world: World, replicas: readonly Replica[], writer: Replica): Promise<number> {
  const key = `key-${world.now}`;
  writer.table.set(key, 'x');
  return timeUntil(world, () => replicas.every(({ table }) => table.has(key)), 500);
}

for (const size of [4, 20]) {
  slow(`among ${size} members of both releases, all writes are prompt`, needs('2.0'), async () => {
    const { NetworkDB: Old } = await loadRelease('2.0');
    await simulate({ seed: 1 }, async (world) => {
      const replicas = await start(world, Old, size, (at) => at % 4 === 1 || at === 2);
      for (const writer of replicas.slice(0, 8)) {
        atMost(await timeOfWrite(world, replicas, writer), 40, 'ms');
        await world.sleep(1_000);
      }
      await world.sleep(2_000);
      // A member of 2.0 that got no answer to its packets would have opened links.
      for (const { db } of replicas)
        assert.equal(db.stats().tables.counters['tables.sent.overLinks'] ?? 0, 0);
    });
  });
}

slow('writes get past a cut between a member of 2.0 and one of today', needs('2.0'), async () => {
  const { NetworkDB: Old } = await loadRelease('2.0');
  await simulate({ seed: 1 }, async (world) => {
    const replicas = await start(world, Old, 3, (at) => at === 0);
    const [old, current] = replicas as [Replica, Replica];
    world.cut(old.host, current.host);
    for (const writer of [old, current])
      atMost(await timeOfWrite(world, replicas, writer), 250, 'ms');
  });
});

for (const [size, oldCount] of [
  [2, 1],
  [5, 1],
  [5, 4],
] as const)
  slow(
    `a writer without UDP reaches ${size - 1} others, of which ${oldCount} run 2.0`,
    needs('2.0'),
    async () => {
      const { NetworkDB: Old } = await loadRelease('2.0');
      await simulate({ seed: 1 }, async (world) => {
        const replicas = await start(world, Old, size, (at) => at >= size - oldCount);
        const [writer, ...others] = replicas as [Replica, ...Replica[]];
        for (const { host } of others) world.cut(writer.host, host, 'both', 'packets');
        for (const key of ['first', 'second']) {
          writer.table.set(key, 'x');
          await timeUntil(world, () => others.every(({ table }) => table.has(key)), 4_000);
          assert.ok(
            others.every(({ table }) => table.has(key)),
            key,
          );
          await world.sleep(10_000);
        }
      });
    },
  );
