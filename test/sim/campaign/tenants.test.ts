import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ordersOf } from '../../../sim/campaign/orders.ts';
import { replayLine } from '../../../sim/campaign/report.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';
import { differenceOf } from '../../../sim/campaign/tenants/platform.ts';

test('some seeds have tenants, and with --tenants all do', () => {
  const plain = Array.from({ length: 100 }, (_, at) => planOf(at + 1).settings.tenants ?? []);
  assert.deepEqual(plain.flat(), [40, 200, 100]);
  const { variant } = ordersOf({ tenants: true, skip: 'copies' });
  const counts = [1, 2, 3].map((seed) => planOf(seed, variant).settings.tenants);
  assert.deepEqual(counts, [40, 200, 100]);
  assert.match(replayLine(planOf(1, variant)), / --tenants --skip copies$/);
});

test('a copy differs if it lacks an entry, has another value, or has an entry too many', () => {
  const written = new Map([['plan', 'gold']]);
  const copies = [{ plan: 'gold' }, {}, { plan: 'free' }, { plan: 'gold', quota: '1' }];
  assert.deepEqual(
    copies.map((copy) => differenceOf(new Map(Object.entries(copy)), written)),
    [
      null,
      'has nothing for plan, and not gold',
      'has free for plan, and not gold',
      'has 1 for quota, and not nothing',
    ],
  );
});
