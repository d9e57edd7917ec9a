// What the tables file does when its disk is slow or fails for a while, or its lock is lost, and how much work that takes.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NetworkDB, utf8 } from '../../../../src/index.ts';
import { logHead } from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { churn, crowdedDisk, Disk, diskWith, PATH, saved, start, withNode } from './disk.ts';
import { entryOf } from './lines.ts';

test('a change that is made during a slow append is saved by the next one, without a further change', async () => {
  await withNode(async ({ world, disk, save }) => {
    disk.appendMs = 1_800;
    await save('a');
    await save('b');
    await world.sleep(4_000);
    assert.deepEqual(disk.get(PATH)?.match(/"t","[ab]"/g), ['"t","a"', '"t","b"']);
  });
});

test('what a failing disk refused is saved later with its serial numbers, also after leave()', async () => {
  await withNode(async ({ world, disk, db, save, warnings }) => {
    disk.canAppend = disk.canReplace = false;
    await save('a');
    await db.leave();
    assert.match(warnings.join(), /latest changes are not in the tables file/);
    disk.canAppend = true;
    await world.sleep(6_000);
    assert.deepEqual(saved(disk), { keys: ['a'], seenCount: 1 });
  });
});

test('a file that is replaced under a running node is merged, and written once with all entries', async () => {
  await withNode(async ({ disk, table, save }) => {
    await save('a');
    disk.set(PATH, logHead('') + entryOf('restored', 'v'));
    const before = disk.replacements;
    for (const key of ['b', 'c']) await save(key);
    assert.deepEqual(saved(disk).keys, ['a', 'b', 'c', 'restored']);
    assert.deepEqual([table.get('restored'), disk.replacements - before], ['v', 1]);
  });
});

test('a node that gets its lock back reads what was saved meanwhile, and reports no problem any more', async () => {
  await withNode(async ({ world, disk, table, save, error, warnings }) => {
    disk.lockedFrom = 0;
    await save('a');
    disk.set(PATH, logHead('') + entryOf('other', 'v'));
    await world.sleep(5_000);
    assert.notEqual(error(), null);
    disk.lockedFrom = Infinity;
    await world.sleep(1_000);
    assert.deepEqual([saved(disk).keys, table.get('other'), error()], [['a', 'other'], 'v', null]);
    disk.appendMs = 5_000;
    await save('b');
    await world.sleep(3_000);
    assert.match(warnings.at(-1) ?? '', /changes wait for seconds/);
  });
});

for (const fault of ['fails', 'is full'] as const) {
  test(`a node that takes over the file reports an error for as long as the disk ${fault}`, async () => {
    await withNode(async ({ world, disk, save, error }) => {
      disk.lockedFrom = 0;
      await save('a');
      if (fault === 'fails') disk.canReplace = false;
      else disk.capacity = disk.sizeOf(PATH);
      disk.lockedFrom = Infinity;
      await world.sleep(12_000);
      assert.equal(error(), fault === 'fails' ? 'EIO' : 'ENOSPC');
      Object.assign(disk, { canReplace: true, capacity: Infinity });
      await world.sleep(6_000);
      assert.deepEqual([saved(disk).keys, error()], [['a'], null]);
    });
  });
}

slow(
  'a node that loses its lock at any step of a compaction overwrites nothing afterwards',
  async () => {
    let stepCount = Infinity;
    for (let step = 1; step <= stepCount; step += 1) {
      const disk = Object.assign(crowdedDisk(300), { lockedFrom: step });
      await withNode(async () => {
        const later = disk.steps.slice(step).filter((it) => /replace|write|truncate/.test(it));
        assert.deepEqual(later, [], `after ${disk.steps.slice(0, step).join()}`);
        if (disk.steps.includes('truncate') || step === 30) stepCount = step;
      }, disk);
    }
    assert.ok(stepCount < 30, 'a node that keeps its lock shrinks the file');
  },
);

test('a full file from which nothing can go is not read again at every retry', async () => {
  await withNode(async ({ world, disk, save, error }) => {
    await save('large', 'x'.repeat(5_000));
    await world.sleep(12_000);
    const edits = disk.count('edit');
    await world.sleep(20_000);
    assert.deepEqual([error(), disk.count('edit')], ['ENOSPC', edits]);
  }, crowdedDisk(0));
});

