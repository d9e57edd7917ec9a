import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LOW_LIMITS } from '../../../sim/campaign/full/plan.ts';
import { ordersOf } from '../../../sim/campaign/orders.ts';
import { replayLine } from '../../../sim/campaign/report.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';

test('some seeds end or fill whole clusters, and with a flag all do', () => {
  const plans = Array.from({ length: 300 }, (_, at) => planOf(at + 101));
  assert.equal(plans.filter(({ settings }) => settings.isEndings).length, 10);
  const limits = plans.flatMap(({ settings, steps }) => (settings.isFull === true ? steps : []));
  assert.equal(new Set(limits.map(({ other }) => other)).size, LOW_LIMITS.length);
  for (const flag of ['endings', 'full', 'keys']) {
    const plan = planOf(1, ordersOf({ [flag]: true }).variant);
    assert.ok(replayLine(plan).endsWith(` --${flag}`));
  }
});
