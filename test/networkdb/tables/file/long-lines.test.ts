// Lines and files that are too long to be held in memory.
import assert from 'node:assert/strict';

import { linesOfLog } from '../../../../src/networkdb/tables/file/long-lines.ts';
import { spansOf } from '../../../../src/networkdb/tables/file/shrink.ts';
import { logHead } from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import type { Clock, EditedFile, FileStore, FileStreams } from '../../../../src/runtime/index.ts';
import { FILE_STREAMS } from '../../../../src/runtime/index.ts';
import { slow } from '../../../support/slow.ts';
import { Disk, PATH, withNode } from './disk.ts';
import { entryOf } from './lines.ts';

const MIB = 2 ** 20;
const START = entryOf('k', 'v').slice(0, 23);

async function linesIn(text: string): Promise<{ lines: string[]; reads: number }> {
  let reads = 0;
  // An odd length, so that some pieces end inside a surrogate pair.
  async function* read(): AsyncGenerator<string, void> {
    reads += 1;
    for (let at = 0; at < text.length; at += 100_001) yield text.slice(at, at + 100_001);
  }
  const lines: string[] = [];
  for await (const some of linesOfLog(read(), read)) lines.push(...some);
  return { lines, reads };
}

async function textsOfSpans(text: string): Promise<string[]> {
  const bytes = Buffer.from(text);
  const read: EditedFile['read'] = async (at, buffer) => bytes.subarray(at).copy(buffer);
  const texts: string[] = [];
  for await (const spans of spansOf({ read } as EditedFile))
    texts.push(...spans.map(({ text }) => text));
  return texts;
}

slow('only the start of a long line is kept if it cannot be valid', async () => {
  for (const [start, filler] of [
    ['', '\0'],
    [START, '\0'],
    [START, 'x'],
  ] as const) {
    const text = `${start}${filler.repeat(12 * MIB)}\nnext`;
    const { lines, reads } = await linesIn(text);
    assert.equal(reads, 1);
    for (const [long = '', ...others] of [lines, await textsOfSpans(text)]) {
      assert.ok(long.length < 10 * MIB && long.startsWith(start + filler));
      assert.deepEqual(others, ['next']);
    }
  }
});

slow('long lines with a right checksum arrive whole, from one further read', async () => {
  const written = [
    entryOf('a', '😀 '.repeat(3 * MIB)),
    entryOf('b', 'v'),
    entryOf('c', 'x'.repeat(9 * MIB)).replace('\n', ' \n'),
    entryOf('d', 'y'.repeat(9 * MIB)).trimEnd(),
  ];
  const { lines, reads } = await linesIn(written.join(''));
  assert.equal(reads, 2);
  assert.ok(lines.join('\n') === written.join(''));
  assert.ok((await textsOfSpans(written.join(''))).join('') === written.join(''));
});

slow(
  'a value from a time of higher limits is restored, and so are entries after many zeros',
  async () => {
    const [disk, value] = [new Disk(), 'x'.repeat(9 * MIB)];
    disk.set(PATH, `${'\0'.repeat(10 * MIB)}\n${logHead('')}${entryOf('k', value)}`);
    await withNode(async ({ table, warnings }) => {
      assert.ok(table.get('k') === value);
      assert.match(warnings.join(), /line 1 is damaged/);
    }, disk);
  },
);

slow(
  'a file with other data after many zeros is not taken for a tables file of zeros',
  async () => {
    const disk = new Disk();
    disk.set(PATH, `${'\0'.repeat(10 * MIB)}data`);
    await assert.rejects(
      withNode(async () => undefined, disk),
      /line 1 is not in the tables file format/,
    );
  },
);

slow('a wrong file is refused at its beginning, with or without line feeds', async () => {
  for (const piece of ['x'.repeat(MIB), `${'GET /index.html 200 '.repeat(50)}\n`.repeat(1_000)]) {
    let count = 0;
    class WrongFile extends Disk {
      override store(clock: Clock): FileStore {
        const store = super.store(clock);
        const read: FileStreams['read'] = async function* () {
          while ((count += 1) < 100) yield piece;
        };
        return { ...store, [FILE_STREAMS]: { ...(store[FILE_STREAMS] as FileStreams), read } };
      }
    }
    await assert.rejects(
      withNode(async () => undefined, new WrongFile()),
      {
        code: 'ERR_FILE',
        message: /line 1 is not in the tables file format.*the rest was not read/,
      },
    );
    assert.ok(count <= 10, `${count} pieces were read`);
  }
});

slow('entries are restored behind any amount of damage that is not text', async () => {
  // Erased flash, and random bytes, which have line feeds too.
  for (const damage of ['\ufffd'.repeat(9 * MIB), 'a\0\ufffd\n'.repeat(200_000)]) {
    const disk = new Disk();
    disk.set(PATH, `${damage}\n${entryOf('k', 'v')}`);
    await withNode(async ({ table, warnings }) => {
      assert.equal(table.get('k'), 'v');
      assert.match(warnings.join(), /line 1 .*is damaged/);
    }, disk);
  }
});
