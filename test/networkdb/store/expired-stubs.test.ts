// What is left of an expired value. Members of several releases exchange these bytes, and the tables file keeps them.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { bytesOf, toHex } from '../../../src/codec/index.ts';
import { deadlineOf } from '../../../src/networkdb/store/deadlines.ts';
import {
  endOf,
  hashIn,
  isExpiredStub,
  expiredStubOf,
} from '../../../src/networkdb/store/expired-stubs.ts';

test('an expired stub has fixed bytes, gives back its deadline and hash, and has expired for earlier releases', () => {
  const hash = { hashA: 0x11223344, hashB: -2 };
  const stub = expiredStubOf(0x010203040506, hash);
  assert.equal(toHex(bytesOf(stub)), '000000000000ff0101020304050611223344fffffffe');
  assert.ok(isExpiredStub(stub));
  assert.deepEqual([endOf(stub), hashIn(stub), deadlineOf(stub)], [0x010203040506, hash, 0]);
});

test('a value that is too short to hold a deadline has expired', () => {
  for (const value of ['', '\xff'.repeat(5)]) assert.equal(endOf(value), 0);
});
