import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Answer } from './traffic.ts';
import { BROKEN, firstIs, Traffic, WELL } from './traffic.ts';

test('healthy instances take turns, also beside one that answers at once', () => {
  assert.deepEqual(
    new Traffic(4).send(400, 50, () => WELL),
    [100, 100, 100, 100],
  );
  assert.ok(new Traffic(4).send(400, 5, firstIs([0, 'success'], [50, 'success']))[0]! <= 120);
});

test('an instance that fails gets under 1 % of the calls, and its share within 64 rounds of its recovery', () => {
  for (const everyMs of [1, 50]) {
    const traffic = new Traffic(4);
    assert.ok(traffic.send(2_000, everyMs, firstIs(BROKEN, [40, 'success']))[0]! < 20);
    traffic.send(64 * 4 + 4, everyMs, () => WELL);
    assert.ok(traffic.send(100, everyMs, () => WELL)[0]! >= 24);
  }
});

test('a single failure is forgotten after 16 rounds', () => {
  const traffic = new Traffic(4);
  for (let count = 0; count < 2; count += 1) {
    traffic.send(4, 50, firstIs(BROKEN));
    assert.equal(traffic.send(58, 50, () => WELL)[0], 0);
    assert.ok(traffic.send(22, 50, () => WELL)[0]! >= 3);
  }
});

test('an instance whose calls time out gets one in ten seconds', () => {
  assert.equal(new Traffic(4).send(400, 50, firstIs([1_000, 'failure']))[0], 2);
});

test('the pause after a long timeout begins when the call ends', () => {
  assert.equal(new Traffic(4).send(400, 50, firstIs([12_000, 'failure']))[0], 1);
});

test('an instance that has started anew is ejected again after one failure', () => {
  const traffic = new Traffic(2);
  for (let count = 0; count < 2; count += 1) {
    assert.equal(traffic.send(10, 50, firstIs(BROKEN, [1, 'nothing']))[0], 1);
    traffic.list(2, [0]);
    traffic.list(2);
  }
});

test('a broken instance stays ejected when the list changes, and is forgotten when it leaves', () => {
  const all = [0, 1, 2, 3];
  const traffic = new Traffic(4, all);
  traffic.send(4, 50, (at) => (at === 3 ? BROKEN : WELL));
  traffic.list(4, all);
  assert.equal(traffic.send(4, 50, () => WELL)[3], 0);
  traffic.list(3, all);
  traffic.list(4, all);
  assert.equal(traffic.send(4, 50, () => WELL)[3], 1);
});

test('instances whose checks all fail take turns, also beside one that answers at once', () => {
  const traffic = new Traffic(4, [0, 1, 2, 3]);
  assert.ok(traffic.send(400, 5, firstIs([0, 'success'], [50, 'success']))[0]! <= 120);
});

test('a trial goes to a call that may be repeated', () => {
  const traffic = new Traffic(4);
  traffic.send(4, 50, firstIs(BROKEN));
  const isRetryable = (call: number): boolean => call % 5 === 0;
  const trials: boolean[] = [];
  traffic.send(
    600,
    50,
    (at, call) => (at === 0 ? (trials.push(isRetryable(call)), BROKEN) : WELL),
    isRetryable,
  );
  assert.deepEqual(trials, [true, true, true]);
});

test('a caller with few calls tries a broken instance every five minutes', () => {
  assert.equal(new Traffic(2).send(20, 30_000, firstIs(BROKEN))[0], 2);
});

test('a call that stays open keeps its instance unused for half a minute, and later ones count again', () => {
  const traffic = new Traffic(2);
  assert.equal(traffic.send(29, 1_000, firstIs([50_000, 'success']))[0], 1);
  assert.ok(traffic.send(20, 1_000, () => WELL)[0]! >= 8);
  traffic.send(10, 1_000, () => WELL);
  assert.equal(traffic.send(20, 1_000, firstIs([50_000, 'success']))[0], 1);
});

