// Tables whose entries belong to the network, and not to the member that wrote them.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDB, Table } from '../../../../src/networkdb/index.ts';
import { utf8 } from '../../../../src/networkdb/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { quickOr, slow } from '../../../support/slow.ts';

const LASTS = { lifetime: 'network' } as const;

/** Reaps the entries of departed members after ten seconds instead of half an hour. */
const config = { tables: { reapEntryMs: 10_000, reapPeriodMs: 1_000 } } as const;

async function flagsOf(db: NetworkDB): Promise<Table<string>> {
  const network = db.network('prod') ?? (await db.joinNetwork('prod'));
  return network.table('flags', utf8(), LASTS);
}

// @shows lifetimes-6
test('lasting entries outlive their writer, whether it leaves or is killed', async () => {
  for (const end of ['stop', 'crash'] as const) {
    await simulate({ nodes: 4, checks: true, config }, async (world) => {
      const [admin] = world.nodes;
      assert.ok(admin);
      const flags = await Promise.all(world.nodes.map(({ db }) => flagsOf(db)));
      flags[0]?.set('dark-mode', 'on');
      await world.sleep(1_000);
      await admin[end]();
      // Long enough for ordinary entries to be reaped.
      await world.sleep(quickOr(35_000, 60_000));
      const { db } = await world.spawn({ name: 'late' });
      const late = await flagsOf(db);
      for (const table of [...flags.slice(1), late]) {
        assert.equal(table.get('dark-mode'), 'on');
        assert.equal(table.get('dark-mode', { detail: true })?.owner, admin.name);
      }
      late.set('dark-mode', 'off');
      await world.until(() => flags.slice(1).every((table) => table.get('dark-mode') === 'off'));
    });
  }
});

// @shows deletes-3
slow('a deleted lasting entry stays deleted after its tombstone is evicted', async () => {
  const limits = { maxTombstones: 5 };
  const tables = { ...config.tables, bulkSyncIntervalMs: 5_000 };
  await simulate({ nodes: 3, config: { tables, limits } }, async (world) => {
    const [first, second, third] = await Promise.all(world.nodes.map(({ db }) => flagsOf(db)));
    first?.set('old', 'x');
    first?.set('kept', 'y');
    await world.until(() => third?.has('kept') === true);
    world.nodes[2]?.pause(300_000);
    await world.sleep(60_000);
    first?.delete('old');
    await world.sleep(120_000);
    // A new member's clock starts at the current date, so its deletes are the newest.
    const late = await world.spawn();
    const table = await flagsOf(late.db);
    for (let i = 0; i < 20; i += 1) {
      table.set(`short-${i}`, 'z');
      table.delete(`short-${i}`);
    }
    await world.sleep(60_000);
    assert.equal(third?.has('old'), true);
    await world.sleep(180_000);
    for (const each of [first, second, third, table]) {
      assert.deepEqual(
        [...(each?.entries() ?? [])].map(({ key }) => key),
        ['kept'],
      );
    }
  });
});

// @shows deletes-3
test('a deleted lasting entry stays deleted when a long-partitioned member still has it', async () => {
  await simulate({ nodes: 4, checks: true, config }, async (world) => {
    const tables = await Promise.all(world.nodes.map(({ db }) => flagsOf(db)));
    tables[0]?.set('old', 'x');
    await world.until(() => tables.every((table) => table.has('old')));
    const [lonely, ...others] = world.nodes;
    assert.ok(lonely);
    world.partition([[lonely], others]);
    await world.sleep(quickOr(35_000, 60_000));
    tables[3]?.delete('old');
    tables[0]?.set('new', 'y');
    await world.sleep(quickOr(35_000, 60_000));
    world.heal();
    await world.until(() => tables.every((table) => table.get('new') === 'y'));
    await world.sleep(quickOr(35_000, 60_000));
    assert.deepEqual(
      tables.map((table) => table.has('old')),
      [false, false, false, false],
    );
  });
});
