import assert from 'node:assert/strict';
import { test } from 'node:test';

import { growthIn } from '../../sim/life/growth.ts';
import type { Day } from '../../sim/life/play.ts';
import { playLife } from '../../sim/life/play.ts';
import { slow } from '../support/slow.ts';

test('a life is judged by what still grows after its budgets have filled', () => {
  const days = Array.from({ length: 35 }, (_, at): Day => {
    const level = { entries: 400, memberRecords: 7, heapBytes: 1e7, idleBytesPerSecond: 80 };
    const growing = { tombstones: Math.min(100 * at, 1_000), fileBytes: 1_000 + 10 * at };
    return { day: at + 1, fault: '', ...level, ...growing };
  });
  assert.deepEqual(growthIn(days), ['fileBytes grew from 1200 to 1340']);
});

slow('the first day of a life keeps its settings and sessions through a deploy', async () => {
  const sizes = { replicas: 3, days: 1, minutes: 1, maxTombstones: 50 };
  const life = await playLife({ seed: 1, deployEveryDays: 1, ...sizes }, () => undefined);
  assert.deepEqual(life.problems, []);
  assert.deepEqual([life.counts.get('processes'), life.days[0]?.tombstones], [7, 50]);
});
