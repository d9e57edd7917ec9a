import assert from 'node:assert/strict';
import { test } from 'node:test';

import { tableText } from '../../../src/tools/cli/columns.ts';
import { duration } from '../../../src/runtime/index.ts';

const COLUMNS = [
  { title: 'NAME', cell: ({ name }: { name: string }) => name },
  { title: 'N', cell: ({ name }: { name: string }) => name.length, isNumber: true },
];
const pipe = { columns: null, hasColour: false };

test('control characters are escaped', () => {
  const text = tableText(COLUMNS, [{ name: '\u001b[2J\n<script>' }], pipe);
  assert.equal(text.split('\n').length, 3);
  assert.ok(text.includes('\\u{1b}[2J\\u{a}<script>'));
});

test('a narrow terminal truncates long cells, then drops the last columns', () => {
  const columns = [...COLUMNS, { title: 'LAST', cell: () => 'last' }];
  const rows = [{ name: 'a-name-of-many-characters' }];
  const within = (width: number): string => {
    const [, row = ''] = tableText(columns, rows, { ...pipe, columns: width }).split('\n');
    return row;
  };
  assert.equal(within(35), 'a-name-of-many-characters  25  last');
  assert.equal(within(33), 'a-name-of-many-charact…  25  last');
  assert.equal(within(28), 'a-name-of-many-charac…  25');
  assert.equal(within(14), 'a-name-of…  25');
  assert.equal(within(1), '…  …');
});

test('problems are coloured if the terminal supports it', () => {
  const columns = [{ title: 'NAME', cell: () => 'x', isBad: () => true }];
  assert.ok(
    tableText(columns, [{}], { ...pipe, hasColour: true }).includes('\u001b[31mx\u001b[0m'),
  );
  assert.ok(!tableText(columns, [{}], pipe).includes('\u001b'));
});

test('durations are shown in a readable unit', () => {
  const day = 86_400_000;
  const told = [0, 999, 1_000, 119_999, 120_000, 7_200_000, 3 * day].map(duration);
  assert.deepEqual(told, ['0 ms', '999 ms', '1 s', '119 s', '2 min', '2 h', '3 d']);
});
