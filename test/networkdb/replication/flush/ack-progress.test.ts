import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Evidence } from '../../../../src/networkdb/replication/flush/ack-progress.ts';
import { MAX_KEPT_WRITES } from '../../../../src/networkdb/replication/flush/write-numbers.ts';
import { randomBelow, SeededRandom } from '../../../../src/runtime/index.ts';

test('the last hole is the highest number that was never queued, in whatever order the others came', () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 20; round += 1) {
    const [evidence, queued] = [new Evidence(), new Set<number>()];
    for (let step = 0; step < 60; step += 1) {
      const number = 1 + randomBelow(random, 20);
      evidence.queued(number);
      queued.add(number);
      for (let upTo = 0, hole = 0; upTo <= 21; upTo += 1) {
        if (!queued.has(upTo)) hole = upTo;
        assert.equal(evidence.lastHole(upTo), hole);
      }
    }
  }
});

test('evidence stays bounded by forgetting the oldest numbers, which then count as holes', () => {
  for (const holes of [MAX_KEPT_WRITES, MAX_KEPT_WRITES + 1]) {
    const evidence = new Evidence();
    const last = 2 * holes + 1;
    for (let number = 1; number <= last; number += 2) evidence.queued(number);
    for (let number = 2; number <= last; number += 2) evidence.queued(number);
    assert.equal(evidence.lastHole(last), holes === MAX_KEPT_WRITES ? 0 : 1);
  }
});
