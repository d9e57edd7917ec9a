import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Ledger } from '../../../sim/campaign/shop/ledger.ts';

test('a flag may end with the value of its last confirmed call or a later one, and no other', () => {
  const ledger = new Ledger();
  ledger.add('sale', { value: 'on', text: 'first', isConfirmed: true });
  ledger.add('sale', { value: 'off', text: 'second', isConfirmed: true });
  ledger.add('sale', { value: undefined, text: 'third', isConfirmed: false });
  const lost = ['on', 'off', undefined].map((value) => ledger.lost('sale', value)?.text);
  assert.deepEqual(lost, ['second', undefined, undefined]);
});
