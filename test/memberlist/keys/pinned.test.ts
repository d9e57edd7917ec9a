import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { walkKeys } from '../../support/key-walk.ts';

// Release 0.4 wrote the file. Members of that release share clusters with today's, so both must decide alike.
test('random key events have the results that they had in release 0.4', () => {
  const walks = readFileSync('test/golden/key-walks.txt', 'utf8')
    .trim()
    .split(/\r?\n\r?\n/);
  assert.equal(walks.length, 12);
  for (const [seed, walk] of walks.entries()) {
    const lines = walk.split(/\r?\n/);
    assert.deepEqual(walkKeys(seed, lines.length), lines, `walk ${seed}`);
  }
});
