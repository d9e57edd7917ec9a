import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import type { GossipError } from '../../../src/runtime/index.ts';
import { FILE_STREAMS } from '../../../src/runtime/index.ts';
import { nodeFiles } from '../../../src/runtime/node/index.ts';
import { runReal } from '../../support/drivers.ts';
import { slow } from '../../support/slow.ts';
import { NEEDS_UNIX } from '../../support/systems.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test('appends go in order to a file that only its owner can read', NEEDS_UNIX, async () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'networkdb-files-'));
  const folder = temporary.path;
  const files = nodeFiles();
  const path = join(folder, 'log');
  const ends: (GossipError | null)[] = [];
  files.append(path, 'one\n', (error) => {
    ends.push(error);
    files.append(path, 'two\n', (again) => ends.push(again));
  });
  assert.equal(ends.length, 0, 'the callback ran synchronously');
  await runReal(() => ends.length === 2);
  assert.equal(ends.filter((error) => error !== null).length, 0);
  assert.equal(readFileSync(path, 'utf8'), 'one\ntwo\n');
  assert.equal(statSync(path).mode & 0o777, 0o600);
  files.append(join(folder, 'missing', 'log'), 'x', (error) => ends.push(error));
  await runReal(() => ends.length === 3);
  assert.equal(ends[2]?.code, 'ERR_FILE');
});

test('a UTF-16 file from Windows is read, and a Latin-1 file is rejected', async () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'networkdb-files-'));
  const folder = temporary.path;
  const path = join(folder, 'peers.json');
  const ends: unknown[] = [];
  const read = async (bytes: Uint8Array): Promise<unknown> => {
    writeFileSync(path, bytes);
    nodeFiles().read(path, (error, text) => ends.push(error?.message ?? text));
    const before = ends.length;
    await runReal(() => ends.length > before);
    return ends.at(-1);
  };
  assert.equal(await read(Buffer.from('\uFEFF{}\r\n', 'utf16le')), '{}\n');
  assert.match(String(await read(Buffer.from('\nZoë', 'latin1'))), /peers\.json: line 2 is not/);
});

/** Runs a test in a temporary folder. */
async function inFolder(run: (folder: string) => Promise<void>): Promise<void> {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'networkdb-files-'));
  await run(temporary.path);
}

test(
  'keys are not appended to an existing log that other users can access',
  NEEDS_UNIX,
  async () => {
    await inFolder(async (folder) => {
      for (const mode of [0o644, 0o640, 0o620, 0o604]) {
        const path = join(folder, mode.toString(8));
        writeFileSync(path, 'before\n');
        chmodSync(path, mode);
        const error = await new Promise<GossipError | null>((resolve) => {
          nodeFiles().append(path, 'a key\n', resolve);
        });
        assert.equal(error?.code, 'ERR_FILE');
        assert.match(error.message, /other users can read it: chmod 600/);
        assert.equal(readFileSync(path, 'utf8'), 'before\n');
      }
    });
  },
);

// @shows secrets-11
test(
  'a world-writable file is rejected, and a world-readable one warns once, even via a link',
  NEEDS_UNIX,
  async () => {
    await inFolder(async (folder) => {
      const read = async (path: string): Promise<readonly unknown[]> =>
        new Promise((resolve) => {
          nodeFiles().read(path, (error, text, doubt) => {
            resolve([error?.message ?? null, text, doubt]);
          });
        });
      const path = join(folder, 'secret');
      writeFileSync(path, 'text');
      chmodSync(path, 0o640);
      assert.deepEqual(await read(path), [null, 'text', undefined]);
      chmodSync(path, 0o666);
      const [refused, none] = await read(path);
      assert.match(String(refused), /secret: every user can write to it/);
      assert.equal(none, null);
      // As Kubernetes mounts secrets.
      chmodSync(path, 0o644);
      const link = join(folder, 'mounted');
      symlinkSync(path, link);
      const [error, text, doubt] = await read(link);
      assert.deepEqual([error, text], [null, 'text']);
      assert.match(String(doubt), /every user of this machine can read .*mounted/);
      assert.deepEqual(await read(link), [null, 'text', undefined]);
    });
  },
);

// @shows secrets-11
test(
  'a rewritten file is private to its owner even if a temporary file was left over',
  NEEDS_UNIX,
  async () => {
    await inFolder(async (folder) => {
      const path = join(folder, 'tables');
      writeFileSync(`${path}.new`, 'half of', { mode: 0o644 });
      const error = await new Promise((resolve) => {
        nodeFiles().write(path, 'all of it', resolve);
      });
      assert.equal(error, null);
      assert.equal(readFileSync(path, 'utf8'), 'all of it');
      assert.equal(statSync(path).mode & 0o777, 0o600);
    });
  },
);

