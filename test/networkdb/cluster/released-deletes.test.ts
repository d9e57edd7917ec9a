// The version vectors beside the real code of the last release, and in files that pass between the two.
import assert from 'node:assert/strict';

import type { Table } from '../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

interface Replica {
  readonly db: NetworkDB;
  readonly host: string;
  readonly flags: Table<string>;
  readonly sessions: Table<string>;
  readonly warnings: string[];
}

/** Starts a replica that keeps 10 tombstones. */
async function start(
  world: World,
  Class: typeof NetworkDB,
  { files, seed }: { readonly files?: MemoryFiles; readonly seed?: Replica } = {},
): Promise<Replica> {
  const host = `10.3.0.${world.processes.length + 1}`;
  const tables = { reapEntryMs: 4_000, reapPeriodMs: 1_000, ...(files && { file: '/tables' }) };
  const options = { bindAddress: host, tables, limits: { maxTombstones: 10 } };
  return new Promise((resolve) => {
    const main: Parameters<World['start']>[1] = async ({ runtime }) => {
      const db = await Class.create({ ...options, runtime });
      const warnings: string[] = [];
      db.on('warning', ({ code }) => warnings.push(code));
      if (seed !== undefined) await db.join([seed.host]);
      const network = await db.joinNetwork('prod');
      const flags = network.table('flags', utf8(), { lifetime: 'network' });
      const sessions = network.table('sessions', utf8(), { lifetime: 'network', ttlMs: 3_600_000 });
      resolve({ db, host, flags, sessions, warnings });
    };
    world.start(host, main, { host, ...(files && { files }) });
  });
}

async function overflow(world: World, table: Table<string>): Promise<void> {
  for (let at = 0; at < 15; at += 1) {
    const key = `churn-${world.now}`;
    table.set(key, 'x');
    await world.sleep(100);
    table.delete(key);
  }
  await world.sleep(10_000);
}

slow(
  'a file with serial numbers opens whole in the last release, and again today',
  needs(LAST_RELEASE),
  async () => {
    const old = (await loadRelease(LAST_RELEASE)).NetworkDB;
    await simulate({ nodes: 0 }, async (world) => {
      const files = new MemoryFiles();
      for (const [round, Class] of [NetworkDB, old, NetworkDB, old].entries()) {
        const { db, flags, sessions, warnings } = await start(world, Class, { files });
        for (const table of [flags, sessions]) {
          assert.equal(table.size, round);
          table.set(`k${round}`, 'v');
          await overflow(world, table);
        }
        await db.close();
        assert.ok(!warnings.includes('WARN_TABLES_FILE'));
      }
    });
  },
);

slow('the memory of deletes survives an upgrade and a rollback', needs(LAST_RELEASE), async () => {
  const old = (await loadRelease(LAST_RELEASE)).NetworkDB;
  for (const [Deleter, Next] of [
    [old, NetworkDB],
    [NetworkDB, NetworkDB],
    [NetworkDB, old],
  ] as const) {
    await simulate({ nodes: 0 }, async (world) => {
      const [newer, older] = [new MemoryFiles(), new MemoryFiles()];
      const spare = await start(world, old, { files: older });
      spare.flags.set('maintenance', 'on');
      const deleter = await start(world, Deleter, { files: newer, seed: spare });
      await spare.db.stop();
      deleter.flags.delete('maintenance');
      await overflow(world, deleter.flags);
      await deleter.db.stop();
      // This start rewrites the file without the evicted tombstones.
      const between = await start(world, Deleter, { files: newer });
      await world.sleep(1_000);
      await between.db.stop();
      const next = await start(world, Next, { files: newer });
      const back = await start(world, Next, { files: older, seed: next });
      await world.sleep(3_000);
      for (const { flags } of [next, back]) assert.equal(flags.has('maintenance'), false);
    });
  }
});

slow(
  'the last release and today keep the same tombstones in one cluster',
  needs(LAST_RELEASE),
  async () => {
    const old = (await loadRelease(LAST_RELEASE)).NetworkDB;
    await simulate({ nodes: 0 }, async (world) => {
      const ours = await start(world, NetworkDB);
      const theirs = await start(world, old, { seed: ours });
      await world.sleep(1_000);
      ours.flags.set('maintenance', 'on');
      await world.sleep(100);
      ours.flags.delete('maintenance');
      await overflow(world, ours.sessions);
      const begun = (): unknown =>
        [ours, theirs].map(({ db }) => db.stats().tables.counters['tables.comparisons.begun']);
      const before = begun();
      await world.sleep(60_000);
      assert.deepEqual(begun(), before);
    });
  },
);
