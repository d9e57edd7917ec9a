// Expiry, stamps, numbered syncs and the tables file beside the real code of earlier releases.
import assert from 'node:assert/strict';

import type { Network, NetworkDBOptions } from '../../../src/networkdb/index.ts';
import { NetworkDB, utf8 } from '../../../src/networkdb/index.ts';
import { createMemoryRuntime, MemoryFiles } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { loadRelease, RELEASES } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { firstAndLast, slow } from '../../support/slow.ts';

const LASTING = { lifetime: 'network' } as const;

/** Starts members of any release in one simulated network. Each joins the first. */
class Mixed extends DbCluster {
  readonly started: NetworkDB[] = [];

  async add(Class: typeof NetworkDB, options: NetworkDBOptions = {}, files = new MemoryFiles()) {
    const seed = this.started.length + 1;
    const host = `10.2.0.${seed}`;
    const runtime = createMemoryRuntime({ network: this.network, host, seed, files });
    const config = { nodeName: `n${seed}`, bindAddress: host, runtime, ...options };
    const db = await this.settle(Class.create(config));
    this.started.push(db);
    if (seed > 1 && options.tables === undefined) await this.settle(db.join(['10.2.0.1']));
    return db;
  }

  async join(db: NetworkDB): Promise<Network> {
    return this.settle(db.joinNetwork('prod'));
  }

  total(counter: string): number {
    return this.started.reduce((sum, db) => sum + (db.stats().tables.counters[counter] ?? 0), 0);
  }
}

for (const release of firstAndLast(RELEASES)) {
  const knowsExpiry = release >= '0.3';
  const title = knowsExpiry
    ? 'holds expiring tables without repair'
    : 'neither sees nor repairs expiring tables';
  slow(`${release} ${title}`, needs(release), async () => {
    const [cluster, old] = [new Mixed(), await loadRelease(release)];
    const networks: Network[] = [];
    const write = (key: string): void => {
      for (const lifetime of ['owner', 'network'] as const)
        networks[0]!.table(lifetime, utf8(), { lifetime, ttlMs: 100_000 }).set(key, 'v');
      networks[0]!.table('plain', utf8()).set(key, 'v');
    };
    for (const Class of [NetworkDB, old.NetworkDB, NetworkDB, old.NetworkDB]) {
      networks.push(await cluster.join(await cluster.add(Class)));
      write(`after-${networks.length}`);
    }
    await cluster.settle(networks[0]!.flush());
    cluster.runFor(10_000);
    const begun = cluster.total('tables.comparisons.begun');
    cluster.runFor(60_000);
    assert.equal(cluster.total('tables.comparisons.begun'), begun);
    assert.equal(cluster.total('tables.dropped.name'), 0);
    const held = cluster.started.map((db) => db.stats().tables.entries);
    assert.deepEqual(held, knowsExpiry ? [12, 12, 12, 12] : [12, 4, 12, 4]);
  });

  slow(
    `joins of several networks at once are whole beside ${release}`,
    needs(release),
    async () => {
      const old = (await loadRelease(release)).NetworkDB;
      for (const [Holder, Joiner] of [
        [old, NetworkDB],
        [NetworkDB, old],
      ] as const) {
        const cluster = new Mixed();
        const table = (await cluster.join(await cluster.add(Holder))).table('t', utf8());
        for (let at = 0; at < 3_000; at += 1) table.set(`k${at}`, 'x'.repeat(200));
        const joiner = await cluster.add(Joiner);
        const startedAt = cluster.clock.now();
        const sizes = ['empty', 'prod'].map(async (name) => {
          return (await joiner.joinNetwork(name)).table('t').size;
        });
        assert.deepEqual(await cluster.settle(Promise.all(sizes)), [0, 3_000]);
        assert.ok(cluster.clock.now() - startedAt < 1_000);
      }
    },
  );
}

slow('0.2 and today replace the lasting writes that they have seen', needs('0.2'), async () => {
  const cluster = new Mixed();
  const ours = (await cluster.join(await cluster.add(NetworkDB))).table('t', utf8(), LASTING);
  ours.set('k', 'blind');
  const old = await cluster.add((await loadRelease('0.2')).NetworkDB);
  const theirs = (await cluster.join(old)).table('t', utf8(), LASTING);
  assert.equal(theirs.get('k'), 'blind');
  for (const [round, writer] of [theirs, ours, theirs, ours].entries()) {
    cluster.runFor(60_000);
    writer.set('k', String(round));
    cluster.runFor(1_000);
    assert.deepEqual([ours.get('k'), theirs.get('k')], [String(round), String(round)]);
  }
});

slow(
  'a tables file passes between 0.2 and today until an entry expires',
  needs('0.2'),
  async () => {
    const [cluster, files] = [new Mixed(), new MemoryFiles()];
    const old = (await loadRelease('0.2')).NetworkDB;
    const options = { tables: { file: '/tables' } };
    for (const [round, Class] of [old, NetworkDB, old, NetworkDB].entries()) {
      const db = await cluster.add(Class, options, files);
      const network = await cluster.join(db);
      assert.equal(network.table('t', utf8(), LASTING).size, round);
      network.table('t', utf8(), LASTING).set(`k${round}`, 'v');
      if (round === 3) network.table('deny', utf8(), { ...LASTING, ttlMs: 1_000 }).set('k', 'v');
      await cluster.settle(db.close());
    }
    await assert.rejects(cluster.add(old, options, files), /has version 2/);
  },
);

slow('a tables file of several pieces passes between 0.3 and today', needs('0.3'), async () => {
  const [cluster, files] = [new Mixed(), new MemoryFiles()];
  const old = (await loadRelease('0.3')).NetworkDB;
  for (const [round, Class] of [old, NetworkDB, old, NetworkDB].entries()) {
    const db = await cluster.add(Class, { tables: { file: '/tables' } }, files);
    const network = await cluster.join(db);
    const plain = network.table('a', utf8(), LASTING);
    for (const table of [plain, network.table('b', utf8(), { ...LASTING, ttlMs: 3_600_000 })]) {
      assert.equal(table.size, round);
      table.set(`k${round}`, 'x'.repeat(600_000));
    }
    await cluster.settle(new Promise<void>((done) => cluster.clock.schedule(2_000, done)));
    await cluster.settle(db.close());
  }
});

// A known defect, which `docs/run/older-releases.md` lists: the answers of 0.2 do not name their requests.
slow(
  'a member that leaves during its join and joins again takes the rest of the first answer of 0.2 for the second',
  needs('0.2'),
  async () => {
    const [cluster, old] = [new Mixed(), await loadRelease('0.2')];
    const source = await cluster.join(await cluster.add(old.NetworkDB));
    const db = await cluster.add(NetworkDB);
    for (let key = 0; key < 50; key += 1)
      source.table('files', utf8()).set(`${key}`, 'x'.repeat(40_000));
    cluster.runFor(2_000);
    cluster.network.setBandwidth('10.2.0.1', 4_000_000);
    const first = await cluster.settle(db.joinNetwork('prod', { waitForSync: false }));
    while (first.table('files').size === 0) cluster.runFor(1);
    first.leave();
    const files = (await cluster.join(db)).table('files');
    assert.ok(files.size < 50, `${files.size} entries`);
    cluster.runFor(1_000);
    assert.equal(files.size, 50);
  },
);
