// The tables file on a volume that is full, has lost power, or cannot keep a file private.
import assert from 'node:assert/strict';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { NetworkDB, utf8 } from '../../../../src/index.ts';
import {
  entryLine,
  logHead,
  LogReader,
} from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import type { Clock, FileStore, FileStreams } from '../../../../src/runtime/index.ts';
import { FILE_STREAMS } from '../../../../src/runtime/index.ts';
import { randomBelow, SeededRandom } from '../../../../src/runtime/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { slow } from '../../../support/slow.ts';
import { SmallVolume } from '../../../support/small-volume.ts';
import { NEEDS_UNIX } from '../../../support/systems.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

const PATH = '/data/tables';
const COPY = `${PATH}.damaged`;

async function start(world: World, files: SmallVolume, trustVolume = false) {
  const node = await world.spawn({ files, config: { tables: { file: PATH, trustVolume } } });
  const warnings: string[] = [];
  node.db.on('warning', ({ message }) => warnings.push(message));
  const network = await node.db.joinNetwork('n');
  const table = network.table('t', utf8(), { lifetime: 'network' });
  const carts = network.table('carts', utf8(), { lifetime: 'network', ttlMs: 30_000 });
  await world.sleep(1_000);
  return { node, table, carts, warnings };
}

type Started = Awaited<ReturnType<typeof start>>;

/** The newest write of each key in a file's text. Null stands for a delete. */
function read(text: string | null): {
  values: Map<string, string | null>;
  damaged: readonly number[];
} {
  const [reader, times, values] = [
    new LogReader(''),
    new Map<string, number>(),
    new Map<string, string | null>(),
  ];
  for (const line of (text ?? '').split('\n')) {
    const saved = reader.read(line);
    if (saved === null || saved.version.time < (times.get(saved.address.key) ?? 0)) continue;
    times.set(saved.address.key, saved.version.time);
    values.set(
      saved.address.key,
      saved.version.isDeleted ? null : Buffer.from(saved.version.value).toString(),
    );
  }
  reader.end();
  return { values, damaged: reader.damaged };
}

function line(key: string, value: string): string {
  const version = { ...PLAIN, time: 1, owner: 'a', isDeleted: false, value };
  return `${entryLine({ keyspace: keyspaceOf('n', 'network'), table: 't', key, ...version })}\n`;
}

const BURST = Array.from({ length: 30 }, (_, at) => `burst-${at}`);

const ENDS: Readonly<Record<string, (started: Started, key: string) => unknown>> = {
  expire: () => undefined,
  'are deleted': ({ table }, key) => table.delete(key),
  'get short values': ({ table }, key) => table.set(key, 'short'),
};

for (const [how, end] of Object.entries(ENDS)) {
  slow(
    `a file that has filled its volume shrinks and saves again when the large entries ${how}`,
    async () => {
      await simulate({ seed: 1, nodes: 0 }, async (world) => {
        const files = new SmallVolume(40_000);
        const first = await start(world, files);
        first.table.set('banner', 'sale');
        for (const key of BURST) {
          (how === 'expire' ? first.carts : first.table).set(key, 'x'.repeat(2_000));
          await world.sleep(600);
        }
        first.table.set('theme', 'new');
        first.table.delete('banner');
        assert.equal(files.free, 0);
        assert.equal(first.node.db.stats().files[0]?.error, 'ENOSPC');
        for (const key of BURST) end(first, key);
        await world.sleep(40_000);
        assert.equal(first.node.db.stats().files[0]?.error, null);
        first.table.set('theme', 'new'.padEnd(20_000));
        await world.sleep(1_000);
        first.node.crash();
        const next = await start(world, files);
        assert.deepEqual(
          [next.table.get('theme')?.length, next.table.has('banner')],
          [20_000, false],
        );
        assert.deepEqual(
          [...next.table.keys()],
          [...(how === 'get short values' ? BURST.toSorted() : []), 'theme'],
        );
        assert.doesNotMatch(next.warnings.join(), /damaged/);
      });
    },
  );
}

slow(
  'a power cut at any moment of shrinking loses no saved entry, and brings back no older value',
  async () => {
    let cuts = 0;
    for (let seed = 1; seed <= 4; seed += 1) {
      await simulate({ seed, nodes: 0 }, async (world) => {
        const [files, random] = [new SmallVolume(12_000), new SeededRandom(seed)];
        const { table, node } = await start(world, files);
        for (let round = 0; round < 40; round += 1) {
          const saved = read(files.get(PATH)).values;
          for (let change = 0; change < 4; change += 1) {
            const key = `k${randomBelow(random, 20)}`;
            if (randomBelow(random, 4) === 0) table.delete(key, { ifPresent: true });
            else table.set(key, `${round}`.padEnd(randomBelow(random, 500), '.'));
          }
          const texts: string[] = [];
          files.onCut = (text) => texts.push(text);
          await world.sleep(6_000);
          cuts += texts.length;
          for (const { values } of texts.map(read)) {
            for (const key of saved.keys()) {
              const allowed = [saved.get(key), table.get(key) ?? null];
              assert.ok(
                allowed.includes(values.get(key) ?? null),
                `seed ${seed}, round ${round}, ${key}`,
              );
            }
          }
        }
        assert.equal(node.db.stats().files[0]?.error ?? null, null);
        const { values, damaged } = read(files.get(PATH));
        assert.deepEqual(damaged, []);
        for (const key of values.keys()) assert.equal(values.get(key), table.get(key) ?? null);
      });
    }
    assert.ok(cuts > 200, `${cuts} cuts`);
  },
);

