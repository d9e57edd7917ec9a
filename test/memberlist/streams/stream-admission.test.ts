import assert from 'node:assert/strict';
import { test } from 'node:test';

import { WarningThrottle } from '../../../src/runtime/index.ts';
import {
  ADMITTED_BYTES,
  StreamAdmission,
} from '../../../src/memberlist/streams/stream-admission.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';

/** Asserts that a new stream may hold exactly this many bytes beyond those that are always admitted. */
function assertFree(room: StreamAdmission<string>, bytes: number): void {
  room.enter('probe');
  assert.equal(room.hold('probe', ADMITTED_BYTES + bytes), true);
  assert.equal(room.hold('probe', ADMITTED_BYTES + bytes + 1), false);
  room.leave('probe');
}

test('at the stream limit, the oldest silent stream is evicted and active streams are kept', () => {
  const room = new StreamAdmission<string>({ maxStreams: 3, maxBytes: 100 });
  for (const name of ['a', 'b', 'c']) assert.equal(room.enter(name), null);
  room.proved('a');
  assert.equal(room.enter('d'), 'b');
  assert.equal(room.enter('e'), 'c');
  room.proved('d');
  room.proved('e');
  assert.equal(room.enter('f'), null, 'nobody else is silent');
  assert.equal(room.enter('g'), 'f');
  room.leave('a');
  room.leave('d');
  assert.equal(room.enter('h'), null);
});

test('a stream is charged the larger of its received and inflated size until it closes', () => {
  const room = new StreamAdmission<string>({ maxStreams: 9, maxBytes: 100 });
  room.enter('a');
  room.enter('b');
  assert.equal(room.hold('a', ADMITTED_BYTES + 40), true);
  room.hold('a', ADMITTED_BYTES + 30);
  assertFree(room, 60);
  room.hold('a', ADMITTED_BYTES + 60);
  assertFree(room, 40);
  assert.equal(room.hold('b', ADMITTED_BYTES + 40), true);
  assert.equal(room.hold('b', ADMITTED_BYTES + 41), false);
  room.leave('a');
  assertFree(room, 59);
  assert.equal(room.hold('b', ADMITTED_BYTES + 50), true);
  room.leave('b');
  room.leave('b');
  assertFree(room, 100);
});

test('the first 64 KiB of a stream is always admitted', () => {
  const room = new StreamAdmission<string>({ maxStreams: 9, maxBytes: 100 });
  for (const name of ['a', 'b', 'c']) room.enter(name);
  assert.equal(room.hold('a', ADMITTED_BYTES + 101), false);
  assert.equal(room.hold('b', ADMITTED_BYTES), true);
  assert.equal(room.hold('b', ADMITTED_BYTES + 1), false);
  assert.equal(room.hold('c', 1), true);
});

test('reminders are capped per kind, and one kind does not suppress another', () => {
  const clock = new VirtualClock();
  const throttle = new WarningThrottle(clock);
  let told = 0;
  for (let source = 0; source < 10_000; source += 1) {
    if (throttle.isDue('packets', `10.0.${source >> 8}.${source & 255}`)) told += 1;
    clock.runFor(1);
  }
  assert.equal(told, 64);
  assert.equal(throttle.isDue('conflict', 'n1'), true);
  assert.equal(throttle.isDue('conflict', 'n1'), false);
  clock.runFor(59_999);
  assert.equal(throttle.isDue('conflict', 'n1'), false);
  clock.runFor(1);
  assert.equal(throttle.isDue('conflict', 'n1'), true);
  assert.equal(throttle.isDue('packets', 'another'), true);
});
