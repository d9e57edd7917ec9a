// What is left of an entry after its deadline, beside wrong clocks, stale members and members of the last release.
import assert from 'node:assert/strict';

import type { NetworkDB, Table } from '../../../src/index.ts';
import { createMemoryRuntime, simulate } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow, slowAfterFirst } from '../../support/slow.ts';
import { LIFETIMES, open, openAll, PATH, tables, total } from './expiring-tables.ts';

const PAGE = 'x'.repeat(10_000);

function fill(table: Table<string> | undefined, count: number): void {
  for (let at = 0; at < count; at += 1) table?.set(`page-${at}`, PAGE);
}

for (const lifetime of LIFETIMES) {
  slow(`a joiner is sent no expired value, and finds nothing to repair: ${lifetime}`, async () => {
    await simulate({ nodes: 2, checks: true }, async (world) => {
      const [a] = await openAll(world, { lifetime });
      fill(a, 50);
      await world.sleep(6_000);
      const before = total(world, 'tables.sync.bytes');
      await open((await world.spawn()).db, { lifetime });
      await world.sleep(2_000);
      assert.ok(total(world, 'tables.sync.bytes') - before < PAGE.length);
      const begun = total(world, 'tables.comparisons.begun');
      await world.sleep(20_000);
      assert.equal(total(world, 'tables.comparisons.begun'), begun);
    });
  });

  slow(
    `a member that first hears of an entry from a wrong clock gets its value later: ${lifetime}`,
    async () => {
      await simulate({ nodes: 3, checks: true }, async (world) => {
        const [a, , c] = await openAll(world, { lifetime, ttlMs: 300_000 });
        a!.set('k', 'old', { ttlMs: 3_600_000 });
        world.node('n2').setDateOffset(600_000);
        await world.sleep(1_000);
        world.partition([['n3']]);
        a!.set('k', 'new');
        await world.sleep(30_000);
        world.heal();
        world.cut('n1', 'n3');
        await world.until(() => world.hasOneView() && !c!.has('k'), { withinMs: 90_000 });
        await world.sleep(10_000);
        assert.equal(a!.get('k'), 'new');
        world.mend('n1', 'n3');
        await world.until(() => c!.get('k') === 'new', { withinMs: 60_000 });
      });
    },
  );

  slow(
    `a writer's wrong clock deletes nothing for the others, and its correction brings the entry back: ${lifetime}`,
    async () => {
      for (const aheadMs of [310_000, 7_200_000]) {
        await simulate({ nodes: 2, config: { tables } }, async (world) => {
          const [a, b] = await openAll(world, { lifetime, ttlMs: 300_000 });
          a!.set('k', 'v');
          await world.sleep(1_000);
          world.node('n1').setDateOffset(aheadMs);
          await world.sleep(aheadMs > 400_000 ? 60_000 : 3_000);
          assert.deepEqual([a!.get('k'), b!.get('k')], [undefined, 'v']);
          world.node('n1').setDateOffset(0);
          await world.sleep(45_000);
          assert.deepEqual([a!.get('k'), b!.get('k')], ['v', 'v']);
        });
      }
    },
  );
}

slow(
  'a member whose clock is behind stops repairing once its clock reaches the deadline',
  async () => {
    await simulate({ nodes: 1, checks: true }, async (world) => {
      fill((await openAll(world))[0], 3);
      await world.sleep(6_000);
      const late = await open((await world.spawn({ dateOffsetMs: -20_000 })).db);
      assert.equal(late.size, 0);
      await world.sleep(60_000);
      const begun = total(world, 'tables.comparisons.begun');
      await world.sleep(60_000);
      assert.equal(total(world, 'tables.comparisons.begun'), begun);
    });
  },
);

const SHORTENINGS: Record<string, (table: Table<string>) => void> = {
  'a write': (table) => table.set('k', 'brief'),
  'two writes': (table) => ['one', 'two'].forEach((value) => table.set('k', value)),
  'a delete and a write': (table) => table.delete('k') && table.set('k', 'brief'),
};

const variant = slowAfterFirst();
for (const [how, shorten] of Object.entries(SHORTENINGS)) {
  // @shows lifetimes-10
  variant(
    `a shortened deadline holds against a file that missed it, even after a deploy: ${how}`,
    async () => {
      const config = { tables: { ...tables, file: PATH } };
      await simulate({ nodes: 2, config }, async (world) => {
        const [writer, stale] = [world.node('n1'), world.node('n2')];
        const [table] = await openAll(world);
        table!.set('k', 'long', { ttlMs: 200_000 });
        await world.sleep(1_000);
        await stale.stop();
        shorten(table!);
        const heir = await world.spawn();
        await open(heir.db);
        await writer.stop();
        await world.sleep(90_000);
        await heir.stop();
        const all = [await open((await world.restart(heir, { join: false })).db)];
        all.push(await open((await world.restart(stale, { join: [world.node(heir.name)] })).db));
        await world.sleep(5_000);
        for (const each of all) assert.equal(each.has('k'), false);
        await world.sleep(150_000);
        for (const { db } of world.nodes) assert.equal(db.stats().tables.entries, 0);
      });
    },
  );
}

/** Starts a member of the last release that has joined the first node. */
async function spawnOld(cluster: DbCluster): Promise<NetworkDB> {
  const host = '10.9.0.1';
  const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 1 });
  const { NetworkDB: Old } = await loadRelease(LAST_RELEASE);
  const db = await cluster.settle(Old.create({ nodeName: 'old', bindAddress: host, runtime }));
  cluster.dbs.push({ db, runtime, host });
  await cluster.settle(db.join([cluster.dbs[0]!.host]));
  return db;
}

for (const lifetime of LIFETIMES) {
  slow(
    `members of the last release cause no lasting repairs: ${lifetime}`,
    needs(LAST_RELEASE),
    async () => {
      const cluster = new DbCluster();
      const all: Table<string>[] = [];
      for (const { db } of await cluster.spawnJoinedDbs(2))
        all.push(await cluster.settle(open(db, { lifetime })));
      fill(all[0], 300);
      cluster.clock.runFor(10_000);
      all.push(await cluster.settle(open(await spawnOld(cluster), { lifetime })));
      cluster.clock.runFor(20_000);
      const begun = () => total({ nodes: cluster.dbs }, 'tables.comparisons.begun');
      const before = begun();
      cluster.clock.runFor(60_000);
      assert.equal(begun(), before);
      all.forEach((table, at) => table.set(`fresh-${at}`, PAGE));
      cluster.clock.runFor(3_000);
      for (const table of all) assert.equal(table.size, 3);
      const settled = begun();
      cluster.clock.runFor(60_000);
      assert.equal(begun(), settled);
      await cluster.close();
    },
  );

  slow(`members of the last release follow a touch: ${lifetime}`, needs(LAST_RELEASE), async () => {
    const cluster = new DbCluster();
    const [node] = await cluster.spawnJoinedDbs(1);
    const ours = await cluster.settle(open(node!.db, { lifetime }));
    const theirs = await cluster.settle(open(await spawnOld(cluster), { lifetime }));
    ours.set('ours', 'a');
    theirs.set('theirs', 'b');
    cluster.clock.runFor(1_000);
    for (const key of ['ours', 'theirs']) ours.touch(key, { ttlMs: 60_000 });
    cluster.clock.runFor(50_000);
    assert.deepEqual([...theirs.entries()], [...ours.entries()]);
    assert.deepEqual(
      [...theirs.entries()].map(({ owner }) => owner),
      ['d1', 'old'],
    );
    await cluster.close();
  });
}
