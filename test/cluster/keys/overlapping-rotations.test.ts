import assert from 'node:assert/strict';

import { simulate } from '../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';

slow('overlapping rotations name no healthy member as missing', async () => {
  const config = { encryption: { keys: ['ab'.repeat(32)] } };
  for (const seed of seedsUpTo(5)) {
    await simulate(
      { seed, nodes: 4, network: { latencyMs: 2, jitterMs: 2 }, config },
      async (world) => {
        const results = await Promise.all(
          world.nodes.map(({ db }) => db.rotateKey({ revoke: false })),
        );
        assert.deepEqual(
          results.flatMap(({ missing }) => missing),
          [],
        );
      },
    );
  }
});
