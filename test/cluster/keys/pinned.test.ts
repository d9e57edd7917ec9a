import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { walkKeys } from '../../support/key-walk.ts';
import { slow } from '../../support/slow.ts';

// The last release gives the results in the file. Its members share clusters with today's, so both must decide alike.
slow(
  'random calls, rotations and messages have the results that they had in the last release',
  () => {
    const walks = readFileSync('test/golden/key-walks.txt', 'utf8')
      .trim()
      .split(/\r?\n\r?\n/);
    assert.equal(walks.length, 12);
    for (const [seed, walk] of walks.entries()) {
      const lines = walk.split(/\r?\n/);
      assert.deepEqual(walkKeys(seed, lines.length), lines, `walk ${seed}`);
    }
  },
);