test('an unfinished last line is no damage, also once other lines follow it', async () => {
  await simulate({ seed: 1, nodes: 0 }, async (world) => {
    const text = logHead('') + line('a', 'x'.repeat(2_000)) + line('b', '2').slice(0, -9);
    // Too small for a new file, so that the node can only append.
    const files = new SmallVolume(3_000);
    files.set(PATH, text);
    const first = await start(world, files);
    first.table.set('c', '3');
    await first.node.db.close();
    const next = await start(world, files);
    assert.deepEqual([...next.table.keys()], ['a', 'c']);
    assert.doesNotMatch([...first.warnings, ...next.warnings].join(), /damaged/);
    assert.deepEqual(read(`${text}\n##cut\n${line('c', '3')}`).damaged, []);
    assert.deepEqual(read(`${text}\n${line('c', '3')}`).damaged, [4]);
    assert.throws(
      () => read('a file of another program'),
      /line 1 is not in the tables file format/,
    );
  });
});

test('the copy of a damaged file gives way when the entries need its room', async () => {
  await simulate({ seed: 1, nodes: 0 }, async (world) => {
    const files = new SmallVolume(10_000);
    files.set(PATH, `${logHead('')}${'?'.repeat(4_000)}\n${line('a', '1')}`);
    const { table, warnings } = await start(world, files);
    assert.match(warnings.join(), /line 3 is damaged.*What could not be read is in/);
    table.set('b', 'x'.repeat(7_000));
    await world.sleep(1_000);
    assert.deepEqual(
      [[...read(files.get(PATH)).values.keys()], files.sizeOf(COPY)],
      [['a', 'b'], 0],
    );
    assert.match(warnings.at(-1) ?? '', /tables.damaged was removed/);
  });
});

for (const capacity of [Infinity, 4_096]) {
  test(`a file of zeros is set aside with a warning, on a volume of ${capacity} bytes`, async () => {
    await simulate({ seed: 1, nodes: 0 }, async (world) => {
      const files = new SmallVolume(capacity);
      files.set(PATH, '\0'.repeat(4_096));
      const { table, warnings } = await start(world, files);
      table.set('a', '1');
      await world.sleep(1_000);
      assert.deepEqual(read(files.get(PATH)), { values: new Map([['a', '1']]), damaged: [] });
      assert.equal(warnings.length, 1);
      assert.match(warnings.join(), /has only zero bytes/);
      assert.equal(files.sizeOf(COPY), capacity === Infinity ? 4_097 : 0);
    });
  });
}

const VOLUMES: readonly (readonly [string, Partial<SmallVolume>, RegExp])[] = [
  [
    'fixed modes',
    { exposure: { problem: 'has the mode 0777', isWritableByAll: true } },
    /0777, so the next start will refuse.*file_mode=0600/,
  ],
  [
    'another owner',
    { exposure: { problem: 'belongs to user 9', isWritableByAll: false } },
    /belongs to user 9\. Mount/,
  ],
  ['no appends', { canAppend: false }, /each change rewrites the whole file/],
];

for (const [name, traits, warning] of VOLUMES) {
  test(`the first start names a volume with ${name}, unless tables.trustVolume accepts it`, async () => {
    // A world each, because a node that joins another raises its first warnings before the test can listen.
    for (const isTrusted of [false, true]) {
      await simulate({ seed: 1, nodes: 0 }, async (world) => {
        const files = Object.assign(new SmallVolume(), traits);
        const { table, warnings } = await start(world, files, isTrusted);
        assert.match(warnings.join(), isTrusted ? /^$/ : warning);
        const before = files.replacements;
        for (const key of ['a', 'b', 'c']) {
          table.set(key, 'v');
          await world.sleep(1_000);
        }
        assert.equal(read(files.get(PATH)).values.size, 3);
        assert.equal(files.replacements - before, files.canAppend ? 0 : 3);
        assert.equal(warnings.length, isTrusted ? 0 : 1);
      });
    }
  });
}

