// The tables file keeps lasting entries across a cluster restart, despite power cuts and stale or bad files.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import {
  entryLine,
  logHead,
  LogReader,
  recordLine,
} from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import type { NetworkDB, Table } from '../../../../src/networkdb/index.ts';
import { utf8 } from '../../../../src/networkdb/index.ts';
import type { SavedEntry } from '../../../../src/networkdb/store/entry.ts';
import { SeededRandom, shuffle } from '../../../../src/runtime/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { seedsUpTo, slow } from '../../../support/slow.ts';

const PATH = '/data/tables';
const config = {
  tables: { file: PATH, bulkSyncIntervalMs: 5_000, reapEntryMs: 10_000, reapPeriodMs: 1_000 },
};

async function flagsOf(db: NetworkDB): Promise<Table<string>> {
  return (db.network('prod') ?? (await db.joinNetwork('prod'))).table('flags', utf8(), {
    lifetime: 'network',
  });
}

function contentOf(table: Table<string> | undefined): Record<string, string> {
  return Object.fromEntries([...(table?.entries() ?? [])].map(({ key, value }) => [key, value]));
}

/** Parses a tables file and keeps the newest write per key. */
function read(
  text: string,
  label = '',
): {
  held: Record<string, string>;
  damaged: readonly number[];
  records: ReadonlyMap<string, number>;
} {
  const reader = new LogReader(label);
  const newest = new Map<string, SavedEntry>();
  for (const line of text.split('\n')) {
    const saved = reader.read(line);
    const before = saved === null ? undefined : newest.get(saved.address.key);
    if (saved !== null && (before?.version.time ?? -1) < saved.version.time) {
      newest.set(saved.address.key, saved);
    }
  }
  const records = reader.end();
  const live = [...newest].filter(([, { version }]) => !version.isDeleted);
  const held = live.map(([key, { version }]) => [key, String(version.value)]);
  return {
    held: Object.fromEntries(held) as Record<string, string>,
    damaged: reader.damaged,
    records,
  };
}

function line(key: string, value: string | null, time: number): string {
  const address = { keyspace: asKeyspace('prod\0'), table: 'flags', key };
  return entryLine({
    ...PLAIN,
    ...address,
    owner: 'a',
    time,
    isDeleted: value === null,
    value: value ?? '',
  });
}

test('the golden version 1 tables file is parsed correctly', () => {
  const text = readFileSync('test/golden/tables-file-1.txt', 'utf8');
  const { held, damaged, records } = read(text, 'prod');
  assert.deepEqual(damaged, []);
  assert.deepEqual([...records], [['prod\0', 1_999_999_999]]);
  assert.deepEqual(held, { 'dark-mode': 'on', grüße: 'line\nbreak', binary: '\x00\xff' });
  assert.ok(text.startsWith(logHead('prod')));
  // The present version writes the same lines.
  assert.ok(text.includes(`${line('dark-mode', 'on', 2_000_000_003)}\n`));
});

test('a power cut at any byte of a write loses no earlier or later entry', () => {
  const before = `${logHead('')}${line('a', '1', 1)}\n${line('b', '2', 2)}\n`;
  const batch = `\n${line('a', '3', 3)}\n${line('b', null, 4)}\n`;
  const after = `\n${line('c', '5', 5)}\n`;
  for (let cut = 0; cut <= batch.length; cut += 1) {
    const { held } = read(before + batch.slice(0, cut) + after);
    const hasA = cut > batch.indexOf('\n', 1) - 1;
    const hasB = cut >= batch.length - 1;
    const expected = { a: hasA ? '3' : '1', ...(hasB ? {} : { b: '2' }), c: '5' };
    assert.deepEqual(held, expected, `cut after ${cut} bytes`);
  }
});

test('a corrupt line is skipped and reported by number', () => {
  const lines = [line('a', '1', 1), line('b', '2', 2), line('c', '3', 3)];
  const damages = ['', '\0'.repeat(500), '\ufffd{[', lines[1]?.replace('"2"', '"9"') ?? ''];
  for (const damage of damages) {
    const { held, damaged } = read(`${logHead('')}${lines[0]}\n${damage}\n${lines[2]}`);
    assert.deepEqual(held, { a: '1', c: '3' });
    assert.deepEqual(damaged, damage === '' ? [] : [4]);
  }
  // An editor may save the file with CRLF line endings.
  assert.deepEqual(read(`${logHead('')}${lines.join('\r\n')}\r\n`).held, {
    a: '1',
    b: '2',
    c: '3',
  });
});

/** Starts the nodes of a world again, one after the other, at the same addresses and with the same files. */
async function startAgain(
  world: World,
  order: readonly SimNode[],
): Promise<Map<string, Table<string>>> {
  const tables = new Map<string, Table<string>>();
  for (const ended of order) {
    const node = await world.restart(ended);
    tables.set(node.name, await flagsOf(node.db));
    await world.sleep(200);
  }
  return tables;
}

