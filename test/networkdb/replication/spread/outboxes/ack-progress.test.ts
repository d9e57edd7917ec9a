import assert from 'node:assert/strict';
import { test } from 'node:test';

import { AckProgress } from '../../../../../src/networkdb/replication/spread/outboxes/ack-progress.ts';
import { MAX_KEPT_WRITES } from '../../../../../src/networkdb/replication/spread/write-numbers.ts';
import { randomBelow, SeededRandom } from '../../../../../src/runtime/index.ts';

test('the last gap is the highest number that was never queued, in whatever order the others came', () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 20; round += 1) {
    const [progress, queued] = [new AckProgress(), new Set<number>()];
    for (let step = 0; step < 60; step += 1) {
      const number = 1 + randomBelow(random, 20);
      progress.queued(number);
      queued.add(number);
      for (let upTo = 0, gap = 0; upTo <= 21; upTo += 1) {
        if (!queued.has(upTo)) gap = upTo;
        assert.equal(progress.lastGap(upTo), gap);
      }
    }
  }
});

test('acknowledgement progress stays bounded by forgetting the oldest numbers, which then count as gaps', () => {
  for (const gaps of [MAX_KEPT_WRITES, MAX_KEPT_WRITES + 1]) {
    const progress = new AckProgress();
    const last = 2 * gaps + 1;
    for (let number = 1; number <= last; number += 2) progress.queued(number);
    for (let number = 2; number <= last; number += 2) progress.queued(number);
    assert.equal(progress.lastGap(last), gaps === MAX_KEPT_WRITES ? 0 : 1);
  }
});
