// The campaign's shops find the faults of 1.1. `seeds.test.ts` runs some on today's code.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { planOf } from '../../../sim/campaign/run/plan.ts';
import { run } from '../../../sim/campaign/run/run.ts';
import { Ledger } from '../../../sim/campaign/shop/ledger.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

test('a flag may end with the value of its last confirmed call or a later one, and no other', () => {
  const ledger = new Ledger();
  ledger.add('sale', { value: 'on', text: 'first', isConfirmed: true });
  ledger.add('sale', { value: 'off', text: 'second', isConfirmed: true });
  ledger.add('sale', { value: undefined, text: 'third', isConfirmed: false });
  const lost = ['on', 'off', undefined].map((value) => ledger.lost('sale', value)?.text);
  assert.deepEqual(lost, ['second', undefined, undefined]);
});

for (const [promise, skipped] of [
  ['toggles', 'logouts'],
  ['logouts', 'toggles'],
] as const) {
  slow(`1.1 breaks the promise "${promise}" of a shop`, needs('1.1'), async () => {
    assert.equal((await run(planOf(7, { releases: '1.1', skip: [skipped] }))).signature, promise);
  });
}
