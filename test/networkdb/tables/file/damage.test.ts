// A flipped bit or a zeroed sector, at every place of a small file.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  logHead,
  LogReader,
  roleOf,
} from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import { fileText } from '../../../../src/runtime/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { slow } from '../../../support/slow.ts';
import { entryOf, lineWith } from './lines.ts';

/** Has every kind of line, and an entry behind each kind that a reader skips. */
const FILE = Buffer.from(
  [
    logHead('prod'),
    ...['a', 'b', 'c', 'd', 'e', 'f', 'é'].map((key) => entryOf(key, 'on')),
    '# A note.\n',
    entryOf('g', 'on'),
    entryOf('cut', 'on').slice(0, 20),
    '\n##cut\n',
    entryOf('h', null),
    '\n##cut\n',
    entryOf('i', 'on'),
    entryOf('cut', 'on').slice(0, 12),
    '\n##cut\nnetworkdb-tables 2\n',
    `##spare${entryOf('struck', 'on').slice(7)}`,
    `##${entryOf('j', 'struck by 2.0').slice(2)}`,
    entryOf('j', 'on', 2),
    `#forgot ${lineWith('gone')}`,
    `#old ${lineWith('n', true)}`,
    `#wiped ${lineWith('w', 7, false)}`,
    `#seen ${lineWith('n', 't', 5, [1, 20])}`,
    entryOf('k', 'on'),
  ].join(''),
);

/** What a reader learns from a file. */
function read(bytes: Uint8Array) {
  const reader = new LogReader('prod');
  const facts: string[] = [];
  reader.onForgotten = (network) => facts.push(`forgot ${network}`);
  reader.onWipe = (wipe) => facts.push(JSON.stringify(wipe));
  for (const line of fileText(bytes, true).split('\n'))
    facts.push(JSON.stringify(reader.read(line) ?? ''));
  const vectors = reader.vectors(0);
  facts.push(JSON.stringify(vectors), ...reader.oldMarks.keys());
  const isReported = reader.damaged.length > 0 || reader.isCutShort || reader.isZeros;
  return { facts, isReported, provesDeletes: vectors.some(({ seen }) => seen.length > 0) };
}

const WHOLE = read(FILE);

function check(damaged: Buffer, what: string): void {
  let found: ReturnType<typeof read>;
  try {
    found = read(damaged);
  } catch (error) {
    // Nothing tells one version or label from another, so the start is refused.
    return assert.match((error as Error).message, /has version \w,|with the label/, what);
  }
  const lost = WHOLE.facts.filter((it) => !found.facts.includes(it));
  assert.ok(lost.length === 0 || found.isReported, `${what} silently loses ${lost[0]}`);
  // The last entry is below the serial numbers, so they do not cover it.
  const covered = lost.filter((it) => it.includes('"address"') && !it.includes('"key":"k"'));
  assert.ok(covered.length === 0 || !found.provesDeletes, `${what} deletes ${covered[0]}`);
}

test('the sample is whole, and has checksums that one bit turns into comments', () => {
  assert.deepEqual([WHOLE.isReported, WHOLE.provesDeletes], [false, true]);
  assert.match(FILE.toString(), /^[3c]\w{7} /m);
});

slow('no flipped bit passes for a comment, a cut or a delete', () => {
  for (let bit = 0; bit < 8 * FILE.length; bit += 1) {
    const damaged = Buffer.from(FILE);
    damaged.writeUint8(FILE.readUint8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
    check(damaged, `bit ${bit & 7} of byte ${bit >> 3}`);
  }
});

// @shows flush-12
test('no run of zeros passes for a comment, a cut or a delete', () => {
  for (const length of [64, 512])
    for (let at = 0; at < FILE.length; at += 1)
      check(Buffer.from(FILE).fill(0, at, Math.min(at + length, FILE.length)), `zeros at ${at}`);
});

test('a line that is overwritten with blanks, or with the start of a comment, is damage', () => {
  const text = FILE.toString('latin1');
  for (const { 0: line, index } of text.matchAll(/^(#\w+ )?[\da-f]{8} .*\]$/gm))
    for (const start of ['# ', '##', '####', '#'.padEnd(12), ' '.repeat(line.length)]) {
      // Release 2.0 strikes out serial numbers in this way. Without them, a file only proves fewer deletes.
      if (start === '##' && line.startsWith('#seen')) continue;
      const damaged = Buffer.from(FILE);
      damaged.write(start, index);
      check(damaged, `"${start}" at ${index}`);
    }
  assert.equal(roleOf(`${' '.repeat(40)}\n`).kind, 'unreadable');
});

test('a flipped bit in the last line feed loses nothing', () => {
  for (let bit = 0; bit < 8; bit += 1) {
    const damaged = Buffer.from(FILE);
    damaged.writeUint8(0x0a ^ (1 << bit), FILE.length - 1);
    const { facts, provesDeletes } = read(damaged);
    assert.deepEqual([WHOLE.facts.filter((it) => !facts.includes(it)), provesDeletes], [[], true]);
  }
});

test('shrinking a file in place keeps the damage that looks like a comment', () => {
  const line = entryOf('a', 'on');
  for (const damaged of [`#${line.slice(1)}`, `##cut*${line}`, '## \0\0\0'])
    assert.equal(roleOf(damaged).kind, 'unreadable');
});

slow('a member whose file has lost an entry to a flipped bit gets it back, and warns', async () => {
  await simulate({ nodes: 1, config: { limits: { maxTombstones: 20 } } }, async (world) => {
    const files = new MemoryFiles();
    const saver = await world.spawn({ files, config: { tables: { file: '/tables' } } });
    const settingsOf = async ({ db } = saver) =>
      (await db.joinNetwork('shop')).table('settings', utf8(), { lifetime: 'network' });
    const settings = await settingsOf(world.node('n1'));
    await settingsOf();
    for (let at = 0; at < 100; at += 1) {
      settings.set(`key-${at}`, 'on');
      await world.sleep(10);
      if (at >= 50) settings.delete(`key-${at}`);
    }
    await world.sleep(5_000);
    await saver.db.stop();
    files.set('/tables', files.get('/tables')?.replace(/^[3c](?=\w{7} .*"on")/m, '#') ?? '');
    const again = await world.restart(saver);
    const restored = await settingsOf(again);
    await world.sleep(60_000);
    assert.deepEqual([settings.size, restored.size], [50, 50]);
    assert.match(Object.keys(again.db.stats().membership.counters).join(), /WARN_TABLES_FILE/);
  });
});