test('a compaction that fails is not repeated at once, and appending goes on without further headers', async () => {
  for (const text of ['', logHead('') + entryOf('a', 'old') + entryOf('a', 'new', 2)]) {
    const disk = Object.assign(new Disk(), { canReplace: false });
    disk.set(PATH, text);
    await withNode(async ({ save }) => {
      for (const key of ['a', 'b', 'c']) await save(key);
      assert.deepEqual([saved(disk).keys, disk.count('replace')], [['a', 'b', 'c'], 1]);
      assert.deepEqual(disk.get(PATH)?.match(/^networkdb-tables|^##cut/gm), ['networkdb-tables']);
    }, disk);
  }
});

test('a large value that is replaced causes one compaction, and one of an owned table none', async () => {
  await withNode(async ({ world, disk, network, save }) => {
    const [before, large] = [disk.replacements, 'x'.repeat(100_000)];
    const owned = network.table('owned', utf8());
    for (const value of [large, large, 'small']) owned.set('k', value);
    await save('k');
    assert.equal(disk.replacements, before);
    assert.equal(disk.get(PATH)?.match(/^networkdb-tables/gm)?.length, 1);
    await save('k', large);
    await save('k');
    await world.sleep(3_000);
    assert.equal(disk.replacements, before + 1);
  });
});

test('appends that fail now and then are not blamed on the volume', async () => {
  await withNode(async ({ disk, save, warnings }) => {
    for (const key of ['a', 'b', 'c', 'd']) {
      disk.canAppend = !disk.canAppend;
      await save(key);
    }
    assert.deepEqual([saved(disk).keys, warnings], [['a', 'b', 'c', 'd'], []]);
  });
});

test('a change that is made during a rewrite is saved although that rewrite fails', async () => {
  await withNode(async ({ world, disk, table, save }) => {
    disk.canAppend = disk.canReplace = false;
    disk.onReplace = () => table.set('during', 'v');
    await save('before');
    Object.assign(disk, { canAppend: true, onReplace: null });
    await world.sleep(6_000);
    assert.deepEqual(saved(disk).keys, ['before', 'during']);
  });
});

test('a line that was cut short is marked as such by the next append, unless a new file has replaced it', async () => {
  for (const canReplace of [false, true]) {
    const disk = Object.assign(new Disk(), { canReplace });
    disk.set(PATH, logHead('') + entryOf('cut', 'v').slice(0, -9));
    await withNode(async ({ save }) => {
      await save('a');
      assert.equal(disk.get(PATH)?.includes('##cut'), !canReplace);
    }, disk);
  }
});

test('tombstones stay in a full file if giving them up would not make enough room', async () => {
  await withNode(async ({ world, disk, table, save, error }) => {
    await save('deleted');
    table.delete('deleted');
    await world.sleep(1_000);
    disk.capacity = disk.sizeOf(PATH);
    await save('large', 'x'.repeat(5_000));
    assert.equal(error(), 'ENOSPC');
    assert.match(disk.get(PATH) ?? '', /"deleted",null/);
  });
});

/** A disk whose file is due for a compaction that takes more than one write. */
function outdatedDisk(): Disk {
  return diskWith(
    entryOf('large', 'x'.repeat(1_200_000)) + entryOf('large', 'x'.repeat(1_100_000), 2),
  );
}

for (const event of ['leaves', 'loses its lock'] as const) {
  slow(
    `a node that ${event} during a long compaction gives it up, and writes nothing more`,
    async () => {
      const disk = outdatedDisk();
      let resume = (): void => undefined;
      disk.onReplace = () => new Promise<void>((resolve) => (resume = resolve));
      await withNode(async ({ world, db, table, warnings }) => {
        const left = event === 'leaves' ? db.leave() : null;
        if (left === null) {
          table.set('k', 'v');
          disk.lockedFrom = 0;
        }
        await world.sleep(100);
        disk.onReplace = null;
        resume();
        await (left ?? world.sleep(1_000));
        assert.equal(disk.steps.at(-1), 'open');
        if (left !== null) assert.deepEqual(warnings, []);
      }, disk);
    },
  );
}

slow('a node that stays open after leave() finishes the compaction that it gave up', async () => {
  const disk = outdatedDisk();
  let resume = (): void => undefined;
  disk.onReplace = () => new Promise<void>((resolve) => (resume = resolve));
  await withNode(async ({ world, db, table }) => {
    table.set('k', 'v');
    const left = db.leave();
    await world.sleep(100);
    Object.assign(disk, { onReplace: null, canAppend: false, canReplace: false });
    resume();
    await left;
    disk.canAppend = disk.canReplace = true;
    await world.sleep(6_000);
    assert.equal(disk.replacements, 1);
  }, disk);
});

test('close() waits for an append that is under way, and does not repeat it', async () => {
  await withNode(async ({ disk, db, save }) => {
    const before = disk.count('append');
    disk.appendMs = 2_000;
    await save('a');
    await db.close();
    assert.deepEqual([saved(disk).keys, disk.count('append') - before], [['a'], 1]);
  });
});

test('changes that a failing disk refuses do not pile up beyond the limits of the tables', async () => {
  const limits = { maxEntries: 5, maxTombstones: 5 };
  await withNode(
    async ({ world, disk, table, save }) => {
      disk.canAppend = disk.canReplace = false;
      churn(table, 50);
      await save('last');
      disk.canAppend = disk.canReplace = true;
      await world.sleep(6_000);
      const { keys } = saved(disk);
      assert.ok(keys.length <= 10 && keys.includes('last'), keys.join());
    },
    new Disk(),
    limits,
  );
});

test('the time without the lock does not count as a delay in saving', async () => {
  await withNode(async ({ world, disk, save, warnings }) => {
    disk.lockedFrom = 0;
    await save('a');
    await world.sleep(2_500);
    Object.assign(disk, { lockedFrom: Infinity, onReplace: () => world.sleep(1_500) });
    await world.sleep(3_000);
    assert.deepEqual([saved(disk).keys, warnings], [['a'], []]);
  });
});

test('a node that takes over a file of zeros writes its entries again, also if the first try fails', async () => {
  const disk = Object.assign(diskWith(entryOf('a', 'v')), { lockedFrom: 0 });
  await withNode(async ({ world, error }) => {
    disk.set(PATH, '\0'.repeat(100));
    Object.assign(disk, { lockedFrom: Infinity, canReplace: false });
    await world.sleep(1_000);
    assert.equal(error(), 'EIO');
    disk.canReplace = true;
    await world.sleep(6_000);
    assert.deepEqual([saved(disk).keys, error()], [['a'], null]);
  }, disk);
});

test('a file that was damaged while the lock had lapsed is reported and written anew', async () => {
  await withNode(async ({ disk, save, warnings }) => {
    await save('a');
    disk.hasLock = false;
    disk.set(PATH, `${logHead('')}?\n`);
    await save('b');
    assert.deepEqual(saved(disk).keys, ['a', 'b']);
    assert.match(warnings.join(), /is damaged/);
  });
});

test('a file that was emptied while the lock had lapsed is reported as unsaved until it has all entries again', async () => {
  await withNode(async ({ world, disk, save, error }) => {
    await save('a');
    Object.assign(disk, { hasLock: false, canReplace: false });
    disk.set(PATH, '');
    await save('b');
    assert.equal(error(), 'EIO');
    disk.canReplace = true;
    await world.sleep(6_000);
    assert.deepEqual([saved(disk).keys, error()], [['a', 'b'], null]);
  });
});

test('close() reports the damage that its last write finds', async () => {
  await withNode(async ({ disk, db, save, warnings }) => {
    await save('a');
    disk.set(PATH, `${logHead('')}?\n`);
    await db.close();
    assert.deepEqual(saved(disk).keys, ['a']);
    assert.match(warnings.join(), /is damaged/);
  });
});

test('a start that fails at its seeds still reports the damaged file that it has replaced', async () => {
  const disk = Object.assign(diskWith('?\n'), { canAppend: false });
  const warnings: string[] = [];
  await simulate({ seed: 1, nodes: 0 }, async (world) => {
    world.createDb = (options) =>
      NetworkDB.start(options, (db) => {
        db.on('warning', ({ message }) => warnings.push(message));
        return Promise.reject(new Error('no seed answers'));
      });
    await assert.rejects(start(world, disk), /no seed answers/);
  });
  assert.match(warnings.join(), /is damaged/);
});

test('leave() rejects with the reason of its signal while it waits for the disk', async () => {
  await withNode(async ({ world, disk, db, save }) => {
    const [controller, reason] = [new AbortController(), new Error('no more time')];
    disk.appendMs = 4_000;
    await save('a');
    const refused = assert.rejects(db.leave({ signal: controller.signal }), reason);
    await world.sleep(1_000);
    controller.abort(reason);
    await refused;
  });
});

test('close() right after a write leaves no timer that would keep the process alive', async () => {
  // The checks fail the run if a node that has closed still has a timer.
  await simulate({ seed: 1, nodes: 0, checks: true }, async (world) => {
    const { db, disk, table } = await start(world, new Disk());
    table.set('a', 'v');
    await db.close();
    assert.deepEqual(saved(disk).keys, ['a']);
  });
});

test('a file that cannot be read fails the start with the error of the system as its cause', async () => {
  const disk = Object.assign(new Disk(), { canRead: false });
  await assert.rejects(
    withNode(() => assert.fail('the node has started'), disk),
    { code: 'ERR_FILE', cause: { code: 'EIO' } },
  );
});

for (const next of ['save', 'close'] as const) {
  test(`the hole that a failed append has left is gone after the next ${next}, by one rewrite`, async () => {
    await withNode(async ({ world, db, disk, save }) => {
      await save('a');
      disk.canAppend = disk.canReplace = false;
      await save('b');
      // The disk has lost the write, but has made the file longer.
      disk.set(PATH, `${disk.get(PATH) ?? ''}${'\0'.repeat(40)}`);
      disk.canAppend = disk.canReplace = true;
      const before = disk.replacements;
      if (next === 'save') {
        await world.sleep(6_000);
        await save('b2');
      } else await db.close();
      assert.deepEqual([disk.get(PATH)?.includes('\0'), disk.replacements - before], [false, 1]);
      assert.deepEqual(saved(disk).keys.slice(0, 2), ['a', 'b']);
    });
  });
}
