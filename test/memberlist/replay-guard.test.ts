// An encrypted message is accepted only once: its nonce is either remembered or too old to accept.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { dateNonce, dateOfNonce } from '../../src/codec/index.ts';
import { NonceSet, ReplayGuard, ClusterTime } from '../../src/memberlist/replay-guard.ts';
import type { Clock } from '../../src/runtime/index.ts';
import { randomBelow, SeededRandom } from '../../src/runtime/index.ts';
import { seededEntropy, VirtualClock } from '../../src/simulator/index.ts';
import { slow } from '../support/slow.ts';

const FROM = { host: '10.0.0.2', port: 7946 };

function guardOn(clock: Clock, seed = 1) {
  const toldMs: number[] = [];
  const time = new ClusterTime(clock, (_from, aheadMs) => toldMs.push(aheadMs));
  const entropy = time.dated(seededEntropy(new SeededRandom(seed)));
  const guard = new ReplayGuard(clock, time);
  const nonce = (bytes = 24): Uint8Array => {
    const made = new Uint8Array(bytes);
    entropy.fill(made);
    return made;
  };
  return { guard, time, nonce, toldMs, admits: (made: Uint8Array) => guard.admits(made, FROM) };
}

/** Wraps a clock so that its wall time is `aheadMs` ahead. */
function ahead(clock: VirtualClock, aheadMs: number): Clock {
  return {
    now: () => clock.now(),
    wallTime: () => clock.wallTime() + aheadMs,
    schedule: (delayMs, run) => clock.schedule(delayMs, run),
    afterPendingInput: (run) => clock.afterPendingInput(run),
  };
}

test('a nonce carries a timestamp if it is long enough and the clock has a valid date', () => {
  const clock = new VirtualClock();
  clock.runFor(1234);
  const { nonce, time } = guardOn(clock);
  for (const bytes of [24, 16]) assert.equal(dateOfNonce(nonce(bytes)), clock.wallTime());
  assert.equal(dateOfNonce(nonce(12)), null);
  assert.equal(time.now(), clock.wallTime());
  const late = nonce();
  dateNonce(late, Date.UTC(2200, 0, 2));
  assert.equal(dateOfNonce(late), null, 'no clock says so');
  const { now, schedule, afterPendingInput } = ahead(clock, 0);
  const dateless = guardOn({ now, schedule, afterPendingInput });
  assert.equal(dateOfNonce(dateless.nonce()), null);
  assert.equal(dateless.time.now(), null);
  for (const wrongMs of [Date.UTC(2300, 0, 1), -Date.UTC(2100, 0, 1), NaN]) {
    const wrong = guardOn(ahead(clock, wrongMs));
    assert.equal(dateOfNonce(wrong.nonce()), null);
    assert.ok(wrong.admits(nonce()), 'an impossible date shuts nobody out');
  }
});

slow('an encrypted message is accepted at most once, regardless of delay or order', () => {
  const clock = new VirtualClock();
  const sender = guardOn(clock, 2);
  const { admits } = guardOn(clock);
  const random = new SeededRandom(4);
  const sealed: { nonce: Uint8Array; at: number; timesTaken: number }[] = [];
  for (let i = 0; i < 30_000; i += 1) {
    clock.runFor(randomBelow(random, 40));
    sealed.push({ nonce: sender.nonce(), at: clock.now(), timesTaken: 0 });
    // Packets arrive promptly, late or never, and some are replayed after a random delay.
    const last = sealed.length - 1;
    const any = i % 3 === 0 ? randomBelow(random, sealed.length) : last - randomBelow(random, 50);
    const packet = sealed[Math.max(0, any)]!;
    const isTaken = admits(packet.nonce);
    if (isTaken) packet.timesTaken += 1;
    const isNewAndYoung = packet.timesTaken === 0 && clock.now() - packet.at < 59_000;
    assert.ok(!isNewAndYoung, 'new packets are accepted');
    if (isTaken) assert.ok(clock.now() - packet.at <= 120_000, 'old packets are rejected');
  }
  assert.ok(sealed.some(({ timesTaken }) => timesTaken === 1));
  assert.ok(sealed.every(({ timesTaken }) => timesTaken <= 1));
});

