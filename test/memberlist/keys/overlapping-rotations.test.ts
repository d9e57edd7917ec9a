import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from '../../../src/simulator/index.ts';
import { seedsUpTo } from '../../support/slow.ts';

test('overlapping rotations name no healthy member as missing', async () => {
  const config = { encryption: { keys: ['ab'.repeat(32)] } };
  for (const seed of seedsUpTo(5)) {
    await simulate(
      { seed, nodes: 4, network: { latencyMs: 2, jitterMs: 2 }, config },
      async (world) => {
        const results = await Promise.all(world.nodes.map(({ db }) => db.rotateKey()));
        assert.deepEqual(
          results.flatMap(({ missing }) => missing),
          [],
        );
      },
    );
  }
});
