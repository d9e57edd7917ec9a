import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace, NO_BYTES } from '../../../../src/codec/index.ts';
import { writeOf } from '../../../../src/networkdb/replica/write.ts';
import {
  MAX_KEPT_WRITES,
  WriteNumbers,
} from '../../../../src/networkdb/replication/spread/write-numbers.ts';
import { BareNode } from '../bare-node.ts';

test('a node that never flushes keeps a bounded number of writes, and nothing of a closed network', () => {
  const { state } = new BareNode();
  const numbers = new WriteNumbers(state);
  const location = { keyspace: asKeyspace('prod'), table: 't', key: 'k' };
  for (let at = 0; at < MAX_KEPT_WRITES + 3; at += 1)
    numbers.keep(writeOf(location, NO_BYTES, 0, numbers.next('prod')));
  const kept = numbers.takeKept('prod').map(({ number }) => number);
  assert.deepEqual(kept, [MAX_KEPT_WRITES + 2, MAX_KEPT_WRITES + 3]);
  state.attachments.dropOwn('prod');
  assert.equal(numbers.latest('prod'), 0);
});
