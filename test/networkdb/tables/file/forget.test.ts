// What `leave({ forget: true })` does to the memory and the file of a node, also in the middle of a pass.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { Network, NetworkDB, Table } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { memberOf } from '../../replication/spread/outboxes/members.ts';
import { churn, Disk, PATH, saved, start, withNode } from './disk.ts';

const NOTHING = { keys: [], seenCount: 0 };
const open = (network: Network): Table<string> =>
  network.table('t', utf8(), { lifetime: 'network' });
const used = (db: NetworkDB): number => db.stats().tables.limits.maxEntries.used;

test('a forgotten network leaves memory and the file, and one that was only left stays', async () => {
  await withNode(async ({ world, disk, db, network, save }) => {
    const other = await db.joinNetwork('other');
    open(other).set('kept', 'v');
    await save('saved');
    open(network).set('unsaved', 'v');
    other.leave();
    network.leave({ forget: true });
    await world.sleep(1_000);
    assert.deepEqual([saved(disk), used(db)], [{ keys: ['kept'], seenCount: 1 }, 1]);
    assert.deepEqual(
      [open(await db.joinNetwork('n')).size, open(await db.joinNetwork('other')).size],
      [0, 1],
    );
  });
});

for (const end of ['stop', 'close'] as const) {
  test(`${end}() right after a network was forgotten removes it from the file`, async () => {
    await withNode(async ({ disk, db, network, save }) => {
      await save('a');
      network.leave({ forget: true });
      await db[end]();
      assert.deepEqual(saved(disk), NOTHING);
    });
  });
}

test('a full volume loses a forgotten network too', async () => {
  await withNode(async ({ world, disk, db, network, save }) => {
    open(await db.joinNetwork('other')).set('kept', 'v');
    await save('a', 'x'.repeat(1_000));
    disk.capacity = disk.sizeOf(PATH);
    network.leave({ forget: true });
    await world.sleep(2_000);
    assert.deepEqual(saved(disk), { keys: ['kept'], seenCount: 1 });
  });
});

test('a rewrite that fails to remove a forgotten network is repeated after a minute', async () => {
  await withNode(async ({ world, disk, network, save, warnings }) => {
    await save('a');
    disk.canReplace = false;
    network.leave({ forget: true });
    await world.sleep(50_000);
    assert.equal(warnings.filter((it) => it.includes('still has a forgotten network')).length, 1);
    disk.canReplace = true;
    await world.sleep(12_000);
    assert.deepEqual(saved(disk), NOTHING);
  });
});

test('a stop repeats a rewrite that failed to remove a forgotten network, but only once', async () => {
  for (const canReplace of [true, false]) {
    await withNode(async ({ world, disk, db, network, save }) => {
      await save('a');
      disk.canReplace = false;
      network.leave({ forget: true });
      await world.sleep(2_000);
      disk.canReplace = canReplace;
      const before = disk.count('replace');
      await db.stop();
      const keys = canReplace ? [] : ['a'];
      assert.deepEqual([saved(disk).keys, disk.count('replace') - before], [keys, 1]);
    });
  }
});

test('a rewrite during which a network is forgotten saves no serial numbers without their entries', async () => {
  await withNode(async ({ world, disk, db, network, save }) => {
    const other = await db.joinNetwork('other');
    open(other).set('b', 'v');
    await save('a');
    disk.onReplace = () => {
      disk.onReplace = () => (disk.canReplace = false);
      network.leave({ forget: true });
    };
    other.leave({ forget: true });
    await world.sleep(2_000);
    assert.deepEqual(saved(disk), NOTHING);
  });
});

slow(
  'a node that forgets one network after another does not rewrite a large file for each',
  async () => {
    await withNode(async ({ world, disk, db, table }) => {
      for (let at = 0; at < 50; at += 1) table.set(`large-${at}`, 'x'.repeat(60_000));
      await world.sleep(2_000);
      const before = disk.replacements;
      for (let at = 0; at < 8; at += 1) {
        const tenant = await db.joinNetwork(`tenant-${at}`);
        open(tenant).set('order', 'v');
        await world.sleep(600);
        tenant.leave({ forget: true });
      }
      await world.sleep(4_000);
      assert.ok(disk.replacements - before <= 3, `${disk.replacements - before} rewrites`);
      assert.ok(!saved(disk).keys.includes('order'));
    });
  },
);

// @shows lifetimes-14
test('a node that returns to a forgotten network gets its entries again, and deletes none', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const theirs = open(await (await world.spawn()).db.joinNetwork('n'));
    const disk = new Disk();
    let worker = await start(world, disk, { maxTombstones: 2 });
    for (let at = 0; at < 10; at += 1) theirs.set(`order-${at}`, 'v');
    for (let at = 5; at < 10; at += 1) theirs.delete(`order-${at}`);
    for (const restarts of [false, true]) {
      await world.sleep(2_000);
      worker.db.network('n')?.leave({ forget: true });
      if (restarts) {
        await worker.node.stop();
        worker = await start(world, disk, { maxTombstones: 2 });
      } else await worker.db.joinNetwork('n');
      await world.sleep(5_000);
      assert.deepEqual([worker.table.size, theirs.size], [5, 5]);
    }
  });
});

