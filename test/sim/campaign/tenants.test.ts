// The campaign's runs with tenants find the faults of 1.3. `seeds.test.ts` runs one on today's code.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ordersOf } from '../../../sim/campaign/orders.ts';
import { replayLine } from '../../../sim/campaign/report.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';
import { run } from '../../../sim/campaign/run/run.ts';
import { differenceOf, TENANT_PROMISES } from '../../../sim/campaign/tenants/platform.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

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

for (const [promise, episode, seed] of [
  ['successors', 'pause', 1],
  ['copies', 'deploy', 2],
  ['forgotten', 'exit', 1],
  ['moves', 'leave', 1],
  ['leavers', 'call', 1],
  ['wildcard', 'enter', 1],
] as const) {
  slow(`1.3 breaks the promise "${promise}" to tenants`, needs('1.3'), async () => {
    const skip = TENANT_PROMISES.filter((name) => name !== promise);
    const { settings, steps } = planOf(seed, { releases: '1.3', isAllTenants: true, skip });
    const { signature } = await run({
      settings,
      steps: steps.filter(({ kind }) => kind === episode),
    });
    assert.equal(signature, promise);
  });
}
