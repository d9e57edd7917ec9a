// The life of a batch's record: later deletes, wrong clocks, and the tables file.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { Network } from '../../../src/index.ts';
import type { Clock, FileStore } from '../../../src/runtime/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../src/simulator/index.ts';
import { programOf } from '../../../testkit/released-program.ts';
import { hasRelease } from '../../../testkit/released.ts';
import { slow } from '../../support/slow.ts';
import {
  deleteMany,
  joinAll,
  lasting,
  MINUTE_MS,
  pairAt,
  RARE_PROBES,
  recordBytes,
  setPair,
  WITH_FILE,
} from './scene.ts';

const FEW_TOMBSTONES = { limits: { maxTombstones: 20 } };

async function startOn(
  world: World,
  text: string | null,
  files = new MemoryFiles(),
): Promise<SimNode & { api: Network }> {
  if (text !== null) files.set('/tables', text);
  const node = await world.spawn({ files, config: WITH_FILE, join: false });
  return Object.assign(node, { api: await node.db.joinNetwork('api') });
}

for (const ttlMs of [undefined, 60 * MINUTE_MS])
  // @shows batches-5
  test(`a later delete outlasts the record, whatever evicts tombstones (ttlMs ${ttlMs})`, async () => {
    const config = { ...FEW_TOMBSTONES, ...WITH_FILE };
    await simulate({ config }, async (world) => {
      // The deleter's entries come first in a copy, because it has written first.
      let deleter = await world.spawn({ files: new MemoryFiles() });
      const writer = await world.spawn({ files: new MemoryFiles() });
      const [here, there] = await joinAll(world);
      const keys = lasting(here, 'keys', ttlMs);
      keys.set('first', 1);
      await here.flush();
      there.batch(() => lasting(there, 'keys', ttlMs).set('revoked', 1));
      await there.flush();
      keys.delete('revoked');
      await deleteMany(world, keys);
      await writer.stop();
      await deleter.stop();

      deleter = await world.spawn({ files: deleter.files, join: false });
      const restarted = await deleter.db.joinNetwork('api');
      const joiner = await (await world.spawn({ files: new MemoryFiles() })).db.joinNetwork('api');
      for (const it of [restarted, joiner])
        assert.deepEqual([...lasting(it, 'keys', ttlMs).keys()], ['first']);
      assert.ok(recordBytes(deleter) > 0);
    });
  });

// @shows batches-5
slow(
  'a deleted value and its spared tombstone go within two minutes of the end of their record',
  async () => {
    await simulate({ config: FEW_TOMBSTONES }, async (world) => {
      const files = new MemoryFiles();
      const { api } = await startOn(world, null, files);
      setPair(api, 'revoked', 'secret');
      api.batch(() => ['accounts', 'keys'].map((name) => lasting(api, name).delete('revoked')));
      await deleteMany(world, lasting(api, 'keys'));
      const secret = new RegExp(`secret|${Buffer.from('secret').toString('hex')}`);
      await world.sleep(14 * MINUTE_MS);
      assert.match(files.get('/tables') ?? '', secret);
      assert.match(files.get('/tables') ?? '', /"keys","revoked",null/);
      await world.sleep(3 * MINUTE_MS);
      assert.doesNotMatch(files.get('/tables') ?? '', secret);
      assert.doesNotMatch(files.get('/tables') ?? '', /"keys","revoked",null/);
    });
  },
);

for (const minutes of [-120, -20, -7, 7, 20, 120])
  // @shows batches-6
  test(`a member and a joiner whose clocks are off by ${minutes} minutes get and give every write`, async () => {
    await simulate({ nodes: 1 }, async (world) => {
      const dateOffsetMs = minutes * MINUTE_MS;
      await world.spawn({ dateOffsetMs });
      const [right, wrong] = await joinAll(world);
      for (const [key, from, to] of [
        ['a', right, wrong],
        ['b', wrong, right],
      ] as const) {
        setPair(from, key);
        await from.flush({ timeoutMs: 1_000 });
        assert.deepEqual(pairAt(to, key), [1, 1]);
      }
      const joiner = await (await world.spawn({ dateOffsetMs })).db.joinNetwork('api');
      assert.deepEqual([...pairAt(joiner, 'a'), ...pairAt(joiner, 'b')], [1, 1, 1, 1]);
    });
  });

