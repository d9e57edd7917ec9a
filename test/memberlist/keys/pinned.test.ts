import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { walkKeys } from '../../support/key-walk.ts';
import { slow } from '../../support/slow.ts';

/** By seed, the first event whose result in 0.4 was wrong. A walk is compared up to that event. */
const CORRECTED_AT = new Map([
  // An edit that put a revoked key first began a rotation to it.
  [1, 17],
  // A revoking rotation left the member without an operator's key, so the next added key became the first.
  [5, 7],
  // An edit that moved the key of a waiting rotation back dropped that key.
  [7, 20],
  [9, 19],
]);

// Release 0.4 wrote the file. Members of that release share clusters with today's, so both must decide alike.
slow('random key events have the results that they had in release 0.4', () => {
  const walks = readFileSync('test/golden/key-walks.txt', 'utf8')
    .trim()
    .split(/\r?\n\r?\n/);
  assert.equal(walks.length, 12);
  for (const [seed, walk] of walks.entries()) {
    const lines = walk.split(/\r?\n/).slice(0, CORRECTED_AT.get(seed));
    assert.deepEqual(walkKeys(seed, lines.length), lines, `walk ${seed}`);
  }
});
