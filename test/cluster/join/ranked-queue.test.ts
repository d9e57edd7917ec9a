import assert from 'node:assert/strict';
import { test } from 'node:test';

import { RankedQueue } from '../../../src/cluster/join/ranked-queue.ts';

test('the lowest rank goes first, even if it arrives late, and equal ranks keep their order', () => {
  const queue = new RankedQueue<string>();
  for (const host of ['a', 'b']) for (const rank of [1, 3]) queue.push(`${host}${rank}`, rank);
  const take = (count: number) => Array.from({ length: count }, () => queue.shift());
  assert.deepEqual(take(3), ['a1', 'b1', 'a3']);
  queue.push('c0', 0);
  assert.deepEqual(take(3), ['c0', 'b3', undefined]);
  queue.push('d3', 3);
  assert.deepEqual(take(2), ['d3', undefined]);
});
