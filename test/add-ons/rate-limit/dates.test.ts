// How one member follows the dates of the others, and the jumps of its own.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Windows } from '../../../src/add-ons/rate-limit/windows.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';

const WINDOW_MS = 60_000;
const HOUR_MS = 3_600_000;

/** Sliding windows at the start of a minute, on a machine whose date can be moved. */
function start() {
  const clock = new VirtualClock();
  const machine = { date: 1_000 * HOUR_MS };
  clock.wallTime = () => machine.date + clock.now();
  const windows = new Windows(clock, WINDOW_MS, 100);
  windows.keepsPrevious = true;
  return { clock, machine, windows };
}

test('messages that are delayed do not move the end of a window', () => {
  const { clock, windows } = start();
  windows.hear('other', clock.wallTime() + 500);
  for (let count = 0; count < 100; count += 1) {
    clock.runFor(10);
    windows.hear('other', clock.wallTime() + 200);
  }
  assert.equal(windows.remainingMs, WINDOW_MS - 1_500);
});

test('hits from a member that has just begun the next window count in that window', () => {
  const { clock, windows } = start();
  const first = windows.current();
  clock.runFor(WINDOW_MS - 5);
  windows.current();
  const next = windows.at(clock.wallTime() + 10);
  assert.notEqual(next, first);
  assert.equal(next, windows.current());
});

test('a clock that is set back keeps both windows, and the current one ends on time', () => {
  const { clock, machine, windows } = start();
  const first = windows.current();
  clock.runFor(WINDOW_MS + 1_000);
  const second = windows.current();
  machine.date -= HOUR_MS;
  assert.equal(windows.current(), second);
  assert.equal(windows.remainingMs, WINDOW_MS - 1_000);
  // The others must put the rows of the previous window into their previous window.
  assert.equal(windows.at(windows.timeIn(first)), first);
});

test('a slow clock that is corrected does not add the lead of the others again', () => {
  const { clock, machine, windows } = start();
  windows.hear('other', clock.wallTime() + 20_000);
  machine.date += 20_000;
  windows.current();
  assert.equal(windows.remainingMs, WINDOW_MS - 20_000);
});
