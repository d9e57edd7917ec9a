import assert from 'node:assert/strict';

import { playStarved } from './scenarios/starved.ts';
import { slow } from '../support/slow.ts';

slow('on a starved machine, full tables are not resent while still in flight', async () => {
  const input = { nodes: 6, entries: 2_000, restarts: 4, seed: 1 } as const;
  const { joinMs, tablesPerRestart } = await playStarved(input);
  assert.equal(joinMs.length, 4);
  // One to the restarted member, and in 20 s a few between the others.
  assert.ok(tablesPerRestart < 9, `${tablesPerRestart} tables`);
});
