import assert from 'node:assert/strict';

import { playAgents } from '../../sim/agents/play.ts';
import { slow } from '../support/slow.ts';

/*
 * Agents under every kind of gateway fault. `npm run sim -- agents` runs a longer version.
 */

slow('agents that all connect at once are all connected and listed', async () => {
  const { problems } = await playAgents({ seed: 1, agents: 300, faults: 0 });
  assert.deepEqual(problems, []);
});

slow('agent invariants hold under every gateway fault', async () => {
  const happened = new Set<string>();
  let unknowns = 0;
  for (const seed of [1, 2, 3, 4]) {
    const outcome = await playAgents({ seed, agents: 30, faults: 8 });
    assert.deepEqual(outcome.problems, [], `seed ${seed}`);
    unknowns += outcome.unknowns;
    for (const [fault, count] of Object.entries(outcome.faults)) if (count > 0) happened.add(fault);
  }
  assert.equal(happened.size, 5);
  assert.ok(unknowns > 0);
});
