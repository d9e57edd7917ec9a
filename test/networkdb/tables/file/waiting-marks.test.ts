// What a member saves while it waits for a copy is kept, but is no copy of that network.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { NetworkDBOptions } from '../../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../../src/index.ts';
import { LogReader } from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import type { SimProcess, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { Disk, diskWith, PATH } from './disk.ts';
import { lineWith } from './lines.ts';

const EXISTING: NetworkDBOptions = { existingNetworks: ['*'] };
const GOLDEN = 'test/golden/tables-file-2-waiting.txt';

async function start(
  world: World,
  files: MemoryFiles | null,
  options = EXISTING,
  Class = NetworkDB,
) {
  const nodeName = `m${world.processes.length}`;
  const process = await new Promise<SimProcess>((started) =>
    world.start(nodeName, started, files === null ? {} : { files }),
  );
  const { host, runtime } = process;
  const tables = files === null ? {} : { file: PATH };
  const db = await Class.create({ nodeName, bindAddress: host, runtime, tables, ...options });
  const warnings: string[] = [];
  db.on('warning', ({ code }) => code !== 'WARN_JOINING' && warnings.push(code));
  const network = await db.joinNetwork('prod', { waitForSync: false });
  const flags = network.table('flags', utf8(), { lifetime: 'network' });
  const deny = network.table('deny', utf8(), { lifetime: 'network', ttlMs: 86_400_000 });
  return { process, host, db, network, flags, deny, warnings };
}

async function startHolder(world: World, keys: readonly string[]) {
  const holder = await start(world, null, {});
  for (const key of keys) holder.flags.set(key, 'v');
  await holder.network.ready();
  return holder;
}

/** Starts a member alone on a copy of a file. @returns its standing and its flags, such as `ready a,b` */
async function restartOn(world: World, text: string | null): Promise<string> {
  const files = new MemoryFiles();
  files.set(PATH, text ?? '');
  const { db, flags, network } = await start(world, files);
  await world.sleep(100);
  const outcome = `${network.standing} ${[...flags.keys()].join()}`;
  await db.close();
  return outcome;
}

// @shows joins-8
slow(
  'wherever a crash cuts the appends, the file is a copy only if it has every entry',
  async () => {
    await simulate({}, async (world) => {
      const disk = new Disk();
      const fresh = await start(world, disk);
      fresh.flags.set('own', 'v');
      await world.sleep(1_000);
      const { replacements } = disk;
      await fresh.db.join([(await startHolder(world, ['a', 'b', 'c'])).host]);
      await fresh.network.ready();
      await world.sleep(1_000);
      const text = disk.get(PATH)!;
      assert.equal(disk.replacements, replacements);
      const outcomes = new Set<string>();
      for (let end = text.indexOf('["prod"'); end <= text.length; end += 1) {
        const isNearLineEnd = /\n|waiting/.test(text.slice(end - 8, end + 8));
        if (isNearLineEnd || end % 10 === 0)
          outcomes.add(await restartOn(world, text.slice(0, end)));
      }
      assert.deepEqual(
        [...outcomes].filter((it) => it.startsWith('ready')),
        ['ready a,b,c,own'],
      );
      assert.ok(outcomes.has('joining own') && outcomes.size > 4, [...outcomes].join('; '));
    });
  },
);

slow(
  'the marks outlast restarts and rewrites, and a stop right after the copy ends them',
  async () => {
    await simulate({}, async (world) => {
      const disk = new Disk();
      for (const value of ['1', '2', '3']) {
        const { db, flags, network } = await start(world, disk);
        await world.sleep(1_000);
        flags.set('own', value);
        assert.equal(network.standing, 'joining');
        await db.stop();
      }
      assert.ok(disk.replacements > 0);
      const last = await start(world, disk);
      await last.db.join([(await startHolder(world, ['a'])).host]);
      await last.network.ready();
      await last.db.stop();
      assert.equal(await restartOn(world, disk.get(PATH)), 'ready a,own');
    });
  },
);

test('a start without the option makes the marked entries a copy, although nobody writes', async () => {
  await simulate({}, async (world) => {
    const disk = new Disk();
    const waiting = await start(world, disk);
    waiting.flags.set('own', 'v');
    await waiting.db.stop();
    const founder = await start(world, disk, {});
    await founder.network.ready();
    await founder.db.stop();
    assert.equal(await restartOn(world, disk.get(PATH)), 'ready own');
  });
});

test('a leave and a new join do not make the kept entries a copy', async () => {
  await simulate({}, async (world) => {
    const { db, flags, network } = await start(world, new Disk());
    flags.set('own', 'v');
    network.leave();
    const again = await db.joinNetwork('prod', { waitForSync: false });
    await world.sleep(60_000);
    assert.equal(again.standing, 'joining');
  });
});

test('a member that is ready at once marks nothing', async () => {
  await simulate({}, async (world) => {
    const disk = new Disk();
    const { db, flags } = await start(world, disk, {});
    flags.set('own', 'v');
    await db.stop();
    assert.doesNotMatch(disk.appended, /waiting/);
  });
});

test('a waiting member that takes over a shared file with a copy is ready, and leaves it a copy', async () => {
  await simulate({}, async (world) => {
    const files = new MemoryFiles();
    const holder = await start(world, files, {});
    const waiting = await start(world, files);
    waiting.flags.set('own', 'v');
    holder.flags.set('a', 'v');
    await world.sleep(2_000);
    assert.equal(waiting.network.standing, 'joining');
    await holder.db.stop();
    await waiting.network.ready({ timeoutMs: 5_000 });
    await waiting.db.stop();
    assert.equal(await restartOn(world, files.get(PATH)), 'ready a,own');
  });
});

test('the golden file with marks is read whole, and is a copy only of the network whose last entry has none', async () => {
  const text = readFileSync(GOLDEN, 'utf8');
  const reader = new LogReader('');
  const entries = text.split('\n').flatMap((line) => reader.read(line) ?? []);
  assert.deepEqual(
    entries.map(({ address, isMarked, version }) => [address.key, version.serial, isMarked]),
    [
      ['dark-mode', 8_850, true],
      ['old', 0, true],
      ['mallory', 8_851, true],
      ['vat', 9_001, true],
      ['vat', 9_001, undefined],
    ],
  );
  await simulate({}, async (world) => {
    const files = new MemoryFiles();
    files.set(PATH, text);
    const { db, deny, flags, network, warnings } = await start(world, files);
    const billing = await db.joinNetwork('billing');
    await world.sleep(60_000);
    assert.deepEqual([network.standing, billing.standing], ['joining', 'ready']);
    assert.deepEqual(
      [[...flags.keys()], [...deny.keys()], warnings],
      [['dark-mode'], ['mallory'], []],
    );
  });
});

test('a file that shrinks on a full volume stays a copy, although it loses its only line without a mark', async () => {
  const marked = (time: number, value: string): string =>
    lineWith('prod', 'flags', 'a', value, 'w', time, [0, 0], 'waiting');
  const expired = lineWith('prod', 'deny', 'mallory', 'v', 'w', 3, 1);
  const disk = diskWith(
    `networkdb-tables 2\n${marked(1, 'x'.repeat(900))}${marked(2, 'v')}${expired}`,
    0,
  );
  await simulate({}, async (world) => {
    await start(world, disk);
    await world.sleep(10_000);
    assert.doesNotMatch(disk.get(PATH)!, /mallory/);
    assert.equal(disk.replacements, 0);
    assert.equal(await restartOn(world, disk.get(PATH)), 'ready a');
  });
});

/** The file of a ready member with the flags `a`, `b` and `c`. */
async function wholeFile(world: World): Promise<string> {
  const files = new MemoryFiles();
  const whole = await start(world, files, {});
  await whole.network.ready();
  for (const key of ['a', 'b', 'c']) whole.flags.set(key, 'v');
  await whole.db.stop();
  return files.get(PATH) ?? '';
}

// @shows joins-10
test('a file with a damaged line is no copy, also after it has been rewritten', async () => {
  await simulate({}, async (world) => {
    const files = new MemoryFiles();
    files.set(PATH, (await wholeFile(world)).replace('"b"', '"b'));
    assert.equal(await restartOn(world, files.get(PATH)), 'joining a,c');
    await (await start(world, files)).db.stop();
    assert.doesNotMatch(files.get(PATH) ?? '', /"b/);
    assert.equal(await restartOn(world, files.get(PATH)), 'joining a,c');
  });
});

test('a file whose last line a crash has cut is still a copy', async () => {
  await simulate({}, async (world) => {
    const text = await wholeFile(world);
    assert.equal(await restartOn(world, text.slice(0, text.indexOf('"c"'))), 'ready a,b');
  });
});
