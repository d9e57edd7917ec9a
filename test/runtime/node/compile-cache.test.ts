import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import module from 'node:module';
import { join } from 'node:path';
import { mock, test } from 'node:test';

import { useCompileCache } from '../../../src/runtime/node/index.ts';
import { NEEDS_UNIX } from '../../support/systems.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const NAME = `networkdb-cache-${process.geteuid?.()}`;

/** @returns the folders that Node is told to use, if these are the only variables */
function cachesWith(variables: NodeJS.ProcessEnv): string[] {
  const names = ['TMPDIR', 'NODE_COMPILE_CACHE', 'NODE_DISABLE_COMPILE_CACHE'];
  const use = (values: NodeJS.ProcessEnv): void => {
    for (const name of names) {
      if (values[name] === undefined) Reflect.deleteProperty(process.env, name);
      else process.env[name] = values[name];
    }
  };
  const before = { ...process.env };
  const folders: string[] = [];
  const enabling = mock.method(module, 'enableCompileCache', (folder: string) =>
    folders.push(folder),
  );
  use(variables);
  try {
    useCompileCache();
  } finally {
    enabling.mock.restore();
    use(before);
  }
  return folders;
}

test('the compile cache is in a folder that only its user can open', NEEDS_UNIX, (t) => {
  const TMPDIR = temporaryFolder(t);
  const folder = join(TMPDIR, NAME);
  assert.deepEqual([cachesWith({ TMPDIR }), cachesWith({ TMPDIR })], [[folder], [folder]]);
  assert.equal(fs.statSync(folder).mode & 0o777, 0o700);
});

test('there is no compile cache where another user could have written it', NEEDS_UNIX, (t) => {
  const spoilers = {
    'open to all': (path: string) => {
      fs.mkdirSync(path);
      fs.chmodSync(path, 0o777);
    },
    'a link': (path: string) => fs.symlinkSync(temporaryFolder(t), path),
    'a file': (path: string) => fs.writeFileSync(path, '', { mode: 0o600 }),
    ...(process.geteuid?.() === 0 && {
      'of another user': (path: string) => {
        fs.mkdirSync(path, 0o700);
        fs.chownSync(path, 65_534, 65_534);
      },
    }),
  };
  for (const [name, spoil] of Object.entries(spoilers)) {
    const TMPDIR = temporaryFolder(t);
    spoil(join(TMPDIR, NAME));
    assert.deepEqual(cachesWith({ TMPDIR }), [], name);
  }
});

test('a compile cache that cannot be made is no error', NEEDS_UNIX, (t) => {
  assert.deepEqual(cachesWith({ TMPDIR: join(temporaryFolder(t), 'missing') }), []);
});

test("Node's own variables for the compile cache win, and leave no folder", NEEDS_UNIX, (t) => {
  const TMPDIR = temporaryFolder(t);
  assert.deepEqual(cachesWith({ TMPDIR, NODE_DISABLE_COMPILE_CACHE: '1' }), []);
  assert.deepEqual(cachesWith({ TMPDIR, NODE_COMPILE_CACHE: TMPDIR }), []);
  assert.deepEqual(fs.readdirSync(TMPDIR), []);
});
