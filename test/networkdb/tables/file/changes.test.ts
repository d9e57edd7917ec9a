import assert from 'node:assert/strict';
import { test } from 'node:test';

import { OwnerGroup, StoredEntry } from '../../../../src/networkdb/store/entry.ts';
import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import { Changes } from '../../../../src/networkdb/tables/file/changes.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';

test('a save ends although writes keep coming, and leaves those for the next', () => {
  const [changes, group] = [
    new Changes(),
    new OwnerGroup(keyspaceOf('n', 'network'), 'a', 'present'),
  ];
  const write = (key: string): void =>
    changes.note(
      new StoredEntry(
        group,
        { table: 't', key },
        { ...PLAIN, time: 1, isDeleted: false, value: '' },
      ),
    );
  write('k');
  for (const { entry, settle } of changes.pending()) {
    assert.equal(entry.key, 'k');
    write('later');
    settle?.();
  }
  assert.deepEqual(
    [...changes.pending()].map(({ entry }) => entry.key),
    ['later'],
  );
});
