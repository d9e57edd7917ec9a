import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QueueDelay } from '../../../src/networkdb/links/queue-delay.ts';
import type { Clock } from '../../../src/runtime/index.ts';

/** Returns a delay with two frames that were written at time 0, and a function that sets the time. */
function withTwoFrames(): [QueueDelay, (now: number) => void] {
  let time = 0;
  const delay = new QueueDelay({ now: () => time } as Clock);
  delay.time(10_000);
  delay.time(20_000);
  return [delay, (now) => void (time = now)];
}

test('frames that nobody acknowledges count as delayed by the uplink only for a while', () => {
  const [delay, setTime] = withTwoFrames();
  setTime(1_000);
  assert.equal(delay.msSince(0), 1_000);
  assert.equal(delay.msSince(-300), 0, 'what was sent before them is not excused for longer');
  setTime(1_250);
  assert.equal(delay.msSince(1_000), 0);
});

test('the latest acknowledged frame gives the delay, until the uplink has been quiet for a while', () => {
  const [delay, setTime] = withTwoFrames();
  for (const [now, position] of [
    [1_000, 10_000],
    [2_000, 20_000],
  ] as const) {
    setTime(now);
    delay.acknowledged(position);
    setTime(now + 900);
    assert.equal(delay.msSince(0), now);
  }
  setTime(3_250);
  assert.equal(delay.msSince(0), 0);
});

test('a frame that another link has overtaken says nothing about the uplink', () => {
  const [delay, setTime] = withTwoFrames();
  setTime(1_000);
  delay.acknowledged(20_100);
  delay.acknowledged(20_000);
  assert.equal(delay.msSince(0), 0);
});
