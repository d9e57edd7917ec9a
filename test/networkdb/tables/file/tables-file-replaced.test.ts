// A real tables file that somebody removes or replaces while its node runs.
import assert from 'node:assert/strict';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Table } from '../../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../../src/index.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

const encryption = { keys: ['ab'.repeat(32)] };

/** Runs a node on the file, and closes it. */
async function run<T>(
  file: string,
  use: (table: Table<string>, db: NetworkDB) => T | Promise<T>,
): Promise<T> {
  const address = { bindAddress: '127.0.0.1', bindPort: 0 };
  const db = await NetworkDB.create({ ...address, encryption, tables: { file } });
  try {
    const network = await db.joinNetwork('prod');
    return await use(network.table('t', utf8(), { lifetime: 'network' }), db);
  } finally {
    await db.close();
  }
}

const ACCIDENTS: Record<string, (file: string, backup: string) => void> = {
  removed: (file) => rmSync(file),
  'replaced by a backup': (file, backup) => writeFileSync(file, backup),
};

for (const [what, happen] of Object.entries(ACCIDENTS)) {
  for (const later of [[], ['later']]) {
    const before = later.length > 0 ? 'a write' : 'close()';
    test(`a tables file that is ${what} before ${before} gets all entries again`, async (t) => {
      const folder = temporaryFolder(t);
      const file = join(folder, 'tables');
      await run(file, (table) => table.set('first', 'x'));
      const backup = readFileSync(file, 'utf8');
      await run(file, async (table) => {
        table.set('second', 'x');
        while (!readFileSync(file, 'utf8').includes('second')) await sleep(10);
        happen(file, backup);
        for (const key of later) table.set(key, 'x');
      });
      assert.deepEqual(await run(file, (table) => [...table.keys()]), [
        'first',
        ...later,
        'second',
      ]);
    });
  }
}

test('an edit that keeps the length of the tables file is undone', async (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, 'tables');
  await run(file, async (table, db) => {
    table.set('first', 'x');
    await db.leave({ timeoutMs: 60_000 });
    writeFileSync(file, readFileSync(file, 'utf8').replace('"first"', '"tsrif"'));
    // File times are coarse, and this edit follows the node's write closely.
    utimesSync(file, 1, 1);
  });
  assert.deepEqual(await run(file, (table) => [...table.keys()]), ['first']);
});

test('a relative path keeps its meaning after process.chdir()', async (t) => {
  const [home, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'networkdb-'))];
  t.after(() => {
    process.chdir(home);
    rmSync(folder, { recursive: true });
  });
  mkdirSync(join(folder, 'other'));
  process.chdir(folder);
  await run('tables', (table) => {
    process.chdir('other');
    table.set('key', 'x');
  });
  assert.deepEqual(readdirSync(folder, { recursive: true }).sort(), ['other', 'tables']);
  assert.equal(await run(join(folder, 'tables'), (table) => table.get('key')), 'x');
});
