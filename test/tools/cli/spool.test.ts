import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Scratch } from '../../../src/tools/cli/spool.ts';
import { byKey, paired, Spool } from '../../../src/tools/cli/spool.ts';
import { SeededRandom, shuffle } from '../../../src/runtime/index.ts';
import { openScratchFile } from '../../../src/runtime/node/scratch-file.ts';
import { slow } from '../../support/slow.ts';

/** 7 MB, so several sorted runs. Each key occurs twice. */
const ITEMS = shuffle(
  new SeededRandom(1),
  Array.from({ length: 700 }, (_, at) => ({ key: `k${at % 350}`, at, text: 'ä\n'.repeat(3_300) })),
);

slow('a long list goes to a temporary file, and comes back sorted and stable, twice', () => {
  let opened = 0;
  const scratch: Scratch = {
    tell: (note) => assert.fail(note),
    openScratch() {
      opened += 1;
      return openScratchFile();
    },
  };
  for (const compare of [byKey, undefined]) {
    const spool = new Spool<(typeof ITEMS)[number]>(scratch, compare);
    for (const item of ITEMS) spool.add(item);
    const expected = compare === undefined ? ITEMS : ITEMS.toSorted(compare);
    assert.deepEqual([[...spool], [...spool]], [expected, expected]);
    spool.close();
  }
  assert.equal(opened, 2);
});

slow('large items in reverse order are merged without holding one of each run', () => {
  let reads = 0;
  const keep = (text: string) => (): string => {
    reads += 1;
    return text;
  };
  const openScratch = () => ({ keep, close: () => undefined });
  const spool = new Spool<{ key: string; text: string }>(
    { tell: (note) => assert.fail(note), openScratch },
    byKey,
  );
  const keys = Array.from({ length: 20 }, (_, at) => `${10 + at}`);
  for (const key of keys.toReversed()) spool.add({ key, text: 'x'.repeat(2_100_000) });
  assert.deepEqual(
    Array.from(spool, ({ key }) => key),
    keys,
  );
  reads = 0;
  spool[Symbol.iterator]().next();
  assert.ok(reads <= 10, `${reads} blocks were read for the first item`);
});

slow('when the temporary file fails, the rest stays in memory, with one note', () => {
  const notes: string[] = [];
  let left = 3;
  const keep = (text: string): (() => string) => {
    if ((left -= 1) < 0) throw new Error('ENOSPC');
    return () => text;
  };
  const openScratch = () => ({ keep, close: () => undefined });
  const spool = new Spool({ tell: (note) => notes.push(note), openScratch });
  for (const item of ITEMS) spool.add(item);
  assert.deepEqual([...spool], ITEMS);
  assert.equal(notes.length, 1);
  assert.match(notes.join(), /TMPDIR.*ENOSPC/);
});

test('two sorted lists are paired by key', () => {
  const listOf = (keys: string) => Array.from(keys, (key) => ({ key }));
  const pairs = [...paired(listOf('abd'), listOf('bce'))];
  assert.equal(pairs.map(([a, b]) => (a?.key ?? '-') + (b?.key ?? '-')).join(), 'a-,bb,-c,d-,-e');
});
