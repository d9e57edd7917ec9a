import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { LogReader } from '../../../../src/networkdb/tables/file/tables-file-text.ts';

test('the kept sample of created entries opens whole, with the id of each create()', () => {
  const reader = new LogReader('');
  const lines = readFileSync('test/golden/tables-file-2-created.txt', 'utf8').trim().split('\n');
  const entries = lines.flatMap((line) => reader.read(line) ?? []);
  assert.deepEqual(
    entries.map(({ address, version: { history } }) => [
      address.key,
      history.createId,
      history.absentSince,
    ]),
    [
      ['again', 55_573_844, 189_388_800_002],
      ['created', 172_793_985, 0],
      ['ann', 33_623_380, 0],
    ],
  );
  assert.deepEqual(reader.damaged, []);
});
