import assert from 'node:assert/strict';
import { test } from 'node:test';

import { TokenBucket } from '../../src/runtime/index.ts';
import { VirtualClock } from '../../src/simulator/index.ts';

test('a bucket allows a short burst, then enforces the rate, and idle time does not enlarge the burst', () => {
  const clock = new VirtualClock();
  const budget = new TokenBucket(clock, { perSecond: 10_000 });
  const sendAll = (): number => {
    let sent = 0;
    while (budget.hasCredit()) {
      budget.spend(100);
      sent += 100;
    }
    return sent;
  };
  assert.equal(sendAll(), 1000);
  clock.runFor(50);
  assert.equal(sendAll(), 500);
  clock.runFor(100_000);
  assert.equal(sendAll(), 1000);
});

test('an overdrawn bucket blocks until the debt is paid', () => {
  const clock = new VirtualClock();
  const budget = new TokenBucket(clock, { perSecond: 10_000 });
  budget.spend(2000);
  assert.equal(budget.hasCredit(), false);
  clock.runFor(100);
  assert.equal(budget.hasCredit(), false);
  clock.runFor(1);
  assert.equal(budget.hasCredit(), true);
});

test('a rate limit allows a burst and then refills', () => {
  const clock = new VirtualClock();
  const limit = new TokenBucket(clock, { perSecond: 2, burst: 3 });
  const take = (): number => [1, 2, 3, 4, 5].filter(() => limit.tryTake()).length;
  assert.equal(take(), 3);
  clock.runFor(1_000);
  assert.equal(take(), 2);
  clock.runFor(60_000);
  assert.equal(take(), 3);
});

test('reservations beyond the burst wait in line', () => {
  const bucket = new TokenBucket(new VirtualClock(), { perSecond: 10, burst: 2 });
  assert.deepEqual(
    Array.from({ length: 4 }, () => bucket.reserve()),
    [0, 0, 100, 200],
  );
});
