import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { SuspicionInit } from '../../../src/memberlist/claims/suspicion.ts';
import { Suspicion } from '../../../src/memberlist/claims/suspicion.ts';
import { ListeningClock } from '../../../src/memberlist/health/listening-clock.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';

function startSuspicion(o: Partial<Omit<SuspicionInit, 'from' | 'onExpire' | 'reminder'>> = {}): {
  readonly clock: VirtualClock;
  readonly listening: ListeningClock;
  readonly suspicion: Suspicion;
  readonly expiries: { at: number; confirmations: number }[];
} {
  const clock = new VirtualClock(1000);
  const expiries: { at: number; confirmations: number }[] = [];
  const listening = new ListeningClock(clock, 1000);
  const suspicion = new Suspicion(listening, {
    from: 'first',
    expected: o.expected ?? 3,
    minMs: o.minMs ?? 500,
    maxMs: o.maxMs ?? 2000,
    closedPort: o.closedPort ?? { leftMs: 100, needsWitness: true },
    ...(o.finalProbe === undefined ? {} : { finalProbe: o.finalProbe }),
    silentMs: o.silentMs ?? (() => Infinity),
    onExpire: (confirmations) => expiries.push({ at: clock.now() - 1000, confirmations }),
  });
  return { clock, listening, suspicion, expiries };
}

test('neither a timeout nor a dead claim ends a suspicion while the suspect is heard on a stream', () => {
  const silentMs = (): number => Math.max(0, clock.now() - 6_000);
  const { clock, suspicion, expiries } = startSuspicion({ silentMs });
  clock.runFor(300);
  suspicion.condemn(() => assert.fail('the dead claim was applied'));
  clock.runFor(10_000);
  assert.deepEqual(
    expiries.map(({ at }) => at),
    [5_500],
  );
});

test('a refused connection shortens the timeout once a second member confirms', () => {
  const { clock, suspicion, expiries } = startSuspicion();
  suspicion.portClosed();
  clock.runFor(300);
  assert.equal(expiries.length, 0, 'nobody else accuses it');
  suspicion.confirm('other');
  clock.runFor(99);
  assert.equal(expiries.length, 0);
  suspicion.confirm('third');
  clock.runFor(2);
  assert.deepEqual(
    expiries.map(({ at }) => at),
    [400],
  );
});

test('a refused connection is enough when no other member can confirm', () => {
  const closedPort = { leftMs: 100, needsWitness: false };
  const { clock, suspicion, expiries } = startSuspicion({ closedPort, expected: 0 });
  clock.runFor(50);
  suspicion.portClosed();
  clock.runFor(101);
  assert.equal(expiries[0]?.at, 150);
});

test('an ack restores the full timeout after a refused connection', () => {
  const { clock, suspicion, expiries } = startSuspicion({ expected: 1 });
  suspicion.confirm('other');
  suspicion.portClosed();
  clock.runFor(90);
  suspicion.answered();
  clock.runFor(400);
  assert.equal(expiries.length, 0);
  clock.runFor(20);
  assert.equal(expiries[0]?.at, 500);
});

test('each independent confirmation shortens the timeout logarithmically', () => {
  const lengths = [2000, 1250, 810, 500];
  for (const [accusers, length] of lengths.entries()) {
    const { clock, suspicion, expiries } = startSuspicion();
    for (let i = 0; i < accusers; i += 1) assert.equal(suspicion.confirm(`accuser ${i}`), true);
    clock.runFor(length - 1);
    assert.equal(expiries.length, 0);
    clock.runFor(2);
    assert.equal(expiries.length, 1);
    assert.ok(Math.abs(expiries[0]!.at - length) <= 1, `${accusers}: ${expiries[0]!.at}`);
    assert.equal(expiries[0]!.confirmations, accusers);
  }
});

test('the first accuser and repeated ones do not count', () => {
  const { clock, suspicion, expiries } = startSuspicion();
  assert.equal(suspicion.confirm('first'), false);
  assert.equal(suspicion.confirm('second'), true);
  assert.equal(suspicion.confirm('second'), false);
  assert.equal(suspicion.confirmations, 1);
  clock.runFor(1249);
  assert.deepEqual(expiries, []);
  clock.runFor(2);
  assert.equal(expiries.length, 1);
});

test('confirmations beyond the expected number are ignored', () => {
  const { suspicion } = startSuspicion({ expected: 1 });
  assert.equal(suspicion.confirm('second'), true);
  assert.equal(suspicion.confirm('third'), false);
  assert.equal(suspicion.confirmations, 1);
});

test('the timeout starts at its minimum when no confirmations are expected', () => {
  const { clock, suspicion, expiries } = startSuspicion({ expected: 0 });
  assert.equal(suspicion.confirm('second'), false);
  clock.runFor(499);
  assert.deepEqual(expiries, []);
  clock.runFor(1);
  assert.deepEqual(expiries, [{ at: 500, confirmations: 0 }]);
});

test('a confirmation after the shortened deadline expires the suspicion promptly, exactly once', () => {
  const { clock, suspicion, expiries } = startSuspicion();
  clock.runFor(1000);
  suspicion.confirm('second');
  suspicion.confirm('third');
  suspicion.confirm('fourth');
  assert.deepEqual(expiries, [], 'never inside the call');
  clock.runFor(0);
  assert.deepEqual(expiries, [{ at: 1000, confirmations: 3 }]);
  clock.runFor(10_000);
  assert.equal(expiries.length, 1);
});

