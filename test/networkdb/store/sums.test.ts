import assert from 'node:assert/strict';
import { test } from 'node:test';

import { toHex } from '../../../src/codec/index.ts';
import { addSum, encodeSum, noSum } from '../../../src/networkdb/store/sums.ts';

test('a checksum has 64 bits, whose halves wrap around separately, as peers of every release expect', () => {
  const sum = noSum();
  addSum(sum, { hashA: 1, hashB: -1 });
  addSum(sum, { hashA: 2, hashB: 6 });
  assert.equal(toHex(encodeSum(sum)), '0000000300000005');
});
