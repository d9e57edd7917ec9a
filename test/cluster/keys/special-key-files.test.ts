// Real key files that are pipes, or that another process has open.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import promises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import { NetworkDB } from '../../../src/index.ts';
import { nodeFiles } from '../../../src/runtime/node/index.ts';
import { until } from '../../../testkit/until.ts';
import { slow } from '../../support/slow.ts';
import { NEEDS_UNIX } from '../../support/systems.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const [OLD, NEW] = ['ab'.repeat(32), 'cd'.repeat(32)];
const LOCAL = { bindAddress: '127.0.0.1', bindPort: 0 };

function newPath(t: TestContext): string {
  const folder = temporaryFolder(t);
  return join(folder, 'keys');
}

/** Lets a call fail as it does on Windows. @returns a function that ends that */
function refuse(t: TestContext, call: 'open' | 'rename', path: string): () => void {
  const real = promises[call] as (...all: unknown[]) => Promise<never>;
  const { mock } = t.mock.method(promises, call, (...all: unknown[]) =>
    all.some((each) => String(each).endsWith(path))
      ? Promise.reject(
          Object.assign(new Error(`EPERM: not permitted, ${call} '${path}'`), { code: 'EPERM' }),
        )
      : real(...all),
  );
  const restore = (): void => {
    mock.restore();
    syncBuiltinESMExports();
  };
  syncBuiltinESMExports();
  t.after(restore);
  return restore;
}

slow('a key file that is a pipe is read once, and never replaced', NEEDS_UNIX, async (t) => {
  const keyFile = newPath(t);
  execFileSync('mkfifo', ['-m', '600', keyFile]);
  const written = promises.writeFile(keyFile, OLD);
  await using db = await NetworkDB.create({ ...LOCAL, encryption: { keyFile } });
  await written;
  const warnings: string[] = [];
  db.on('warning', ({ code, message }) => code === 'WARN_KEY_FILE' && warnings.push(message));
  await db.rotateKey({ revoke: false });
  await assert.rejects(db.rotateKey({ revoke: true }), /writable key file.*it is a pipe/);
  assert.deepEqual([warnings, db.stats().files], [[], []]);
  await db.close();
  assert.ok(statSync(keyFile).isFIFO());
  assert.deepEqual(readdirSync(dirname(keyFile)), ['keys']);
});

slow('a state file that was busy gets the rotated key afterwards', async (t) => {
  const keyFile = newPath(t);
  writeFileSync(keyFile, OLD, { mode: 0o600 });
  await using db = await NetworkDB.create({ ...LOCAL, encryption: { keyFile } });
  await db.rotateKey({ revoke: false });
  await until(() => existsSync(`${keyFile}.state`));
  const release = refuse(t, 'rename', 'keys.state');
  await db.rotateKey({ key: NEW, revoke: false });
  await until(() => db.stats().files[0]?.error?.endsWith('another process has it open') === true);
  release();
  await until(() => db.stats().files[0]?.error === null);
  assert.ok(readFileSync(`${keyFile}.state`, 'utf8').includes(NEW));
});

slow('a state file whose first rename was refused gets the rotated key afterwards', async (t) => {
  const keyFile = newPath(t);
  writeFileSync(keyFile, OLD, { mode: 0o600 });
  const release = refuse(t, 'rename', 'keys.state');
  await using db = await NetworkDB.create({ ...LOCAL, encryption: { keyFile } });
  await db.rotateKey({ key: NEW, revoke: false });
  await until(() => db.stats().files[0]?.error?.includes('EPERM') === true);
  release();
  await until(() => db.stats().files[0]?.error === null);
  assert.ok(readFileSync(`${keyFile}.state`, 'utf8').includes(NEW));
});

test('a file that also refuses to be opened for writing does not count as busy', async (t) => {
  const path = newPath(t);
  writeFileSync(path, OLD, { mode: 0o600 });
  refuse(t, 'rename', 'keys');
  refuse(t, 'open', 'keys');
  const error = await new Promise((done) => nodeFiles().write(path, NEW, done));
  assert.match(String(error), /EPERM/);
});
