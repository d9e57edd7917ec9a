// The campaign's runs that end whole clusters, or fill them, find the faults of 1.4. `seeds.test.ts` runs both on today's code.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ENDING_PROMISES } from '../../../sim/campaign/endings/cluster.ts';
import { LOW_LIMITS } from '../../../sim/campaign/full/plan.ts';
import { ordersOf } from '../../../sim/campaign/orders.ts';
import { replayLine } from '../../../sim/campaign/report.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';
import { run } from '../../../sim/campaign/run/run.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

test('some seeds end or fill whole clusters, and with a flag all do', () => {
  const plans = Array.from({ length: 300 }, (_, at) => planOf(at + 101));
  assert.equal(plans.filter(({ settings }) => settings.isEndings).length, 10);
  const limits = plans.flatMap(({ settings, steps }) => (settings.isFull === true ? steps : []));
  assert.equal(new Set(limits.map(({ other }) => other)).size, LOW_LIMITS.length);
  for (const flag of ['endings', 'full']) {
    const plan = planOf(1, ordersOf({ [flag]: true }).variant);
    assert.ok(replayLine(plan).endsWith(` --${flag}`));
  }
});

for (const [promise, seed] of [
  ['saved', 1],
  ['warned', 8],
  ['unalarmed', 1],
] as const) {
  slow(`1.4 breaks the promise "${promise}" to a cluster that ends`, needs('1.4'), async () => {
    const skip = ENDING_PROMISES.filter((name) => name !== promise);
    const plan = planOf(seed, { releases: '1.4', isAllEndings: true, skip });
    assert.equal((await run(plan)).signature, promise);
  });
}

slow('a cluster of 1.4 does not settle at its limit on tombstones', needs('1.4'), async () => {
  const { settings, steps } = planOf(1, { releases: '1.4', isAllFull: true, skip: [] });
  assert.equal((await run({ settings, steps: steps.slice(0, 1) })).signature, 'settled');
});
