// What commands print of odd data, and what they make of seeds as people write them.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { tableText } from '../../../src/tools/cli/columns.ts';
import { readOptions } from '../../../src/tools/cli/options.ts';
import { splitSeeds } from '../../../src/coordination/discovery/index.ts';
import { readableSeeds } from '../../../src/coordination/discovery/written-seeds.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

test('--json escapes what a terminal would act on, and still parses to the same text', async () => {
  const shop = await Shop.of(1);
  const key = 'a\u001b\u007f\u009b\u202e\u2028\u{e0041}ü';
  shop.flags(1).set(key, 1);
  shop.flags(1).set('b', 2);
  const { output } = await shop.run(['get', 'shop', 'flags', '--json']);
  const parsed = JSON.parse(output) as { entries: { key: string }[] };
  assert.deepEqual(
    parsed.entries.map((entry) => entry.key),
    [key, 'b'],
  );
  assert.doesNotMatch(output, /[^\n -~ü]/);
  assert.equal(output.split('\n').length, JSON.stringify(parsed, null, 2).split('\n').length + 1);
  await shop.close();
});

test('in a pipe, a long cell is whole and pads no other row', () => {
  const columns = ['A', 'B'].map((title) => ({ title, cell: (row: string) => row }));
  const long = 'x'.repeat(1_000);
  const text = tableText(columns, ['ab', long], { columns: null, hasColour: false });
  assert.equal(text, `A   B\nab  ab\n${long}  ${long}\n`);
});

slow(
  'a backup in any order is imported, and a repeated key is found far from the first',
  async () => {
    const shop = await Shop.of(1);
    const line = (table: string, key: string) => ({ network: 'shop', table, key, value: '1' });
    const fileOf = (...entries: object[]): string =>
      [{ format: 'networkdb-export', version: 1 }, ...entries, { end: true }]
        .map((one) => JSON.stringify(one))
        .join('\n');
    const lines = [line('z', 'b'), line('flags', 'c'), line('z', 'a'), line('flags', 'a')];
    const repeated = await shop.run(['import', 'f'], { input: fileOf(...lines, line('z', 'b')) });
    assert.match(repeated.told.join(), /line 6: line 2 has the same key/);
    shop.flags(1).set('b', 1);
    const { output } = await shop.run(['import', 'f', '--prune'], { input: fileOf(...lines) });
    assert.match(output, /4 created, 0 updated, 1 deleted/);
    assert.deepEqual([...shop.flags(1).keys()], ['a', 'c']);
    await shop.close();
  },
);

test('seeds in quotes are read without them', () => {
  for (const list of ['"a:1,b:2"', "'a:1 b:2'\r", '"a:1", "b:2"', `'a:1'\n"b:2" # both`]) {
    assert.deepEqual(
      splitSeeds(list).map(({ text }) => text),
      ['a:1', 'b:2'],
    );
    assert.deepEqual(readOptions(['status', '--seed', list]).seeds, ['a:1', 'b:2']);
  }
});

test('a port after a space is named as the mistake', async () => {
  const mistake = /7946 is a port without a host: write db-1:7946/;
  const warnings: string[] = [];
  const warn = (message: string): void => void warnings.push(message);
  const seeker = { name: 'a', host: '127.0.0.1', port: 1, pause: async () => undefined, warn };
  assert.deepEqual(readableSeeds(splitSeeds('db-1 7946'), 'SEEDS', seeker), ['db-1']);
  assert.match(warnings.join(), mistake);
  const shop = await Shop.of(1);
  for (const seed of [['db-1 7946'], ['db-1', '7946']]) {
    const { exitCode, told } = await shop.run(['status', '--seed', ...seed]);
    assert.equal(exitCode, 2);
    assert.match(told.join(), mistake);
  }
  await shop.close();
});
