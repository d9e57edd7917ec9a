import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LamportClock } from '../../../src/networkdb/store/clocks.ts';

test('a received time that is negative or no whole number is refused', () => {
  const clock = new LamportClock();
  for (const time of [-1, 0.5, NaN]) assert.equal(clock.judge(time), 'unsafe');
  assert.equal(clock.judge(0), 'ok');
});