test(
  'a real file that every user can write to is read only with tables.trustVolume',
  NEEDS_UNIX,
  async (t) => {
    const folder = temporaryFolder(t);
    const file = join(folder, 'tables');
    writeFileSync(file, logHead('') + line('a', '1'));
    chmodSync(file, 0o777);
    const create = (trustVolume: boolean): Promise<NetworkDB> =>
      NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0, tables: { file, trustVolume } });
    await assert.rejects(create(false), {
      code: 'ERR_FILE',
      message: /chmod o-w.*tables.trustVolume/,
    });
    const db = await create(true);
    const { bytes } = db.stats().tables;
    await db.close();
    assert.equal(bytes, 2);
  },
);

test('an older value does not return when shrinking has removed the line that replaced it', async () => {
  await simulate({ seed: 1, nodes: 0 }, async (world) => {
    // The large line cannot move into the gap before it, so the older value stays where it is.
    const text =
      logHead('') + line('a', 'older') + line('b', 'x'.repeat(500)) + line('a', 'newer'.repeat(50));
    const files = new SmallVolume(text.length);
    files.set(PATH, text);
    const { table } = await start(world, files);
    const found = new Set<string | null | undefined>();
    files.onCut = (left) => found.add(read(left).values.get('a')?.slice(0, 5));
    table.delete('a');
    await world.sleep(1_000);
    assert.deepEqual([...found], ['newer', undefined]);
    assert.equal(read(files.get(PATH)).values.get('a'), null);
  });
});

test('a node warns when changes wait for seconds to be saved, but not under steady writes or after a freeze', async () => {
  let delayMs = 300;
  class SlowVolume extends SmallVolume {
    override store(clock: Clock): FileStore {
      const store = super.store(clock);
      const streams = store[FILE_STREAMS] as FileStreams;
      const append: FileStreams['append'] = async (...call) => {
        await new Promise<void>((done) => clock.schedule(delayMs, done));
        await streams.append(...call);
      };
      return { ...store, [FILE_STREAMS]: { ...streams, append } };
    }
  }
  await simulate({ seed: 1, nodes: 0 }, async (world) => {
    const { node, table, warnings } = await start(world, new SlowVolume());
    for (let at = 0; at < 100; at += 1) {
      table.set(`k${at}`, 'v');
      await world.sleep(100);
    }
    node.pause(10_000);
    await world.sleep(15_000);
    assert.equal(warnings.join(), '');
    delayMs = 6_000;
    table.set('late', 'v');
    await world.sleep(3_100);
    assert.match(warnings.join(), /changes wait for seconds/);
    await world.sleep(120_000);
    assert.equal(warnings.length, 1);
  });
});

slow(
  'tombstones give way on a full volume, and their entries stay deleted beside an older file',
  async () => {
    await simulate({ seed: 1, nodes: 0 }, async (world) => {
      const [files, older] = [new SmallVolume(10_000), new SmallVolume()];
      const first = await start(world, files);
      first.table.set('kept', 'v');
      for (let round = 0; round < 10; round += 1) {
        for (const key of BURST) first.table.set(`${round}-${key}`, 'v');
        await world.sleep(1_000);
        if (round === 0) older.set(PATH, files.get(PATH) ?? '');
        for (const key of BURST) first.table.delete(`${round}-${key}`);
        await world.sleep(1_000);
      }
      first.table.set('last', 'v');
      await world.sleep(1_000);
      assert.equal(first.node.db.stats().files[0]?.error ?? null, null);
      first.node.crash();
      assert.doesNotMatch(files.get(PATH) ?? '', /"0-burst/);
      const both = [await start(world, files), await start(world, older)];
      await world.sleep(60_000);
      for (const { table } of both) assert.deepEqual([...table.keys()], ['kept', 'last']);
    });
  },
);

slow(
  'a replica that takes over a file on a full volume saves what it lacks without room for a copy',
  async () => {
    await simulate({ seed: 1, nodes: 0 }, async (world) => {
      const files = new SmallVolume();
      const [first, heir] = [await start(world, files), await start(world, files)];
      const write = async (keys: readonly string[]): Promise<void> => {
        for (const key of keys) first.table.set(key, key.padEnd(1_000));
        await world.sleep(1_000);
      };
      await write(BURST.slice(0, 25));
      first.carts.set('cart', 'v', { ttlMs: 60_000 });
      first.table.set('theme', 'old');
      await world.sleep(1_000);
      files.capacity = files.sizeOf(PATH);
      first.carts.touch('cart', { ttlMs: 3_600_000 });
      first.table.set('theme', 'new');
      await write(BURST.slice(25));
      first.node.crash();
      await world.sleep(15_000);
      for (const key of BURST.slice(0, 10)) heir.table.delete(key);
      await world.sleep(60_000);
      assert.equal(heir.node.db.stats().files[0]?.error, null);
      heir.node.crash();
      const { table, carts } = await start(world, files);
      assert.deepEqual([...table.keys()], [...BURST.slice(10).toSorted(), 'theme']);
      assert.deepEqual([table.get('theme'), carts.get('cart')], ['new', 'v']);
    });
  },
);
