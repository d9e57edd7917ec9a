import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Backlog } from '../../../../src/networkdb/tables/file/backlog.ts';
import { VirtualClock } from '../../../../src/simulator/index.ts';

function backlogOn(clock: VirtualClock): Backlog {
  const onWaiting = (): void => assert.fail('reported as waiting');
  return new Backlog(clock, { onWaiting, isComplete: () => true, confirm: () => undefined });
}

test('changes that another process saves are never reported as late', () => {
  const clock = new VirtualClock();
  const backlog = backlogOn(clock);
  backlog.queued();
  backlog.forget();
  clock.runFor(10_000);
  assert.equal(clock.pendingCount, 0);
});

test('a closed file keeps no timer, whether changes came before or after', () => {
  for (const steps of [
    ['queued', 'stop'],
    ['stop', 'queued'],
  ] as const) {
    const clock = new VirtualClock();
    const backlog = backlogOn(clock);
    for (const step of steps) backlog[step]();
    assert.equal(clock.pendingCount, 0);
  }
});