// @shows batches-5 batches-6
slow(
  'a record whose date is far ahead ends after 15 minutes, also on a late joiner and after a restart',
  async () => {
    await simulate({ config: RARE_PROBES }, async (world) => {
      const files = new MemoryFiles();
      const writer = await startOn(world, null, files);
      writer.setDateOffset(1_000 * MINUTE_MS);
      setPair(writer.api, 'a');
      writer.setDateOffset(0);
      await world.sleep(14 * MINUTE_MS);
      const joiner = await world.spawn();
      await joiner.db.joinNetwork('api');
      const restarted = await startOn(world, files.get('/tables'));
      assert.deepEqual(
        [writer, joiner, restarted].map((it) => recordBytes(it) > 0),
        [true, true, true],
      );
      await world.sleep(MINUTE_MS + 1);
      assert.deepEqual([writer, joiner, restarted].map(recordBytes), [0, 0, 0]);

      // Its stub is the same for all, whatever their dates, so nobody repairs for ever.
      const late = await world.spawn();
      assert.deepEqual(pairAt(await late.db.joinNetwork('api'), 'a'), [1, 1]);
      await world.sleep(MINUTE_MS);
      const repairs = (): number[] =>
        [writer, joiner, late].map(
          ({ db }) => db.stats().tables.counters['tables.comparisons.begun'] ?? 0,
        );
      const before = repairs();
      await world.sleep(2 * MINUTE_MS);
      assert.deepEqual(repairs(), before);
    });
  },
);

// @shows batches-2
slow('a member that cannot get a record takes its writes singly after ten minutes', async () => {
  await simulate({ nodes: 1, config: RARE_PROBES }, async (world) => {
    await world.spawn({ config: { limits: { maxValueBytes: 1_000 } } });
    const [here, there] = await joinAll(world);
    setPair(here, 'large', 'x'.repeat(600));
    await world.sleep(10 * MINUTE_MS - 1);
    assert.equal(there.tables().size, 0);
    await world.until(() => there.tables().size === 2, { withinMs: 2 * MINUTE_MS });
  });
});

// @shows batches-6
test('a full member whose clock is far ahead does not confirm a batch that it has refused', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    await world.spawn({ dateOffsetMs: 120 * MINUTE_MS, config: { limits: { maxEntries: 2 } } });
    const [here, full] = await joinAll(world);
    setPair(here, 'a');
    await here.flush();
    setPair(here, 'b');
    await assert.rejects(here.flush({ timeoutMs: 2_000 }), { code: 'ERR_TIMEOUT' });
    assert.deepEqual(pairAt(full, 'b'), [undefined, undefined]);
  });
});

/** Notes what each append adds. */
class WatchedDisk extends MemoryFiles {
  readonly appended: string[] = [];
  onAppend: (() => void) | null = null;

  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const append: FileStore['append'] = (path, text, done) => {
      this.appended.push(text);
      this.onAppend?.();
      store.append(path, text, done);
    };
    return { ...store, append };
  }
}

// @shows batches-2
test('whichever lines of the last append survive a power cut, a start has all of a batch or none', async () => {
  await simulate({}, async (world) => {
    const disk = new WatchedDisk({ syncMs: 5 });
    const first = await startOn(world, null, disk);
    setPair(first.api, 'a', 0);
    await first.api.flush();
    let synced = disk.get('/tables') ?? '';
    disk.appended.length = 0;
    setPair(first.api, 'a', 1);
    // This batch comes between the sync of the records and that of the writes.
    disk.onAppend = () => {
      disk.onAppend = null;
      setPair(first.api, 'a', 2);
    };
    await first.api.flush();
    await first.api.flush();
    first.crash();
    // The records have ended by then.
    await world.sleep(60 * MINUTE_MS);
    const found = new Set<string>();
    for (const text of disk.appended) {
      for (const line of text.split('\n').filter((it) => /^\w{8} /.test(it))) {
        const node = await startOn(world, `${synced}\n${line}\n`);
        found.add(pairAt(node.api, 'a').join());
        node.crash();
      }
      synced += text;
    }
    assert.deepEqual([...found], ['1,1', '2,2']);
  });
});

test('the kept sample of a record opens whole', async () => {
  await simulate({}, async (world) => {
    const { api } = await startOn(world, readFileSync('test/golden/batch-record-1.txt', 'utf8'));
    assert.deepEqual(Object.fromEntries(lasting(api, 'accounts')), { acme: { name: 'Zoë' } });
    assert.deepEqual(Object.fromEntries(lasting(api, 'keys')), { 'new 表': 'acme' });
    assert.deepEqual(Object.fromEntries(lasting(api, 'trials', MINUTE_MS)), { acme: true });
  });
});

slow(
  '3.0 finds the writes of a batch in the file, and today finds them again in what 3.0 saves',
  { skip: !hasRelease('3.0') },
  async () => {
    const old = await programOf('3.0');
    await simulate({}, async (world) => {
      const [files, today] = [new MemoryFiles(), world.createDb];
      const first = await startOn(world, null, files);
      setPair(first.api, 'a');
      await first.api.flush();
      first.crash();
      world.createDb = old.create;
      const rolledBack = await startOn(world, null, files);
      assert.deepEqual(pairAt(rolledBack.api, 'a'), [1, 1]);
      lasting(rolledBack.api, 'keys').delete('a');
      await rolledBack.stop();
      world.createDb = today;
      assert.deepEqual(pairAt((await startOn(world, null, files)).api, 'a'), [1, undefined]);
    });
  },
);
