import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Backlog } from '../../../../src/networkdb/tables/file/backlog.ts';
import { VirtualClock } from '../../../../src/simulator/index.ts';

test('changes that another process saves are never reported as late', () => {
  const clock = new VirtualClock();
  const backlog = new Backlog(clock, () => assert.fail('reported as late'));
  backlog.changed();
  backlog.forget();
  clock.runFor(10_000);
  assert.equal(clock.pendingCount, 0);
});

test('a closed file keeps no timer, whether changes came before or after', () => {
  for (const steps of [
    ['changed', 'stop'],
    ['stop', 'changed'],
  ] as const) {
    const clock = new VirtualClock();
    const backlog = new Backlog(clock, () => undefined);
    for (const step of steps) backlog[step]();
    assert.equal(clock.pendingCount, 0);
  }
});
