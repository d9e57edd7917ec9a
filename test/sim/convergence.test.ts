import assert from 'node:assert/strict';

import { CHANGES } from '../../sim/scenarios/convergence/changes.ts';
import type { ConvergenceOutcome } from '../../sim/scenarios/convergence/play.ts';
import { CHURN_CHANGES, playConvergence } from '../../sim/scenarios/convergence/play.ts';
import { slow } from '../support/slow.ts';

/** Three nodes is the smallest cluster in which every change applies. */
const play = async (change: string, nodes = 3): Promise<ConvergenceOutcome> =>
  playConvergence({ change, nodes, seed: 2 });

for (const { name, key } of CHANGES) {
  slow(`${name} reaches all three nodes promptly, counted as gossip or sync`, async () => {
    const { reachedMs, behind, byGossip, bySync } = await play(name);
    assert.equal(behind, 0);
    assert.equal(reachedMs.length, 3);
    // The originator has the change at once. The others need at least one link latency.
    assert.equal(reachedMs[0], 0);
    assert.ok(reachedMs.slice(1).every((ms) => ms <= 20));
    if (key === null) assert.deepEqual([byGossip, bySync], [0, 0]);
    else if (name === 'join-populated-network') assert.deepEqual([byGossip, bySync], [0, 1]);
    else assert.equal(byGossip + bySync, 2);
    if (name.endsWith('-entry')) assert.equal(byGossip, 2);
  });
}

slow('under churn, convergence does not wait for the churning node', async () => {
  for (const change of CHURN_CHANGES) {
    const { reachedMs, behind } = await play(change, 5);
    assert.deepEqual([reachedMs.length, behind], [4, 0]);
  }
});
