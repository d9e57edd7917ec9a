import assert from 'node:assert/strict';

import { playKeys } from '../../sim/scenarios/keys.ts';
import { slow } from '../support/slow.ts';

const RUN = { nodes: 8, minutes: 2, asleepShare: 0.25, lossRate: 0.05, seed: 1 } as const;

slow('key rotation with sleeping members and packet loss loses no member or write', async () => {
  const outcome = await playKeys({ ...RUN, wire: 'protobuf' });
  assert.deepEqual(
    [outcome.rotations, outcome.deaths, outcome.lostPairs, outcome.lostWrites],
    [2, 0, 0, 0],
  );
  assert.ok(outcome.writes >= 2 && outcome.slowestMs < 10_000);
});
