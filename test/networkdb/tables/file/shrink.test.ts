// Which lines are left when a tables file is shrunk in place, and what a power cut leaves of them.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import { EntryStore } from '../../../../src/networkdb/store/store.ts';
import { LineSorter } from '../../../../src/networkdb/tables/file/line-sorter.ts';
import { shrink, spansOf } from '../../../../src/networkdb/tables/file/shrink.ts';
import { logHead } from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import type { EditedFile } from '../../../../src/runtime/index.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { slow } from '../../../support/slow.ts';
import { entryOf, lineWith } from './lines.ts';

const HEAD = logHead('prod');
/** A line that can go, and leaves room for others to move into. */
const GAP = entryOf('gone', 'x'.repeat(500));

/** @param held - the values in the store. Null stands for a tombstone */
async function shrunk(text: string, held: Readonly<Record<string, string | null>> = {}) {
  const store = new EntryStore();
  for (const [key, value] of Object.entries(held)) {
    const group = store.group(keyspaceOf('n', 'network'), 'a', 'present');
    store.put(
      group,
      { table: 't', key },
      { ...PLAIN, time: 9, isDeleted: value === null, value: value ?? '' },
      0,
    );
  }
  let bytes = Buffer.from(text);
  const synced = [text];
  const file: EditedFile = {
    size: bytes.length,
    read: async (at, buffer) => bytes.subarray(at).copy(buffer),
    write: async (at, part) => bytes.set(part, at),
    truncate: async (size) => void (bytes = bytes.subarray(0, size)),
    sync: async () => void synced.push(bytes.toString()),
  };
  const sorter = new LineSorter({ store }, new WeakSet());
  for await (const lines of spansOf(file)) for (const line of lines) sorter.add(line, line.text);
  const sorting = sorter.result();
  if (sorting !== null) await shrink(file, sorting, async () => undefined);
  return { left: synced.at(-1), synced, sorter };
}

test('shrinking keeps the header, comments and the newest of each line, in whatever order they are', async () => {
  const [newer, cutoff, record] = [
    entryOf('k', 'newer', 2),
    `#cutoff ${lineWith('n', 9, 9)}`,
    lineWith('n', 8),
  ];
  const spare = `\n##cut\n##left over\nnetworkdb-tables 1\n#cutoff ${lineWith('n', 5, 5)}${lineWith('n', 4)}`;
  const text =
    HEAD + GAP + spare + newer + entryOf('k', 'older') + entryOf('k', 'old') + cutoff + record;
  const { left } = await shrunk(`${text}# a last comment`, { k: 'newer' });
  assert.equal(left, `${HEAD + newer + cutoff + record}# a last comment\n`);
});

test('a last line without a line feed keeps its entry', async () => {
  const line = entryOf('k', 'v');
  assert.equal((await shrunk(HEAD + GAP + line.trimEnd(), { k: 'v' })).left, HEAD + line);
});

slow('a line that is longer than one read stays whole', async () => {
  const value = 'x'.repeat(1_100_000);
  const kept = HEAD + entryOf('k', value, 2);
  const { left } = await shrunk(kept + entryOf('k', 'older'), { k: value });
  assert.ok(left === kept);
});

test('a power cut between two moves leaves no line that looks damaged', async () => {
  const line = entryOf('k', 'v');
  const { synced } = await shrunk(HEAD + GAP + line, { k: 'v' });
  const whole = new Set((HEAD + GAP + line).split('\n'));
  const others = synced.flatMap((text) => text.split('\n')).filter((it) => !whole.has(it));
  assert.deepEqual(
    others.map((it) => it.slice(0, 2)),
    ['##'],
  );
});

test('a file in another encoding is left as it is', async () => {
  const text = Buffer.from(HEAD + entryOf('k', 'v'), 'utf16le').toString();
  assert.equal((await shrunk(text, { k: 'v' })).left, text);
});

test('shrinking asks for the tombstone of a line that it drops, and for no value that is saved already', async () => {
  const text = HEAD + entryOf('deleted', 'v') + entryOf('k', 'long') + entryOf('k', 's', 9);
  const { sorter } = await shrunk(text, { deleted: null, k: 's' });
  assert.deepEqual([sorter.endings.map(({ key }) => key), sorter.smaller], [['deleted'], []]);
});

test('a narrow gap is not moved through a long file line by line, with a wait for the disk each time', async () => {
  const [lineBytes, gapBytes, count] = [100, 150, 2_000];
  const kept = Array.from({ length: count }, (_, at) => {
    const start = gapBytes + at * lineBytes;
    return { start, end: start + lineBytes };
  });
  let syncs = 0;
  const done = async (): Promise<void> => undefined;
  const file: EditedFile = {
    size: gapBytes + count * lineBytes,
    read: async (_, buffer) => buffer.length,
    write: done,
    truncate: done,
    sync: async () => void (syncs += 1),
  };
  await shrink(file, { kept, struck: [] }, done);
  assert.ok(syncs < 300, `${syncs} waits`);
});
