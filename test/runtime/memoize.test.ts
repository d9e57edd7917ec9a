import assert from 'node:assert/strict';
import { test } from 'node:test';

import { memoize } from '../../src/runtime/memoize.ts';

test('a result is cached until other keys evict it', () => {
  const made: string[] = [];
  const upper = memoize((text) => {
    made.push(text);
    return text === 'none' ? null : text.toUpperCase();
  }, 4);
  assert.equal(upper('a'), 'A');
  assert.equal(upper('a'), 'A');
  assert.equal(upper('none'), null);
  assert.equal(upper('none'), null);
  assert.deepEqual(made, ['a', 'none']);
  for (const text of ['b', 'c', 'd', 'e']) upper(text);
  assert.equal(upper('a'), 'A');
  assert.deepEqual(made.slice(-1), ['a']);
});

test('results for long strings are not cached', () => {
  let count = 0;
  const lengthOf = memoize(({ length }) => {
    count += 1;
    return length;
  }, 4);
  const long = 'x'.repeat(100);
  assert.equal(lengthOf(long), 100);
  assert.equal(lengthOf(long), 100);
  assert.equal(count, 2);
});
