// How a node makes room for its tables file on a full volume, and what must survive that.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../../src/index.ts';
import { slow } from '../../../support/slow.ts';
import { churn, crowdedDisk, Disk, diskWith, PATH, saved, start, withNode } from './disk.ts';
import { entryOf } from './lines.ts';

/** A line that leaves no room for a second file. */
const LARGE = entryOf('large', 'x'.repeat(2_000));
const TOMBSTONES = Array.from({ length: 30 }, (_, at) => entryOf(`old-${at}`, null)).join('');

test('the tombstones that a full file had at the start give way to the first write', async () => {
  await withNode(
    async ({ disk, save, warnings }) => {
      await save('a');
      assert.deepEqual(saved(disk).keys, ['a', 'large']);
      assert.doesNotMatch(warnings.join(), /will be written later/);
    },
    diskWith(LARGE + TOMBSTONES, 0),
  );
});

test('tombstones stay if the disk fails for another reason than space', async () => {
  await withNode(async ({ world, disk, save }) => {
    disk.canAppend = disk.canReplace = false;
    await save('a');
    disk.canReplace = true;
    await world.sleep(6_000);
    assert.equal(saved(disk).keys.length, 31);
  }, diskWith(TOMBSTONES));
});

slow(
  'unsaved tombstones that do not fit hold up no other write, whether they are local or received',
  async () => {
    await withNode(
      async ({ world, disk, table, save, error }) => {
        churn(table, 30);
        await save('a');
        assert.deepEqual([saved(disk).keys, error()], [['a', 'large'], null]);
        await start(world, diskWith(TOMBSTONES));
        await save('b');
        assert.deepEqual([saved(disk).keys, error()], [['a', 'b', 'large'], null]);
      },
      diskWith(LARGE, 600),
    );
  },
);

test('a full file is shrunk at the next write if the first try has failed', async () => {
  const disk = Object.assign(crowdedDisk(0), { canEdit: false });
  await withNode(async ({ save, error }) => {
    disk.canEdit = true;
    await save('d');
    assert.deepEqual([saved(disk).keys, error()], [['a', 'b', 'c', 'd'], null]);
  }, disk);
});

test('new keys do not make a node read a full file again, with or without a header', async () => {
  for (const hasHeader of [true, false]) {
    const disk = diskWith(LARGE, 0);
    if (!hasHeader) disk.set(PATH, LARGE);
    disk.capacity = disk.sizeOf(PATH);
    await withNode(async ({ world, save, error }) => {
      for (const key of ['a', 'b']) {
        await save(key);
        await world.sleep(5_000);
      }
      assert.deepEqual([error(), disk.count('edit')], ['ENOSPC', 1]);
    }, disk);
  }
});

test('a node that leaves does not shrink its file only to save space', async () => {
  const disk = crowdedDisk(300);
  let resume = (): void => undefined;
  disk.onReplace = () => new Promise<void>((resolve) => (resume = resolve));
  await withNode(async ({ world, db }) => {
    const left = db.leave();
    await world.sleep(100);
    disk.onReplace = null;
    resume();
    await left;
    assert.deepEqual([disk.count('write'), disk.count('truncate')], [0, 0]);
  }, disk);
});

test('a node that loses its lock while it reads a full file does not append a shorter value', async () => {
  await withNode(
    async ({ disk, save }) => {
      disk.onEdit = () => (disk.lockedFrom = Math.min(disk.lockedFrom, disk.steps.length));
      await save('large', 'short');
      assert.ok(disk.lockedFrom < Infinity);
      assert.ok(!disk.steps.slice(disk.lockedFrom).includes('append'));
    },
    diskWith(LARGE, 0),
  );
});

slow(
  'an entry that expired while no process ran still ends its older version after the file was shrunk',
  async () => {
    await withNode(async ({ world, disk, node, network }) => {
      const options = { lifetime: 'network', ttlMs: 3_600_000 } as const;
      const [carts, older] = [network.table('carts', utf8(), options), new Disk()];
      carts.set('cart', 'old');
      await world.sleep(1_000);
      older.set(PATH, disk.get(PATH) ?? '');
      carts.set('cart', 'x'.repeat(2_000), { ttlMs: 2_000 });
      await world.sleep(1_000);
      node.crash();
      await world.sleep(5_000);
      disk.capacity = disk.sizeOf(PATH);
      const between = await start(world, disk);
      await world.sleep(1_000);
      between.node.crash();
      assert.ok(disk.free > 1_500);
      for (const next of [await start(world, disk), await start(world, older)])
        assert.equal(next.network.table('carts', utf8(), options).get('cart'), undefined);
    });
  },
);

test('a node that takes over a file without room for a copy appends what it lacks, once, and nothing deleted', async () => {
  await withNode(
    async ({ world, disk, table, save, error }) => {
      disk.lockedFrom = 0;
      await save('deleted');
      table.delete('deleted');
      await save('a');
      // Evicts the tombstone.
      churn(table, 2);
      Object.assign(disk, { lockedFrom: Infinity, canEdit: false });
      await world.sleep(1_000);
      assert.equal(error(), 'ENOSPC');
      disk.canEdit = true;
      await world.sleep(7_000);
      const keys = saved(disk).keys.filter((key) => !key.startsWith('job'));
      assert.deepEqual([keys, error()], [['a', 'large'], null]);
      assert.doesNotMatch(disk.appended, /"deleted"/);
      const stepCount = disk.steps.length;
      await world.sleep(6_000);
      assert.deepEqual(disk.steps.slice(stepCount), []);
    },
    diskWith(LARGE, 600),
    { maxTombstones: 1 },
  );
});
