import assert from 'node:assert/strict';
import { test } from 'node:test';

import { view } from '../../../../testkit/peers/fake-membership.ts';
import { receiveWrite, twoMembers } from './two-members.ts';

test('the entry of a failed stranger hides a live one only if it is later and not about to expire', () => {
  const { self } = twoMembers();
  receiveWrite(self, { owner: 'peer', time: 20 });
  const viewAfter = (time: number, residualReapSeconds: number): Record<string, string> => {
    receiveWrite(self, { owner: 'stranger', time, residualReapSeconds });
    return view(self);
  };
  assert.deepEqual(viewAfter(10, 600), { k: 'v' });
  assert.deepEqual(viewAfter(30, 1), { k: 'v' });
  assert.deepEqual(viewAfter(30, 600), {});
});