test('a cancelled suspicion never expires and leaves no timer', () => {
  const { clock, suspicion, expiries } = startSuspicion();
  suspicion.confirm('second');
  suspicion.cancel();
  assert.equal(clock.pendingCount, 0);
  clock.runFor(10_000);
  assert.deepEqual(expiries, []);
});

test('input queued at the deadline is processed before the suspicion expires', () => {
  const { clock, suspicion, expiries } = startSuspicion({ expected: 0 });
  clock.schedule(500, () => clock.schedule(0, () => suspicion.cancel()));
  clock.runFor(10_000);
  assert.deepEqual(expiries, []);
});

/** Creates a suspicion that pings its suspect 200 ms before the deadline. Tests supply the ack. */
function lookedAt(o: { expected?: number; aheadMs?: number } = {}): {
  readonly listening: ListeningClock;
  readonly clock: VirtualClock;
  readonly suspicion: Suspicion;
  readonly expiries: readonly { at: number }[];
  readonly looks: readonly { at: number; answer: () => void; hasEnded: boolean }[];
} {
  const looks: { at: number; answer: () => void; hasEnded: boolean }[] = [];
  const ask = (answer: () => void): (() => void) => {
    const look = { at: clock.now() - 1000, answer, hasEnded: false };
    looks.push(look);
    return () => {
      look.hasEnded = true;
    };
  };
  const { aheadMs = 200, ...others } = o;
  const made = startSuspicion({ ...others, finalProbe: { aheadMs, ask } });
  const { clock } = made;
  return { ...made, looks };
}

test('the suspect is pinged before the earliest deadline, and an ack restarts the minimum timeout', () => {
  const { clock, suspicion, expiries, looks } = lookedAt();
  for (const name of ['second', 'third', 'fourth']) suspicion.confirm(name);
  clock.runFor(299);
  assert.equal(looks.length, 0);
  clock.runFor(51);
  assert.equal(looks[0]?.at, 300);
  looks[0].answer();
  clock.runFor(10_000);
  assert.deepEqual(
    looks.map(({ at }) => at),
    [300, 650],
    'and once more before the new end',
  );
  assert.deepEqual(expiries, [{ at: 850, confirmations: 3 }]);
});

test('a suspect that acks both pings but never refutes dies within three minimum timeouts', () => {
  const { clock, suspicion, expiries, looks } = lookedAt({ expected: 0 });
  for (const at of [0, 1]) {
    assert.ok(clock.runUntil(() => looks.length > at, 10_000));
    looks[at]!.answer();
  }
  clock.runFor(10_000);
  assert.equal(looks.length, 2);
  assert.ok(expiries[0]!.at <= 1_500, `${expiries[0]!.at}`);
  suspicion.cancel();
});

test('a long suspicion pings before both its earliest and its actual deadline', () => {
  const alone = lookedAt();
  alone.clock.runFor(10_000);
  assert.deepEqual(
    alone.looks.map(({ at }) => at),
    [300, 1_800],
  );
  assert.equal(alone.expiries[0]!.at, 2_000);
  const confirmed = lookedAt();
  confirmed.clock.runFor(600);
  confirmed.suspicion.confirm('second');
  confirmed.clock.runFor(10_000);
  assert.deepEqual(
    confirmed.looks.map(({ at }) => at),
    [300, 1_050],
  );
  assert.equal(Math.round(confirmed.expiries[0]!.at), 1_250);
});

test('confirmations after the minimum timeout leave time for a ping, and never extend a suspicion', () => {
  for (const [confirmedAt, pingsAt, endsAt] of [
    [450, [300], 500],
    [600, [300, 600], 800],
    [1_900, [300, 1_800], 2_000],
  ] as const) {
    const { clock, suspicion, expiries, looks } = lookedAt();
    clock.runFor(confirmedAt);
    for (const name of ['second', 'third', 'fourth']) suspicion.confirm(name);
    clock.runFor(10_000);
    assert.deepEqual(
      looks.map(({ at }) => at),
      pingsAt,
    );
    assert.equal(expiries[0]!.at, endsAt);
  }
});

test('an ack never shortens a suspicion, and the ping ends with the suspicion', () => {
  const long = lookedAt();
  long.clock.runFor(300);
  long.looks[0]!.answer();
  long.clock.runFor(10_000);
  assert.equal(long.expiries[0]!.at, 2_000);
  const short = lookedAt({ expected: 0 });
  short.clock.runFor(500);
  assert.equal(short.expiries.length, 1);
  const cancelled = lookedAt();
  cancelled.clock.runFor(400);
  cancelled.suspicion.cancel();
  for (const { clock, expiries, looks } of [short, cancelled]) {
    assert.equal(looks[0]!.hasEnded, true, 'the ping is cancelled');
    assert.equal(clock.pendingCount, 0);
    clock.runFor(10_000);
    assert.ok(expiries.length <= 1);
  }
  assert.equal(cancelled.expiries.length, 0);
});

test('a suspicion shorter than the lead time pings immediately, and stalls delay the ping', () => {
  const tiny = lookedAt({ aheadMs: 800 });
  tiny.clock.runFor(0);
  assert.equal(tiny.looks.length, 1);
  const stalled = lookedAt({ expected: 0 });
  stalled.clock.runFor(100);
  stalled.listening.stalled(400);
  stalled.clock.runFor(10_000);
  assert.equal(stalled.looks[0]!.at, 600);
  assert.equal(stalled.expiries[0]!.at, 800);
});
