import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ordersOf } from '../../../sim/campaign/orders.ts';
import { replayLine } from '../../../sim/campaign/report.ts';
import { HURDLES } from '../../../sim/campaign/rollouts/plan.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';
import { run } from '../../../sim/campaign/run/run.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

test('some seeds roll services out, and with a flag all do', () => {
  const plans = Array.from({ length: 300 }, (_, at) => planOf(at + 101));
  assert.equal(plans.filter(({ settings }) => settings.isRollouts).length, 10);
  const plan = planOf(1, ordersOf({ rollouts: true }).variant);
  assert.equal(plan.steps.length, HURDLES.length);
  assert.ok(replayLine(plan).endsWith(' --rollouts'));
});

slow(
  'rollouts that the last release starts empty now keep their settings',
  needs(LAST_RELEASE),
  async () => {
    const play = async (release?: string) =>
      run(planOf(1, ordersOf({ rollouts: true, ...(release && { release }) }).variant));
    assert.equal((await play(LAST_RELEASE)).signature, 'copy');
    assert.equal((await play()).problem, null);
  },
);
