import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Counts } from '../../../src/add-ons/rate-limit/counts.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { slow } from '../../support/slow.ts';

/** Gives every member the own shares of every other. */
function exchange(members: readonly Counts[]): void {
  for (const [at, from] of members.entries()) {
    const rows = [...from.counters()].flatMap((one) =>
      from.rowsOf(one, (name) => name === `p${at}`),
    );
    for (const to of members) for (const row of rows) assert.ok(to.merge(row));
  }
}

slow('no key is counted too low, whichever members had room for it', () => {
  for (let seed = 1; seed <= 2; seed += 1) {
    const random = new SeededRandom(seed);
    const members = [1, 50, 3_000].map((maxKeys) => new Counts(maxKeys));
    const truth = new Map<string, number>();
    for (let step = 1; step <= 12_000; step += 1) {
      const [at, key] = [randomBelow(random, 3), `k${randomBelow(random, 5_000)}`];
      members[at]!.hit(key, `p${at}`, 2);
      const isRefunded = step % 3 === 0;
      if (isRefunded) members[at]!.refund(key, `p${at}`, 1);
      truth.set(key, (truth.get(key) ?? 0) + (isRefunded ? 1 : 2));
      if (step % 4_000 === 0) exchange(members);
    }
    for (const [key, hits] of truth) {
      for (const member of members) assert.ok(member.total(key) >= hits, `${key}, seed ${seed}`);
    }
  }
});

slow('early keys stay exact in a flood, and refunds and resets of other keys lower none', () => {
  const members = [new Counts(500), new Counts(500)] as const;
  const keysOf = (name: string, length: number) =>
    Array.from({ length }, (_, at) => `${name}${at}`);
  const [early, late, unused] = [keysOf('early', 500), keysOf('late', 8_000), keysOf('no', 2_000)];
  for (const key of early) members[0].hit(key, 'p0', 1);
  exchange(members);
  for (const key of late) members[1].hit(key, 'p1', 3);
  for (const key of unused) members[1].refund(key, 'p1', 3);
  for (const key of unused) members[1].reset(key, 'p1');
  members[1].reset('late0', 'p1');
  exchange(members);
  for (const member of members) {
    assert.ok(early.every((key) => member.total(key) === 1));
    assert.ok(late.slice(1).every((key) => member.total(key) >= 3));
    assert.equal(member.total('late0'), 0);
  }
});

/** Counts with room for some keys, all taken. The key `late` has 3 hits of this process, and shares its counter with 10 of another. */
function overflowed(maxKeys: number): Counts {
  const counts = new Counts(maxKeys);
  for (let at = 0; at < maxKeys; at += 1) counts.hit(`early${at}`, 'here', 1);
  counts.hit('late', 'here', 3);
  counts.merge([[...counts.counters()].at(-1)!, 0, 'there', 10, 0]);
  assert.equal(counts.total('late'), 13);
  return counts;
}

test('a key in a shared counter gets back its own hits and no more, however busy the early keys are', () => {
  const counts = overflowed(4_200);
  for (let at = 0; at < 4_200; at += 1) counts.hit(`early${at}`, 'here', 1);
  counts.refund('late', 'here', 2);
  assert.equal(counts.total('late'), 11);
  counts.refund('late', 'here', 5);
  assert.equal(counts.total('late'), 10);
});

test('only the most recent keys in shared counters are remembered for refunds', () => {
  const counts = overflowed(1);
  for (let at = 0; at < 4_200; at += 1) counts.hit(`flood${at}`, 'here', 1);
  const before = counts.total('late');
  counts.refund('late', 'here', 3);
  assert.equal(counts.total('late'), before);
});

test('a reset ends the hits that any process has in a shared counter, and those that arrive late', () => {
  const counts = overflowed(1);
  counts.reset('late', 'here');
  counts.merge(['late', 0, 'slow', 5, 0]);
  assert.equal(counts.total('late'), 0);
});

test('refunds of keys without hits use up no room', () => {
  const counts = new Counts(1);
  counts.refund('unknown', 'here', 1);
  assert.ok(counts.hasRoomFor('ann'));
});

test("another member's hits count even if there is no room left for their key", () => {
  const counts = new Counts(1);
  for (let at = 0; at < 1_100; at += 1) counts.merge([`k${at}`, 0, 'there', 5, 1]);
  assert.ok(![...counts.counters()].includes('k1099'));
  assert.equal(counts.total('k1099'), 4);
});
