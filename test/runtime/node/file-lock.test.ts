import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import type { FileLock } from '../../../src/runtime/index.ts';
import { NodeFileLock } from '../../../src/runtime/node/file-lock.ts';
import { NEEDS_UNIX } from '../../support/systems.ts';

const acquire = (lock: FileLock) => new Promise<string>((done) => lock.acquire(done));
const release = (lock: FileLock) => new Promise<void>((done) => lock.release(done));

function folderFor(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'networkdb-lock-'));
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

test(
  'a file has one holder under all its names, and a released lock leaves nothing behind',
  NEEDS_UNIX,
  async (t) => {
    const folder = folderFor(t);
    symlinkSync('tables', join(folder, 'link'));
    const first = new NodeFileLock(join(folder, 'tables'));
    const second = new NodeFileLock(join(folder, 'link'));
    assert.equal(await acquire(first), 'taken');
    assert.equal(await acquire(second), 'busy');
    await release(second);
    assert.equal(await acquire(first), 'kept');
    await release(first);
    assert.equal(await acquire(second), 'taken');
    await release(second);
    assert.deepEqual(readdirSync(folder), ['link']);
  },
);

test('the lock of an ended process is free at once, and one from elsewhere after ten silent seconds', async (t) => {
  const path = join(folderFor(t), 'tables');
  const [first, second] = [new NodeFileLock(path), new NodeFileLock(path)];
  await acquire(first);
  const { pid } = spawnSync(process.execPath, ['--version']);
  const line = readFileSync(`${path}.lock`, 'utf8');
  writeFileSync(`${path}.lock`, line.replace(/^\d+ \S+/, `${pid} token`));
  assert.equal(await acquire(second), 'taken');
  assert.equal(await acquire(first), 'busy', 'a former holder notices its loss');
  for (const claim of [`${pid} token another-host -\n`, '']) {
    writeFileSync(`${path}.lock`, claim);
    assert.equal(await acquire(first), 'busy');
    const long = new Date(Date.now() - 11_000);
    utimesSync(`${path}.lock`, long, long);
    assert.equal(await acquire(first), 'taken');
  }
  await Promise.all([first, second].map(release));
});

test('where no lock file can be created, writing is allowed', async (t) => {
  assert.equal(await acquire(new NodeFileLock(join(folderFor(t), 'missing', 'tables'))), 'kept');
});
