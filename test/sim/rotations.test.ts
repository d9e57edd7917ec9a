import assert from 'node:assert/strict';

import { playRotations } from '../../sim/rotations/play.ts';
import { slow } from '../support/slow.ts';

slow('continuous key rotation loses no member and no write', async () => {
  const outcome = await playRotations({ members: 10, rotations: 25, lossRate: 0.2, seed: 21 });
  assert.deepEqual(outcome.problems, []);
  assert.equal(outcome.wrongDeaths, 0);
  const { crashes, joins, sleeps, writes } = outcome;
  assert.ok(
    Math.min(crashes, joins, sleeps, writes) > 0,
    'the run should include crashes, joins, pauses and writes',
  );
});