slow("the evicted tombstones of one network raise no warning in another's first sync", async () => {
  await simulate({ seed: 1 }, async (world) => {
    const disk = new Disk();
    const before = await start(world, disk, { maxTombstones: 2 });
    churn(before.table, 5);
    await before.node.stop();
    // The sync sends each writer's entries in turn, so the newer tombstones arrive before the older entry.
    const [deleter, writer] = [await world.spawn(), await world.spawn()];
    const [deleting, writing] = [
      open(await deleter.db.joinNetwork('other')),
      open(await writer.db.joinNetwork('other')),
    ];
    deleting.set('first', 'v');
    await world.sleep(500);
    writing.set('old', 'v');
    await world.sleep(500);
    churn(deleting, 5);
    await writer.stop();
    const { db, warnings } = await start(world, disk, { maxTombstones: 2 });
    assert.equal(open(await db.joinNetwork('other')).get('old'), 'v');
    await world.sleep(10);
    assert.doesNotMatch(warnings.join(), /delete it again/);
  });
});

test('the warning at the limit names the networks that were left, and the cure', async () => {
  const run: Parameters<typeof withNode>[0] = async ({ db, network, save, warnings, world }) => {
    await save('a');
    await save('b');
    network.leave();
    open(await db.joinNetwork('other')).set('c', 'v');
    await world.sleep(10);
    assert.match(warnings.join(), /maxEntries.*is not on \(n\).*leave\(\{ forget: true \}\)/);
  };
  await withNode(run, new Disk(), { maxEntries: 2 });
});

test('a shared file keeps a network that its saver forgets while another replica uses it', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const options = { files: new MemoryFiles(), config: { tables: { file: PATH } } };
    const saver = await memberOf(await world.spawn(options));
    const other = await memberOf(await world.spawn(options));
    other.lasting.set('checkout', 'off');
    await world.sleep(3_000);
    assert.match(options.files.get(PATH) ?? '', /checkout/);
    saver.network.leave({ forget: true });
    await world.sleep(2_000);
    for (const { node } of [other, saver]) node.crash();
    const next = await memberOf(await world.spawn(options));
    assert.deepEqual([next.lasting.size, saver.warnings], [1, []]);
  });
});

test('a shared file loses a network that all replicas forget, in either order', async () => {
  for (const isSaverFirst of [true, false])
    await simulate({ seed: 1 }, async (world) => {
      const options = { files: new MemoryFiles(), config: { tables: { file: PATH } } };
      const saver = await memberOf(await world.spawn(options));
      const other = await memberOf(await world.spawn(options));
      other.lasting.set('checkout', 'off');
      for (const { network } of isSaverFirst ? [saver, other] : [other, saver]) {
        await world.sleep(3_000);
        network.leave({ forget: true });
      }
      await world.sleep(3_000);
      assert.doesNotMatch(options.files.get(PATH) ?? '', /checkout/);
    });
});

// @shows joins-19
slow(
  'a crash soon after a forget brings back nothing, although a large file has not been rewritten',
  async () => {
    await withNode(async ({ world, disk, node, db, table }) => {
      for (let at = 0; at < 140; at += 1) table.set(`large-${at}`, 'x'.repeat(60_000));
      const tenants = await Promise.all(
        ['first', 'second', 'reused'].map((name) => db.joinNetwork(name)),
      );
      for (const tenant of tenants) open(tenant).set('order', 'v');
      await world.sleep(2_000);
      for (const tenant of tenants) {
        tenant.leave({ forget: true });
        // Longer than the second within which the node saves other changes.
        await world.sleep(1_500);
      }
      open(await db.joinNetwork('reused')).set('new', 'v');
      await world.sleep(1_000);
      node.crash();
      assert.match(disk.get(PATH) ?? '', /"second","t","order"/);
      const next = await start(world, disk);
      const sizeOf = async (name: string) => open(await next.db.joinNetwork(name)).size;
      assert.deepEqual([await sizeOf('first'), await sizeOf('second')], [0, 0]);
      assert.deepEqual([...open(await next.db.joinNetwork('reused')).keys()], ['new']);
    });
  },
);

test('the kept sample of a file with a forgotten network opens without it', async () => {
  const disk = new Disk();
  disk.set(PATH, readFileSync('test/golden/tables-file-2-forgot.txt', 'utf8'));
  await withNode(async ({ db, table, warnings }) => {
    const { kept } = db.stats().tables;
    assert.deepEqual([[...table.keys()], kept.entries, warnings], [['new'], 0, []]);
  }, disk);
});
