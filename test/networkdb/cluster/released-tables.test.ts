// Expiry, stamps, numbered syncs and the tables file beside the real code of the last release.
import assert from 'node:assert/strict';

import type { Network } from '../../../src/networkdb/index.ts';
import { NetworkDB, utf8 } from '../../../src/networkdb/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

const LASTING = { lifetime: 'network' } as const;

/** Starts a member of any release, which joins the first. */
async function add(cluster: DbCluster, release: typeof NetworkDB): Promise<NetworkDB> {
  const { db } = await cluster.spawnDb({}, undefined, { release });
  if (cluster.dbs.length > 1) await cluster.settle(db.join([cluster.dbs[0]!.host]));
  return db;
}

function join(cluster: DbCluster, db: NetworkDB): Promise<Network> {
  return cluster.settle(db.joinNetwork('prod'));
}

function total({ dbs }: DbCluster, counter: string): number {
  return dbs.reduce((sum, { db }) => sum + (db.stats().tables.counters[counter] ?? 0), 0);
}

slow('the last release holds expiring tables without repair', needs(LAST_RELEASE), async () => {
  const [cluster, old] = [new DbCluster(), await loadRelease(LAST_RELEASE)];
  const networks: Network[] = [];
  const write = (key: string): void => {
    for (const lifetime of ['owner', 'network'] as const)
      networks[0]!.table(lifetime, utf8(), { lifetime, ttlMs: 100_000 }).set(key, 'v');
    networks[0]!.table('plain', utf8()).set(key, 'v');
  };
  for (const Class of [NetworkDB, old.NetworkDB, NetworkDB, old.NetworkDB]) {
    networks.push(await join(cluster, await add(cluster, Class)));
    write(`after-${networks.length}`);
  }
  await cluster.settle(networks[0]!.flush());
  cluster.runFor(10_000);
  const begun = total(cluster, 'tables.comparisons.begun');
  cluster.runFor(60_000);
  assert.equal(total(cluster, 'tables.comparisons.begun'), begun);
  assert.equal(total(cluster, 'tables.dropped.name'), 0);
  const held = cluster.dbs.map(({ db }) => db.stats().tables.entries);
  assert.deepEqual(held, [12, 12, 12, 12]);
});

slow(
  'joins of several networks at once are whole beside the last release',
  needs(LAST_RELEASE),
  async () => {
    const old = (await loadRelease(LAST_RELEASE)).NetworkDB;
    for (const [Holder, Joiner] of [
      [old, NetworkDB],
      [NetworkDB, old],
    ] as const) {
      const cluster = new DbCluster();
      const table = (await join(cluster, await add(cluster, Holder))).table('t', utf8());
      for (let at = 0; at < 3_000; at += 1) table.set(`k${at}`, 'x'.repeat(200));
      const joiner = await add(cluster, Joiner);
      const startedAt = cluster.clock.now();
      const sizes = ['empty', 'prod'].map(async (name) => {
        return (await joiner.joinNetwork(name)).table('t').size;
      });
      assert.deepEqual(await cluster.settle(Promise.all(sizes)), [0, 3_000]);
      assert.ok(cluster.clock.now() - startedAt < 1_000);
    }
  },
);

slow(
  'the last release and today replace the lasting writes that they have seen',
  needs(LAST_RELEASE),
  async () => {
    const cluster = new DbCluster();
    const ours = (await join(cluster, await add(cluster, NetworkDB))).table('t', utf8(), LASTING);
    ours.set('k', 'blind');
    const old = await add(cluster, (await loadRelease(LAST_RELEASE)).NetworkDB);
    const theirs = (await join(cluster, old)).table('t', utf8(), LASTING);
    assert.equal(theirs.get('k'), 'blind');
    for (const [round, writer] of [theirs, ours, theirs, ours].entries()) {
      cluster.runFor(60_000);
      writer.set('k', String(round));
      cluster.runFor(1_000);
      assert.deepEqual([ours.get('k'), theirs.get('k')], [String(round), String(round)]);
    }
  },
);

slow(
  'a tables file of several pieces passes between the last release and today',
  needs(LAST_RELEASE),
  async () => {
    const [cluster, files] = [new DbCluster(), new MemoryFiles()];
    const old = (await loadRelease(LAST_RELEASE)).NetworkDB;
    for (const [round, Class] of [old, NetworkDB, old, NetworkDB].entries()) {
      const options = { tables: { file: '/tables' } };
      const { db } = await cluster.spawnDb(options, undefined, { files, release: Class });
      const network = await join(cluster, db);
      const plain = network.table('a', utf8(), LASTING);
      for (const table of [plain, network.table('b', utf8(), { ...LASTING, ttlMs: 3_600_000 })]) {
        assert.equal(table.size, round);
        table.set(`k${round}`, 'x'.repeat(600_000));
      }
      await cluster.settle(new Promise<void>((done) => cluster.clock.schedule(2_000, done)));
      await cluster.settle(db.close());
    }
  },
);
