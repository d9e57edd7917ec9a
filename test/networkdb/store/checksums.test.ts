import assert from 'node:assert/strict';
import { test } from 'node:test';

import { toHex } from '../../../src/codec/index.ts';
import {
  addChecksum,
  encodeChecksum,
  emptyChecksum,
} from '../../../src/networkdb/store/checksums.ts';

test('a checksum has 64 bits, whose halves wrap around separately, as peers of every release expect', () => {
  const checksum = emptyChecksum();
  addChecksum(checksum, { hashA: 1, hashB: -1 });
  addChecksum(checksum, { hashA: 2, hashB: 6 });
  assert.equal(toHex(encodeChecksum(checksum)), '0000000300000005');
});
