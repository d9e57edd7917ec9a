// What the tables file does when its disk is slow or fails for a while, or its lock is lost, and how much work that takes.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../../src/index.ts';
import { logHead, LogReader } from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import type {
  Clock,
  FileLock,
  FileStore,
  FileStreams,
  Volume,
} from '../../../../src/runtime/index.ts';
import { FILE_STREAMS, TransportError } from '../../../../src/runtime/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { SmallVolume } from '../../../support/small-volume.ts';
import { entryOf } from './lines.ts';

const PATH = '/data/tables';
const FAILURE = new TransportError('ERR_FILE', 'EIO', { cause: { code: 'EIO' } });

/** A volume that lists what is done to it, and whose faults a test switches on and off. */
class Disk extends SmallVolume {
  readonly steps: string[] = [];
  appendMs = 0;
  canReplace = true;
  /** Runs when a new file is begun. */
  onReplace: (() => unknown) | null = null;
  /** Another process has the lock once this many steps have begun. */
  lockedFrom = Infinity;

  count(step: string): number {
    return this.steps.filter((it) => it === step).length;
  }

  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const streams = store[FILE_STREAMS] as FileStreams;
    const volume = streams.volume as Volume;
    const listed =
      <Args extends unknown[], Result>(step: string, call: (...args: Args) => Result) =>
      (...args: Args): Result => {
        this.steps.push(step);
        return call(...args);
      };
    const replace: FileStreams['replace'] = async (path, pieces) => {
      const all: string[] = [];
      this.steps.push('open');
      await this.onReplace?.();
      for await (const piece of pieces) all.push(piece);
      this.steps.push('replace');
      if (!this.canReplace) throw FAILURE;
      await streams.replace(
        path,
        (async function* () {
          yield* all;
        })(),
      );
    };
    const edit: Volume['edit'] = (path, work) =>
      volume.edit(path, (file) =>
        work({
          size: file.size,
          read: listed('read', file.read.bind(file)),
          write: listed('write', file.write.bind(file)),
          truncate: listed('truncate', file.truncate.bind(file)),
          sync: listed('sync', file.sync.bind(file)),
        }),
      );
    let isOurs = false;
    const lock: FileLock = {
      acquire: (done) => {
        const wasOurs = isOurs;
        isOurs = this.steps.length < this.lockedFrom;
        if (!isOurs) done('busy');
        else done(wasOurs ? 'kept' : 'taken');
      },
      release: (done) => done(),
    };
    const append: FileStore['append'] = (...call) =>
      void clock.schedule(this.appendMs, () => store.append(...call));
    return {
      ...store,
      lock: () => lock,
      append: listed('append', append),
      [FILE_STREAMS]: { ...streams, replace, volume: { ...volume, edit: listed('edit', edit) } },
    };
  }
}

async function start(world: World, disk: Disk) {
  const node = await world.spawn({ files: disk, config: { tables: { file: PATH } } });
  const warnings: string[] = [];
  node.db.on('warning', ({ message }) => warnings.push(message));
  const network = await node.db.joinNetwork('n');
  const table = network.table('t', utf8(), { lifetime: 'network' });
  await world.sleep(1_000);
  const save = async (key: string, value = 'v'): Promise<void> => {
    table.set(key, value);
    await world.sleep(1_000);
  };
  const error = (): string | null => node.db.stats().files[0]?.error ?? null;
  return { world, disk, db: node.db, network, table, warnings, save, error };
}

async function withNode(
  use: (started: Awaited<ReturnType<typeof start>>) => Promise<void>,
  disk = new Disk(),
): Promise<void> {
  await simulate({ seed: 1, nodes: 0 }, async (world) => use(await start(world, disk)));
}

/** The keys that have a line in the file, and the number of writes that its memory of deletes covers. */
function saved(disk: Disk): { keys: string[]; seenCount: number } {
  const reader = new LogReader('');
  const entries = (disk.get(PATH) ?? '').split('\n').flatMap((line) => reader.read(line) ?? []);
  const ranges = reader.memory(0).flatMap(({ seen }) => seen);
  return {
    keys: [...new Set(entries.map(({ address }) => address.key))].sort(),
    seenCount: ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0),
  };
}

/** A disk without room for a copy of its file, half of whose lines are outdated. */
function crowdedDisk(freeBytes: number): Disk {
  const lines = [1, 2].flatMap((time) =>
    ['a', 'b', 'c'].map((key) => entryOf(key, 'x'.repeat(600 - 100 * time), time)),
  );
  const text = logHead('') + lines.join('');
  const disk = new Disk(text.length + freeBytes);
  disk.set(PATH, text);
  return disk;
}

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

test('a node that loses its lock at any step of a compaction overwrites nothing afterwards', async () => {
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
});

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
  for (const text of ['', `${logHead('')}# a comment\n`]) {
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
    const [before, large] = [disk.replacements, 'x'.repeat(50_000)];
    const owned = network.table('owned', utf8());
    for (const value of [large, large, 'small']) owned.set('k', value);
    await save('k');
    assert.equal(disk.replacements, before);
    assert.equal(disk.get(PATH)?.match(/^networkdb-tables/gm)?.length, 1);
    const lasting = network.table('t', utf8(), { lifetime: 'network' });
    for (const value of [large, large]) lasting.set('k', value);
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

for (const event of ['leaves', 'loses its lock'] as const) {
  test(`a node that ${event} during a long compaction gives it up, and writes nothing more`, async () => {
    const disk = new Disk();
    disk.set(PATH, logHead('') + entryOf('large', 'x'.repeat(1_100_000)));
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
  });
}

test('close() waits for an append that is under way, and does not repeat it', async () => {
  await withNode(async ({ disk, db, save }) => {
    const before = disk.count('append');
    disk.appendMs = 2_000;
    await save('a');
    await db.close();
    assert.deepEqual([saved(disk).keys, disk.count('append') - before], [['a'], 1]);
  });
});