test('writes of one file at once all succeed, and clear away what a dead writer has left', async () => {
  await inFolder(async (folder) => {
    const path = join(folder, 'keys');
    writeFileSync(`${path}.new`, 'half of');
    utimesSync(`${path}.new`, 1000, 1000);
    const write = (text: string) => new Promise((done) => nodeFiles().write(path, text, done));
    assert.equal(await write('first'), null);
    const texts = ['a', 'b', 'c', 'd', 'e', 'f'];
    // Windows refuses to replace a file that another writer has open at that moment. Its callers then write again.
    const isBusy = (error: unknown): boolean =>
      process.platform === 'win32' && String(error).endsWith('another process has it open');
    const writeWhenFree = async (text: string): Promise<unknown> => {
      const error = await write(text);
      return isBusy(error) ? writeWhenFree(text) : error;
    };
    assert.deepEqual(
      await Promise.all(texts.map(writeWhenFree)),
      texts.map(() => null),
    );
    assert.ok(texts.includes(readFileSync(path, 'utf8')));
    assert.deepEqual(readdirSync(folder), ['keys']);
  });
});

test('a log loses only its corrupt line and has its own size limit', async () => {
  await inFolder(async (folder) => {
    const path = join(folder, 'tables');
    writeFileSync(
      path,
      Buffer.concat([Buffer.from('one\r\n'), Buffer.of(0xff, 0xfe, 0x0a), Buffer.from('three')]),
    );
    const read = async (how?: { isLog: boolean; maxBytes: number }): Promise<unknown> =>
      new Promise((resolve) => {
        nodeFiles().read(path, (error, text) => resolve(error?.code ?? text), how);
      });
    assert.equal(await read(), 'ERR_FILE');
    assert.equal(await read({ isLog: true, maxBytes: 100 }), 'one\n\ufffd\ufffd\nthree');
    assert.equal(await read({ isLog: true, maxBytes: 10 }), 'ERR_FILE');
  });
});

test(
  'a write goes through symbolic links, also to a file that does not exist yet',
  NEEDS_UNIX,
  async (t) => {
    const folder = temporaryFolder(t);
    const at = (path: string): string => join(folder, path);
    const write = (path: string, text: string) =>
      new Promise<GossipError | null>((done) => nodeFiles().write(at(path), text, done));
    mkdirSync(at('releases/1'), { recursive: true });
    symlinkSync('releases/1', at('current'));
    symlinkSync('../common', at('releases/1/tables'));
    symlinkSync(at('target'), at('releases/common'));
    for (const text of ['created', 'replaced']) {
      assert.equal(await write('current/tables', text), null);
      assert.equal(readFileSync(at('target'), 'utf8'), text);
      assert.ok(lstatSync(at('current/tables')).isSymbolicLink());
    }
    symlinkSync('loop', at('loop'));
    assert.match((await write('loop', 'x'))?.message ?? '', /too many symbolic links/);
  },
);

test('a file above 1 MiB is refused, and is read once it fits', async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'networkdb-files-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'seeds');
  const files = nodeFiles();
  const read = (bytes: number): Promise<string | number | undefined> => {
    writeFileSync(path, '#'.repeat(bytes), { mode: 0o600 });
    return new Promise((done) => {
      files.read(path, (error, text) => done(error?.message ?? text?.length));
    });
  };
  assert.match(String(await read(1_048_577)), /too large \(1048577 bytes\)/);
  assert.equal(await read(1_048_576), 1_048_576);
});

test('a device without an end is refused, as a small file and as a log', NEEDS_UNIX, async () => {
  const files = nodeFiles();
  const error = await new Promise<GossipError | null>((done) => {
    files.read('/dev/zero', done, { ownFile: { isVolumeTrusted: true } });
  });
  assert.match(error?.message ?? '', /too large \(over 1048576 bytes\)/);
  const pieces = files[FILE_STREAMS]!.read('/dev/zero', true)[Symbol.asyncIterator]();
  await assert.rejects(pieces.next(), { code: 'ERR_FILE', message: /not a regular file/ });
});

slow(
  'a named pipe is refused without a writer, and read from a late and slow one',
  NEEDS_UNIX,
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'networkdb-files-'));
    const [unused, used] = [join(folder, 'unused'), join(folder, 'used')];
    execFileSync('mkfifo', ['-m', '600', unused, used]);
    const read = (path: string): Promise<string | null> =>
      new Promise((done) => nodeFiles().read(path, (error, text) => done(error?.message ?? text)));
    try {
      const [refusal, text] = [read(unused), read(used)];
      await sleep(100);
      const writer = await open(used, 'r+');
      await writer.write('one ');
      const outcome = await Promise.race([refusal, sleep(20_000, 'it hangs', { ref: false })]);
      await writer.write('two');
      await writer.close();
      assert.equal(await text, 'one two');
      assert.match(outcome ?? '', /unused: it is a pipe, and no process writes to it/);
    } finally {
      // Ends a read that still waits.
      await (await open(unused, 'r+')).close();
      rmSync(folder, { recursive: true });
    }
  },
);
