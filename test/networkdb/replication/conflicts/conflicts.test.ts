import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Conflicts } from '../../../../src/networkdb/replication/conflicts/conflicts.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { at } from './two-members.ts';

test('a conflict is reported once, unless 1,024 others have come since it last recurred', () => {
  const reported: string[] = [];
  const conflicts = new Conflicts(({ key }) => reported.push(key));
  const write = { ...PLAIN, time: 1, isDeleted: false, value: '' };
  const note = (key: string): void =>
    conflicts.note(at(key), { ...write, owner: 'b' }, { ...write, owner: 'a' });
  note('rare');
  for (let other = 0; other < 1_024; other += 1) {
    note('frequent');
    note(`other-${other}`);
  }
  note('rare');
  assert.deepEqual(
    reported.filter((key) => !key.startsWith('other')),
    ['rare', 'frequent', 'rare'],
  );
});
