import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ordersOf } from '../../../sim/campaign/orders.ts';
import { replayLine } from '../../../sim/campaign/report.ts';
import { DEAD_ENDS, HURDLES } from '../../../sim/campaign/rollouts/plan.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';
import { run } from '../../../sim/campaign/run/run.ts';
import { slow } from '../../support/slow.ts';

test('some seeds roll services out, and with a flag all do', () => {
  const plans = Array.from({ length: 300 }, (_, at) => planOf(at + 101));
  assert.equal(plans.filter(({ settings }) => settings.isRollouts).length, 10);
  const plan = planOf(1, ordersOf({ rollouts: true }).variant);
  assert.equal(plan.steps.length, HURDLES.length + DEAD_ENDS.length);
  assert.ok(replayLine(plan).endsWith(' --rollouts'));
});

slow('rollouts keep their settings, and starts end', async () => {
  assert.equal((await run(planOf(1, ordersOf({ rollouts: true }).variant))).problem, null);
});