test('a majority whose checks and calls fail gets under 1 % of the calls, until the checks pass', () => {
  for (const [size, bad, everyMs] of [
    [3, BROKEN, 50],
    [3, BROKEN, 1],
    [3, [2_000, 'failure'], 50],
    [12, BROKEN, 50],
  ] as const) {
    const failing = Array.from({ length: (size * 2) / 3 }, (_, at) => at);
    const traffic = new Traffic(size, failing);
    const got = traffic.send(500 * size, everyMs, (at) => (failing.includes(at) ? bad : WELL));
    assert.ok(failing.reduce((sum, at) => sum + got[at]!, 0) < 5 * size, got.join());
    traffic.send(1, 3_000, () => WELL);
    traffic.list(size);
    assert.deepEqual(
      traffic.send(size, 50, () => WELL),
      Array(size).fill(1),
    );
  }
});

test('an instance that returns to the list, or whose check recovers, starts anew', () => {
  for (const [size, failing] of [
    [3, []],
    [4, [3]],
  ] as const) {
    const traffic = new Traffic(4);
    traffic.send(100, 50, (at) => (at === 3 ? BROKEN : WELL));
    traffic.list(size, failing);
    traffic.list(4);
    assert.deepEqual(
      traffic.send(4, 50, () => WELL),
      [1, 1, 1, 1],
    );
  }
});

test('after a shared outage, the first instance to recover does not get all calls', () => {
  const traffic = new Traffic(4);
  assert.deepEqual(
    traffic.send(400, 5, () => BROKEN),
    [100, 100, 100, 100],
  );
  assert.ok(Math.min(...traffic.send(100, 5, () => [50, 'success'])) >= 20);
});

test('one failure of the only good instance sends no call to broken ones, but its outage does', () => {
  const traffic = new Traffic(3);
  traffic.send(100, 50, firstIs(WELL, BROKEN));
  assert.deepEqual(
    traffic.send(10, 50, (_, call) => (call === 2 ? BROKEN : WELL)),
    [10, 0, 0],
  );
  assert.equal(traffic.send(20, 50, firstIs(BROKEN))[0], 3);
});

test('errors of the only passing instance do not move its calls to those whose checks fail', () => {
  const withErrors = (at: number, call: number): Answer =>
    at > 0 || call % 10 < 4 ? BROKEN : WELL;
  assert.ok(new Traffic(3, [1, 2]).send(1_000, 50, withErrors)[0]! >= 990);
  assert.equal(
    new Traffic(3, [1, 2]).send(30, 50, (_, call) => (call === 0 ? BROKEN : WELL))[0],
    10,
  );
  assert.ok(new Traffic(3, [1, 2]).send(1_000, 50, firstIs(BROKEN))[0]! < 10);
});

test('a caller with few calls also spends under 1 % on instances whose checks and calls fail', () => {
  assert.ok(new Traffic(3, [1, 2]).send(1_000, 20_000, firstIs(WELL, BROKEN))[0]! > 990);
});

test('a choice looks at as few of 1,000 instances as of ten', () => {
  const looks = [10, 1_000].map((size) => {
    const { balancer, targets } = new Traffic(size);
    let count = 0;
    const get = (list: object, key: PropertyKey): unknown => ((count += 1), Reflect.get(list, key));
    balancer.chooseFirst(new Proxy<typeof targets>(targets, { get }), false);
    return count;
  });
  assert.equal(looks[1], looks[0]);
});

// @shows discovery-10
test('retries have a reserve of 100, and then add a fifth', () => {
  const traffic = new Traffic(4);
  const retries = (): number =>
    Array.from({ length: 200 }, () => traffic.balancer.chooseRetry(traffic.targets)).filter(Boolean)
      .length;
  traffic.send(50, 50, () => WELL);
  assert.equal(retries(), 100);
  traffic.send(50, 50, () => WELL);
  assert.equal(retries(), 10);
});

test('a broken instance keeps its share of long polls until the first have been answered', () => {
  const [traffic, answer] = [new Traffic(3), firstIs(BROKEN, [6_000, 'success'])];
  assert.ok(traffic.send(60, 100, answer)[0]! >= 15);
  assert.ok(traffic.send(120, 100, answer)[0]! <= 5);
});

test('the records of instances that deploys have replaced do not pile up', () => {
  const traffic = new Traffic(10);
  for (let deploy = 0; deploy < 50; deploy += 1) {
    traffic.prefix = `deploy ${deploy} `;
    traffic.list(10);
    traffic.send(20, 60_000, () => WELL);
  }
  assert.ok(traffic.balancer.records.all.size <= 30);
});
