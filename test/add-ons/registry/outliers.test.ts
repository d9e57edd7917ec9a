import assert from 'node:assert/strict';
import { test } from 'node:test';

import { randomFraction, SeededRandom } from '../../../src/runtime/index.ts';
import { slow } from '../../support/slow.ts';
import type { Answer } from './traffic.ts';
import { BROKEN, firstIs, Traffic, WELL } from './traffic.ts';

const SLOW: Answer = [500, 'success'];

function seeded(): () => number {
  const source = new SeededRandom(3);
  return () => randomFraction(source);
}

function assertEven(got: readonly number[], tolerance: number): void {
  const even = got.reduce((sum, count) => sum + count) / got.length;
  assert.ok(
    got.every((count) => Math.abs(count / even - 1) <= tolerance),
    got.join(),
  );
}

slow(
  'a slow instance gets few calls at any rate, and its share within a minute of its recovery',
  () => {
    for (const everyMs of [2, 50, 1_000]) {
      const traffic = new Traffic(4);
      traffic.send(100, everyMs, () => WELL);
      assert.ok(traffic.send(1_000, everyMs, firstIs(SLOW))[0]! < 30);
      traffic.send(Math.min(1_000, 55_000 / everyMs), everyMs, () => WELL);
      assertEven(
        traffic.send(40, everyMs, () => WELL),
        0.2,
      );
    }
  },
);

test('one of two instances is demoted when it becomes slow, but not when the other becomes quick', () => {
  for (const [first, most] of [
    [SLOW, 20],
    [[0.1, 'success'], 100],
  ] as const) {
    const traffic = new Traffic(2);
    traffic.send(200, 600, () => WELL);
    assert.ok(traffic.send(200, 600, firstIs(first))[0]! <= most);
  }
});

test('a cold instance is demoted by its first answer, or while it owes that', () => {
  assert.equal(new Traffic(4).send(80, 600, firstIs(SLOW))[0], 1);
  const [traffic, answer] = [new Traffic(4), firstIs([5_000, 'success'], [20, 'success'])];
  traffic.send(10, 100, answer);
  assert.ok(traffic.send(40, 0, answer)[0]! <= 1);
});

test('an instance that is three times slower gets ever fewer trials', () => {
  assert.ok(new Traffic(4).send(1_000, 50, firstIs([30, 'success']))[0]! < 10);
});

test('slow neighbours and a slow majority get few calls', () => {
  for (const [size, slowCount] of [
    [20, 6],
    [5, 3],
  ] as const) {
    const got = new Traffic(size).send(2_000, 2, (at) => (at < slowCount ? SLOW : WELL));
    assert.ok(got.slice(0, slowCount).reduce((sum, count) => sum + count) < 200, got.join());
  }
});

test('two long answers in a row, or jitter below two milliseconds, demote no instance', () => {
  const traffic = new Traffic(4);
  traffic.send(40, 600, () => WELL);
  traffic.send(8, 600, firstIs(SLOW));
  assertEven(
    traffic.send(8, 600, () => WELL),
    0,
  );
  assertEven(new Traffic(4).send(40, 10, firstIs([1.5, 'success'], [0.2, 'success'])), 0);
});

slow('equal instances keep even shares of slow routes and 404s', () => {
  const random = seeded();
  for (const [share, odd] of [
    [0.1, [400, 'success']],
    [0.3, [400, 'success']],
    [0.5, [400, 'success']],
    [0.8, [1, 'clientError']],
  ] as const) {
    for (const everyMs of [5, 500])
      assertEven(
        new Traffic(4).send(2_000, everyMs, () => (random() < share ? odd : WELL)),
        0.2,
      );
  }
});

test('equal instances keep their calls when every fourth request is slow', () => {
  const [traffic, got] = [new Traffic(4), [0, 0, 0, 0]];
  for (let call = 0; call < 400; call += 1) {
    const ms = call % 4 === 0 ? 300 : 5;
    got[traffic.send(1, ms, () => [ms, 'success']).indexOf(1)]! += 1;
  }
  assertEven(got, 0.3);
});

test('errors on all instances alike eject none', () => {
  const random = seeded();
  const traffic = new Traffic(4);
  const answer = (): Answer => (random() < 0.3 ? BROKEN : WELL);
  traffic.send(1_000, 50, answer);
  const windows = Array.from({ length: 50 }, () => traffic.send(8, 50, answer));
  assert.ok(windows.filter((got) => got.includes(0)).length < 10);
});

test('instances that answer 4xx at once get no more than their share, however busy the others are', () => {
  for (const [size, wrong] of [
    [2, 1],
    [4, 2],
    [5, 3],
  ] as const) {
    for (const everyMs of [2, 100]) {
      const got = new Traffic(size).send(1_000, everyMs, (at) =>
        at < wrong ? [1, 'clientError'] : [50, 'success'],
      );
      assert.ok(got[0]! < 1_100 / size, got.join());
    }
  }
});

slow('an instance that fails half of its calls is avoided at any rate', () => {
  const random = seeded();
  for (const size of [2, 4]) {
    for (const everyMs of [2, 50]) {
      const got = new Traffic(size).send(3_000, everyMs, (at) =>
        at === 0 && random() < 0.5 ? BROKEN : [100, 'success'],
      );
      assert.ok(got[0]! < 1_000 / size, got.join());
    }
  }
});

test('at one call a second, an instance whose failures a retry hides is back within a minute', () => {
  const traffic = new Traffic(4);
  const retryable = (): boolean => true;
  traffic.send(300, 1_000, firstIs([1, 'failure', true]), retryable);
  traffic.send(55, 1_000, () => WELL, retryable);
  assertEven(
    traffic.send(8, 1_000, () => WELL, retryable),
    0,
  );
});

test('an instance that is less than twice as slow keeps its share', () => {
  assertEven(new Traffic(4).send(200, 200, firstIs([180, 'success'], [100, 'success'])), 0);
});

test('an instance whose calls have hung for long is back within a minute', () => {
  const traffic = new Traffic(4);
  traffic.send(600, 50, firstIs([25_000, 'failure']));
  traffic.send(1_100, 50, () => WELL);
  assertEven(
    traffic.send(8, 50, () => WELL),
    0,
  );
});

test('one of two instances keeps its share if it is slow from its start', () => {
  assertEven(new Traffic(2).send(100, 600, firstIs(SLOW)), 0.05);
});
