import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { fromDigits, toHex } from '../../../src/codec/index.ts';

test('digits are read only in the one form in which they are written', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      assert.equal(toHex(bytes), Buffer.from(bytes).toString('hex'));
      for (const form of ['hex', 'base64url'] as const)
        assert.deepEqual(fromDigits(Buffer.from(bytes).toString(form), form), bytes);
    }),
  );
  for (const digits of ['a', 'AB', 'ag', 'ab cd']) assert.equal(fromDigits(digits, 'hex'), null);
  for (const digits of ['A', 'AB', 'AA==', 'AA AA', '++//', 'AAAé'])
    assert.equal(fromDigits(digits, 'base64url'), null);
});