slow('a full nonce cache shortens the window and still rejects replays', () => {
  const clock = new VirtualClock();
  const sender = guardOn(clock, 2);
  const { admits } = guardOn(clock);
  const first = sender.nonce();
  assert.ok(admits(first));
  const early = Array.from({ length: 50 }, () => sender.nonce());
  for (let i = 0; i < 200_000; i += 1) {
    if (i % 20 === 0) clock.runFor(1);
    assert.ok(admits(sender.nonce()));
  }
  assert.equal(clock.now(), 10_000);
  assert.equal(admits(first), false);
  assert.ok(
    !early.some(admits),
    'those that never came are refused with those that may be forgotten',
  );
  clock.runFor(60_000);
  const delayed = sender.nonce();
  clock.runFor(30_000);
  assert.ok(admits(delayed), 'the window is as wide as before');
});

test('members adopt the latest time, so a fast clock locks no member out', () => {
  const clock = new VirtualClock();
  const ours = guardOn(clock);
  const fast = guardOn(ahead(clock, 3 * 3_600_000), 2);
  const peer = guardOn(clock, 3);
  assert.ok(ours.admits(fast.nonce()));
  assert.deepEqual(ours.toldMs, [3 * 3_600_000]);
  assert.equal(ours.time.now(), fast.time.now());
  // A peer has one minute to learn the new time.
  clock.runFor(59_000);
  assert.ok(ours.admits(peer.nonce()));
  clock.runFor(120_000);
  assert.ok(ours.admits(fast.nonce()));
  clock.runFor(61_000);
  assert.ok(ours.admits(fast.nonce()));
  assert.equal(ours.admits(peer.nonce()), false);
  assert.ok(peer.guard.followAnswer(ours.nonce(), FROM), 'an answer puts its time right');
  assert.ok(ours.admits(peer.nonce()));
});

// @shows replays-5
test('a message from a fast clock can be replayed once after all members restart', () => {
  const clock = new VirtualClock();
  const recorded = guardOn(ahead(clock, 3 * 3_600_000), 2).nonce();
  clock.runFor(3_600_000);
  const restarted = guardOn(clock);
  assert.ok(restarted.admits(recorded));
  assert.equal(restarted.admits(recorded), false);
});

test('an old packet is rejected even if it is the first after an idle period', () => {
  const clock = new VirtualClock();
  const sender = guardOn(clock, 2);
  const { admits } = guardOn(clock);
  clock.runFor(1000);
  const old = sender.nonce();
  clock.runFor(3_600_000);
  assert.equal(admits(old), false);
  assert.ok(admits(sender.nonce()));
});

test('a quiet member accepts a packet for one minute, and never after two', () => {
  const random = new SeededRandom(8);
  const clock = new VirtualClock();
  const sender = guardOn(clock, 2);
  const { admits } = guardOn(clock);
  const aged = (ageMs: number): Uint8Array => {
    const nonce = sender.nonce();
    dateNonce(nonce, clock.wallTime() - ageMs);
    return nonce;
  };
  const seen: Uint8Array[] = [];
  for (let i = 0; i < 500; i += 1) {
    clock.runFor(randomBelow(random, 150_000));
    assert.equal(admits(aged(120_000)), false);
    assert.ok(!seen.slice(-10).some(admits));
    seen.push(aged(59_999), aged(0));
    assert.ok(seen.slice(-2).every(admits));
  }
});

test('peers get a minute to catch up after a reply advances the time of a quiet member', () => {
  const clock = new VirtualClock();
  const [ours, peer] = [guardOn(clock), guardOn(clock, 3)];
  clock.runFor(119_000);
  assert.ok(ours.guard.followAnswer(guardOn(ahead(clock, 3_600_000), 2).nonce(), FROM));
  clock.runFor(59_000);
  assert.ok(ours.admits(peer.nonce()));
});

test('nonces without a timestamp are rejected as replays only while cached', () => {
  const clock = new VirtualClock();
  const { admits, nonce } = guardOn(clock);
  const go = nonce(12);
  assert.ok(admits(go));
  clock.runFor(59_000);
  assert.equal(admits(go), false);
  for (let minute = 0; minute < 3; minute += 1) {
    clock.runFor(60_000);
    admits(nonce(12));
  }
  assert.ok(admits(go));
});

slow('a nonce set contains exactly the added nonces', () => {
  const random = new SeededRandom(6);
  const set = new NonceSet();
  const model = new Set<number>();
  const draw = (): number => (random.uint32() % 8) * 2 ** 45 + (random.uint32() % 5000);
  for (let i = 0; i < 20_000; i += 1) {
    const nonce = draw();
    assert.equal(set.has(nonce), model.has(nonce));
    assert.equal(set.add(nonce), !model.has(nonce));
    model.add(nonce);
  }
  assert.equal(set.size, model.size);
  assert.ok(set.has([...model][0]!) && !set.has(2 ** 48 - 1));
});
