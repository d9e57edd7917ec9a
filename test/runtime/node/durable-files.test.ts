import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { NetworkDB, utf8 } from '../../../src/index.ts';
import { settled } from '../../../src/networkdb/tables/file/whole-texts.ts';
import { nodeFiles } from '../../../src/runtime/node/index.ts';
import { NEEDS_UNIX } from '../../support/systems.ts';

test(
  "an error of a folder's sync fails a write, unless folders cannot be synced",
  NEEDS_UNIX,
  async (t) => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'networkdb-files-'));
    await using handle = await open(folder.path);
    const handles = Object.getPrototypeOf(handle) as FileHandle;
    let code = '';
    t.mock.method(handles, 'sync', async function (this: FileHandle) {
      if ((await this.stat()).isDirectory()) throw Object.assign(new Error(code), { code });
    });
    const files = nodeFiles();
    for (const method of ['append', 'write'] as const) {
      const path = join(folder.path, method);
      code = 'EIO';
      await assert.rejects(
        settled((done) => files[method](path, 'a', done)),
        /EIO/,
      );
      await assert.rejects(
        settled((done) => files.append(path, 'b', done)),
        /EIO/,
      );
      code = 'EINVAL';
      await settled((done) => files[method](path, 'c', done));
    }
  },
);

test(
  'a flush does not confirm a write to an open file that has lost its name',
  NEEDS_UNIX,
  async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'networkdb-files-'));
    const file = join(folder.path, 'tables');
    await using db = await NetworkDB.create({
      bindAddress: '127.0.0.1',
      bindPort: 0,
      tables: { file },
    });
    const network = await db.joinNetwork('shop');
    const settings = network.table('settings', utf8(), { lifetime: 'network' });
    const replace = (): void => {
      writeFileSync(`${file}.copy`, readFileSync(file), { mode: 0o600 });
      renameSync(`${file}.copy`, file);
    };
    for (const [at, disturb] of [() => {}, replace, () => {}, () => rmSync(file)].entries()) {
      disturb();
      settings.set(`key-${at}`, 'on');
      await network.flush();
      assert.ok(readFileSync(file, 'utf8').includes(`key-${at}`));
    }
    await db.close();
    assert.equal(new Set(readFileSync(file, 'utf8').match(/key-\d/g)).size, 4);
  },
);

test('under --permission, which has no fsync, a synced write follows a rename', NEEDS_UNIX, () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'networkdb-files-'));
  const path = join(folder.path, 'keys');
  const program = `
    import { constants, promises } from 'node:fs';
    import { nodeFiles } from '${import.meta.resolve('../../../src/runtime/node/files.ts')}';
    const { open, rename } = promises;
    promises.rename = (...all) => rename(...all).then(() => console.log('renamed'));
    promises.open = async (name, flags, mode) => {
      const file = await open(name, flags, mode);
      const write = file.write.bind(file);
      if ((flags & constants.O_SYNC) === constants.O_SYNC)
        file.write = (...all) => write(...all).then((it) => (console.log('synced', it.bytesWritten), it));
      return file;
    };
    nodeFiles().write(process.argv[1], 'a new key', (error) => console.log(error ?? 'done'));`;
  const rights = ['--permission', '--allow-fs-read=*', `--allow-fs-write=${folder.path}`];
  const output = execFileSync(process.execPath, [...rights, '-e', program, path]);
  assert.match(String(output), /renamed\nsynced 1\ndone\n$/);
  assert.equal(readFileSync(path, 'utf8'), 'a new key');
});
