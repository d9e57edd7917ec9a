import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { AckWaiter } from '../../../src/memberlist/packets/acks.ts';
import { AckTable } from '../../../src/memberlist/packets/acks.ts';
import type { Random } from '../../../src/runtime/index.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';

function table(random: Random = new SeededRandom(1)): { clock: VirtualClock; acks: AckTable } {
  const clock = new VirtualClock();
  return { clock, acks: new AckTable({ clock, random }) };
}

function waiter(log: string[]): AckWaiter {
  return {
    onAck: ({ payload }) => log.push(`ack ${payload.join()}`),
    onNack: () => log.push('nack'),
    onExpire: () => log.push('expired'),
  };
}

test('an ack is delivered once and frees its sequence number', () => {
  const { clock, acks } = table();
  const log: string[] = [];
  const seq = acks.register(100, waiter(log));
  assert.equal(acks.ack({ type: 'ack', seq, payload: Uint8Array.of(7) }), true);
  assert.equal(acks.ack({ type: 'ack', seq, payload: Uint8Array.of(8) }), false);
  assert.deepEqual(log, ['ack 7']);
  assert.equal(clock.pendingCount, 0);
});

test('a nack is delivered without ending the wait for the ack', () => {
  const { acks } = table();
  const log: string[] = [];
  const seq = acks.register(100, waiter(log));
  assert.equal(acks.nack(seq), true);
  assert.equal(acks.nack(seq), true);
  acks.ack({ type: 'ack', seq, payload: new Uint8Array(0) });
  assert.equal(acks.nack(seq), false);
  assert.deepEqual(log, ['nack', 'nack', 'ack ']);
});

test('an unanswered sequence number expires once, at its timeout', () => {
  const { clock, acks } = table();
  const log: string[] = [];
  const seq = acks.register(100, waiter(log));
  clock.runFor(99);
  assert.deepEqual(log, []);
  clock.runFor(1);
  assert.deepEqual(log, ['expired']);
  assert.equal(acks.ack({ type: 'ack', seq, payload: new Uint8Array(0) }), false);
  assert.equal(clock.pendingCount, 0);
});

test('an ack already queued at the timeout still counts', () => {
  const { clock, acks } = table();
  const log: string[] = [];
  const seq = acks.register(100, waiter(log));
  clock.schedule(100, () =>
    clock.schedule(0, () => acks.ack({ type: 'ack', seq, payload: Uint8Array.of(1) })),
  );
  clock.runFor(1000);
  assert.deepEqual(log, ['ack 1']);
});

test('unknown sequence numbers are ignored', () => {
  const { acks } = table();
  assert.equal(acks.ack({ type: 'ack', seq: 12, payload: new Uint8Array(0) }), false);
  assert.equal(acks.nack(12), false);
});

test('sequence numbers start at random, count up, wrap at 32 bits and skip the padding number', () => {
  const { acks } = table({ uint32: () => 0xffff_fffd });
  const seqs = Array.from({ length: 4 }, () => acks.register(1000, waiter([])));
  assert.deepEqual(seqs, [0xffff_fffe, 0xffff_ffff, 1, 2]);
  assert.notEqual(
    table(new SeededRandom(1)).acks.register(1, { onAck: () => {} }),
    table(new SeededRandom(2)).acks.register(1, { onAck: () => {} }),
  );
});

test('after wrapping, sequence numbers that are still in use are skipped', () => {
  const acks = new AckTable({ clock: new VirtualClock(), random: { uint32: () => 0 } }, 3);
  const next = (): number => acks.register(1000, waiter([]));
  assert.deepEqual([next(), next(), next()], [1, 2, 3]);
  acks.forget(2);
  assert.equal(next(), 2);
});

test('forget and clear call no waiter and leave no timer', () => {
  const { clock, acks } = table();
  const log: string[] = [];
  acks.forget(acks.register(100, waiter(log)));
  acks.register(100, waiter(log));
  acks.register(100, waiter(log));
  assert.equal(clock.pendingCount, 2);
  acks.clear();
  assert.equal(clock.pendingCount, 0);
  clock.runFor(1000);
  assert.deepEqual(log, []);
});

test('late steps run in order until the ack or the timeout', () => {
  const { clock, acks } = table();
  const log: string[] = [];
  const late = [10, 30, 200].map((afterMs) => ({
    afterMs,
    run: () => log.push(`at ${clock.now()}`),
  }));
  acks.register(100, { ...waiter(log), late });
  clock.runFor(1000);
  const seq = acks.register(100, { ...waiter(log), late });
  clock.runFor(20);
  acks.ack({ type: 'ack', seq, payload: Uint8Array.of(1) });
  clock.runFor(1000);
  assert.deepEqual(log, ['at 10', 'at 30', 'expired', 'at 1010', 'ack 1']);
});
