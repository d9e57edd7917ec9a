import assert from 'node:assert/strict';

import { ordersOf } from '../../../sim/campaign/orders.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';
import { run } from '../../../sim/campaign/run/run.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';

for (const mixed of [false, true]) {
  const name = `changes of key keep their promises during partitions and restarts${mixed ? ', beside the last release' : ''}`;
  slow(name, mixed ? needs(LAST_RELEASE) : {}, async () => {
    const { variant } = ordersOf({ keys: true, ...(mixed && { mixed }) });
    let revocations = 0;
    for (const seed of seedsUpTo(4)) {
      const { counts, problem } = await run(planOf(seed, variant));
      assert.equal(problem, null, `seed ${seed}`);
      revocations += counts['keys: revocations'] ?? 0;
    }
    assert.ok(revocations > 0);
  });
}