// @shows lifetimes-13
test('the newest lasting entries survive a full cluster crash, in any restart order', async () => {
  for (const seed of seedsUpTo(8)) {
    await simulate({ seed, nodes: 3, config, checks: true }, async (world) => {
      const nodes = [...world.nodes];
      const random = new SeededRandom(seed);
      const [first] = await Promise.all(world.nodes.map(({ db }) => flagsOf(db)));
      first?.set('old', 'x');
      first?.set('kept', '1');
      await world.sleep(2_000);
      // Crash the nodes one at a time between writes, so that their files differ in age.
      const [early, middle, late] = shuffle(random, nodes) as [SimNode, SimNode, SimNode];
      early.crash();
      const left = await flagsOf(middle.db);
      left.delete('old');
      left.set('kept', '2');
      await world.sleep(2_000);
      middle.crash();
      (await flagsOf(late.db)).set('new', '3');
      await world.sleep(2_000);
      late.crash();
      await world.sleep(60_000);
      const tables = await startAgain(world, shuffle(random, nodes));
      await world.converge();
      for (const [name, table] of tables) {
        assert.deepEqual(contentOf(table), { kept: '2', new: '3' }, `${name}, seed ${seed}`);
      }
    });
  }
});

// @shows deletes-5
test('an old file cannot bring back an entry that a newer file has dropped', async () => {
  const kept = line('kept', '1', 6);
  const older = [line('old', 'x', 5), kept, line('after', '2', 45)];
  const newer = [kept, line('new', '3', 50), recordLine(asKeyspace('prod\0'), 40)];
  for (const order of [
    [older, newer],
    [newer, older],
  ]) {
    await simulate({ nodes: 0, config }, async (world) => {
      const tables: Table<string>[] = [];
      for (const lines of order) {
        const files = new MemoryFiles();
        files.set(PATH, `${logHead('')}${lines.join('\n')}\n`);
        const { db } = await world.spawn({ files });
        tables.push(await flagsOf(db));
      }
      await world.sleep(60_000);
      for (const table of tables) {
        assert.deepEqual(contentOf(table), { after: '2', kept: '1', new: '3' });
      }
    });
  }
  const damaged = `${logHead('')}${newer.join('\n')}\nhalf a li\n`;
  assert.equal(read(damaged).records.size, 0, 'a damaged file may lack entries');
});

slow('a clean close saves every entry, and a restart loads them without peers', async () => {
  await simulate({ nodes: 1, config }, async (world) => {
    const [node] = world.nodes;
    assert.ok(node);
    const table = await flagsOf(node.db);
    for (let i = 0; i < 5_000; i += 1) table.set(`key-${i}`, 'x'.repeat(100));
    table.delete('key-0');
    await node.close();
    const { db } = await world.restart(node);
    const again = await flagsOf(db);
    assert.equal(again.size, 4_999);
    // New writes must be newer than those in the file.
    again.set('key-1', 'new');
    assert.equal(again.get('key-1'), 'new');
    db.network('prod')?.leave();
    assert.equal((await flagsOf(db)).get('key-1'), 'new');
  });
});

// @shows saving-35
slow('the file grows with its contents, not with the number of changes', async () => {
  const files = new MemoryFiles();
  let written = 0;
  await simulate({ nodes: 0 }, async (world) => {
    const { db } = await world.spawn({ name: 'a', files, config });
    const table = await flagsOf(db);
    for (let round = 0; round < 60; round += 1) {
      for (let i = 0; i < 50; i += 1) table.set(`key-${i}`, `${round}`.repeat(50));
      written += 50 * 150;
      await world.sleep(1_000);
    }
    await db.close();
  });
  const { length } = files.get(PATH) ?? '';
  assert.ok(length < 120_000, `${length} bytes after ${written}`);
  assert.equal(read(files.get(PATH) ?? '').held['key-7'], '59'.repeat(50));
});

test('an incompatible file fails startup with the line and cause, and is left unchanged', async () => {
  const own = `${logHead('')}${line('a', '1', 1)}\n`;
  const cases: [text: string, cause: RegExp][] = [
    [
      own.replace('networkdb-tables 1', 'networkdb-tables 3'),
      /line 2 has version 3, but this networkdb reads versions 1 and 2/,
    ],
    [logHead('prod'), /line 3 is from a cluster with the label "prod", but this one has no label/],
    ['{ "port": 8080 }\n', /line 1 is not in the tables file format/],
  ];
  for (const [text, cause] of cases) {
    const files = new MemoryFiles();
    files.set(PATH, text);
    await simulate({ nodes: 0 }, async (world) => {
      const refused = (error: { code: string; message: string }): boolean => {
        assert.equal(error.code, 'ERR_FILE');
        assert.match(error.message, cause);
        return error.message.includes(PATH);
      };
      await assert.rejects(world.spawn({ name: 'a', files, config }), refused);
    });
    assert.equal(files.get(PATH), text);
  }
});

test('a key with a Unicode line separator survives a restart', () => {
  const key = 'a\u2028b\u2029c';
  const { held, damaged } = read(`${logHead('')}${line(key, '1', 1)}\n`);
  assert.deepEqual([held, damaged], [{ [key]: '1' }, []]);
});
