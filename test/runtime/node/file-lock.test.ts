import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';

import type { FileLock } from '../../../src/runtime/index.ts';
import { NodeFileLock } from '../../../src/runtime/node/file-lock.ts';
import { quickOr } from '../../support/slow.ts';
import { NEEDS_UNIX } from '../../support/systems.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const acquire = (lock: FileLock) => new Promise<string>((done) => lock.acquire(done));
const release = (lock: FileLock) => new Promise<void>((done) => lock.release(done));

test(
  'a file has one holder under all its names, and a released lock leaves nothing behind',
  NEEDS_UNIX,
  async (t) => {
    const folder = temporaryFolder(t);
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
  const path = join(temporaryFolder(t), 'tables');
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

/** Returns the text of a lock that a process on this machine has left behind. */
async function claimOfEnded(path: string): Promise<string> {
  const lock = new NodeFileLock(path, 'ended');
  await acquire(lock);
  const claim = readFileSync(`${path}.lock`, 'utf8');
  await release(lock);
  return claim.replace(/^\d+/, String(spawnSync(process.execPath, ['--version']).pid));
}

test("a process that has read the lock of a holder that then ends leaves its successor's lock alone", async (t) => {
  const path = join(temporaryFolder(t), 'tables');
  const ended = await claimOfEnded(path);
  const [successor, late] = [new NodeFileLock(path, 'successor'), new NodeFileLock(path)];
  await acquire(successor);
  renameSync(`${path}.lock`, `${path}.next`);
  writeFileSync(`${path}.lock`, ended);
  // The lock changes hands between the read and the check of its holder's process.
  const kill = process.kill.bind(process);
  const handOver = (pid: number): true => {
    renameSync(`${path}.next`, `${path}.lock`);
    return kill(pid, 0);
  };
  t.mock.method(process, 'kill', handOver, { times: 1 });
  const outcome = await new Promise((done) => late.acquire((...all) => done(all)));
  assert.deepEqual(outcome, ['busy', 'successor']);
  assert.equal(await acquire(successor), 'kept');
  await release(successor);
});

test('of several processes that find a lock abandoned, exactly one takes it', async (t) => {
  const folder = temporaryFolder(t);
  const path = join(folder, 'tables');
  const ended = await claimOfEnded(path);
  for (let round = 0; round < quickOr(3, 30); round += 1) {
    writeFileSync(`${path}.lock`, ended);
    const locks = Array.from({ length: 8 }, () => new NodeFileLock(path));
    const attempts = locks.map(async (lock, at) => {
      // Each is one call of the file system behind the one before.
      for (let call = 0; call < at; call += 1) await stat(folder);
      return acquire(lock);
    });
    const outcomes = await Promise.all(attempts);
    await Promise.all(locks.map(release));
    assert.deepEqual(
      outcomes.filter((it) => it !== 'busy'),
      ['taken'],
    );
    assert.deepEqual(readdirSync(folder), []);
  }
});

test('a process that ends in the middle of a takeover blocks nobody', async (t) => {
  const folder = temporaryFolder(t);
  const path = join(folder, 'tables');
  const ended = await claimOfEnded(path);
  for (const name of [`${path}.lock`, `${path}.lock.lock`]) writeFileSync(name, ended);
  const lock = new NodeFileLock(path);
  assert.equal(await acquire(lock), 'taken');
  await release(lock);
  assert.deepEqual(readdirSync(folder), []);
});

test('during an unfinished takeover, the lock names the holder that has gone', async (t) => {
  const path = join(temporaryFolder(t), 'tables');
  writeFileSync(`${path}.lock`, await claimOfEnded(path));
  const lock = new NodeFileLock(path);
  for (const leftover of ['', '1 token elsewhere\nrival\n']) {
    writeFileSync(`${path}.lock.lock`, leftover);
    const outcome = await new Promise((done) => lock.acquire((...all) => done(all)));
    assert.deepEqual(outcome, ['busy', 'ended']);
  }
  utimesSync(`${path}.lock.lock`, 1, 1);
  assert.equal(await acquire(lock), 'taken');
  await release(lock);
});

test('where no lock file can be created, writing is allowed', async (t) => {
  assert.equal(
    await acquire(new NodeFileLock(join(temporaryFolder(t), 'missing', 'tables'))),
    'kept',
  );
});
