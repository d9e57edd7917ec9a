import assert from 'node:assert/strict';
import { test } from 'node:test';

import { playRotations } from '../../sim/rotations/play.ts';
import { KEY_EVENTS, playRules } from '../../sim/rotations/rules.ts';
import { slow, smallOr } from '../support/slow.ts';

// @shows keys-1
test('continuous key rotation loses no member and no write', async () => {
  const outcome = await playRotations({
    members: smallOr(5, 10),
    rotations: 25,
    lossRate: 0.2,
    seed: 21,
  });
  assert.deepEqual(outcome.problems, []);
  assert.equal(outcome.wrongDeaths, 0);
  const { crashes, joins, sleeps, writes } = outcome;
  assert.ok(
    Math.min(crashes, joins, sleeps, writes) > 0,
    'the run should include crashes, joins, pauses and writes',
  );
});

// @shows secrets-5
slow('random key events keep the rules', async () => {
  const played = new Set<string>();
  for (const seed of [1, 2, 5]) {
    const { datagrams, events, problems } = await playRules({ seed, events: 8, lossRate: 0.1 });
    assert.deepEqual(problems, [], `seed ${seed}, after ${events.join(' ')}`);
    assert.ok(datagrams > 0);
    for (const event of events) played.add(event);
  }
  assert.equal(played.size, KEY_EVENTS.length);
});
