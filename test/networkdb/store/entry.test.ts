import assert from 'node:assert/strict';
import { test } from 'node:test';

import { isSameWrite } from '../../../src/networkdb/store/entry.ts';
import { keyspaceOf } from '../../../src/networkdb/store/keyspaces.ts';
import { PLAIN } from '../../../testkit/plain-write.ts';

test('a touch belongs to the write that it extends, and a later write or that of another member does not', () => {
  const write = { ...PLAIN, time: 1, owner: 'a', isDeleted: false, value: '\0\0\0\0\0\x01v' };
  const changes = [{ value: '\0\0\0\0\0\x02v' }, { time: 2 }, { owner: 'b' }];
  assert.deepEqual(
    changes.map((change) =>
      isSameWrite(keyspaceOf('n', 'network', true), write, { ...write, ...change }),
    ),
    [true, false, false],
  );
});
