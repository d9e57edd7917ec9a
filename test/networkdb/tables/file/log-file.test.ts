// How the file notices the writes of another process.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LogFile } from '../../../../src/networkdb/tables/file/log-file.ts';
import { Silence } from '../../../../src/networkdb/tables/file/silence.ts';
import type { FileState, FileStore } from '../../../../src/runtime/index.ts';
import { VirtualClock } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { SmallVolume } from '../../../support/small-volume.ts';

/** A file whose text the test can change behind its back. */
function fileWith(text: string) {
  const disk = { text, changedAt: 0, fails: false };
  const put = (next: string, done: (error: null) => void): void => {
    Object.assign(disk, { text: next, changedAt: disk.changedAt + 1 });
    if (disk.fails) throw new Error('failed halfway');
    done(null);
  };
  const state = (): FileState => ({ bytes: disk.text.length, changedAt: disk.changedAt });
  const store: FileStore = {
    read: (_, done) => done(null, disk.text),
    append: (_, more, done) => put(disk.text + more, done),
    write: (_, next, done) => put(next, done),
    stat: (_, done) => done(state()),
    lock: () => ({ acquire: (done) => done('taken'), release: (done) => done() }),
  };
  return { disk, file: new LogFile(store, 'tables', 'a', new Silence(new VirtualClock())) };
}

test('a change by somebody else is noticed after each kind of write, and an own write is none', async () => {
  for (const write of [
    (file: LogFile) => file.append('b'),
    (file: LogFile) => file.replace(['b']),
  ]) {
    const { disk, file } = fileWith('a');
    await write(file);
    assert.deepEqual([await file.wasReplaced(), file.bytes], [false, disk.text.length]);
    disk.changedAt += 1;
    assert.equal(await file.wasReplaced(), true);
  }
});

test('what an own append left when it failed is not taken for a change by somebody else', async () => {
  const { disk, file } = fileWith('');
  await file.append('a');
  disk.fails = true;
  await assert.rejects(file.append('b'));
  assert.equal(await file.wasReplaced(), false);
});

test('a read is repeated if the file has shrunk meanwhile, but not if it has grown', async () => {
  for (const [text, expected] of [
    ['a', ['ab', 'a']],
    ['abc', ['ab']],
  ] as const) {
    const { disk, file } = fileWith('ab');
    const reads: string[] = [];
    await file.undisturbed(async () => {
      for await (const piece of file.read()) reads.push(piece);
      Object.assign(disk, { text, changedAt: 1 });
    });
    assert.deepEqual([reads, file.bytes], [expected, expected.at(-1)?.length]);
  }
});

test('what the former holder of the lock wrote is not taken for a replaced file', async () => {
  const { disk, file } = fileWith('');
  await file.append('a');
  disk.text += 'b';
  await file.acquire();
  assert.equal(await file.wasReplaced(), false);
});

test('a store that cannot change a file in place skips that without an error', async () => {
  await fileWith('a').file.edit(() => assert.fail('the file was opened'));
});

test('an own change in place is not taken for that of somebody else, even if it fails halfway', async () => {
  for (const fails of [false, true]) {
    const [disk, clock] = [new SmallVolume(), new VirtualClock()];
    const file = new LogFile(disk.store(clock), 'tables', 'a', new Silence(new VirtualClock()));
    const appended = file.append('abc');
    clock.runFor(1);
    await appended;
    const edited = file.edit(async (opened) => {
      await opened.truncate(1);
      if (fails) throw new Error('failed halfway');
    });
    await (fails ? assert.rejects(edited) : edited);
    assert.equal(await file.wasReplaced(), false);
    if (!fails) assert.equal(file.bytes, 1);
  }
});

slow(
  'a store without streams keeps its file if the new one would be too large to read back',
  async () => {
    const { disk, file } = fileWith('old');
    const piece = 'x'.repeat(2 ** 20);
    const pieces = Array.from({ length: file.maxBytes / piece.length + 1 }, () => piece);
    await assert.rejects(file.replace(pieces), { code: 'ERR_FILE', message: /would be larger/ });
    assert.equal(disk.text, 'old');
  },
);
