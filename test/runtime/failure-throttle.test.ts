import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Clock } from '../../src/runtime/index.ts';
import { FailureThrottle } from '../../src/runtime/index.ts';

test('failures that vary without end are limited, hide no other line of code, and are forgotten', () => {
  let now = 0;
  const throttle = new FailureThrottle({ now: () => now } as Clock);
  const fail = (subject: string, line: number, message = 'failed'): unknown =>
    throttle.admit(subject, { message, stack: `Error: ${message}\n    at app.js:${line}:1` });
  const admitted = (each: (n: number) => unknown): number =>
    Array.from({ length: 300 }, (_, n) => each(n)).filter((result) => result !== null).length;

  assert.equal(
    admitted((n) => fail('chat', 1, 'x'.repeat(n))),
    10,
  );
  assert.deepEqual(fail('chat', 2), { omitted: 290 });
  assert.equal(
    admitted((n) => fail(`room ${n}`, 3)),
    64,
  );
  assert.equal(
    admitted((n) => fail('chat', 10 + n)),
    256 - 75,
  );
  assert.equal(fail('chat', 2), null);
  for (now = 60_000; now <= 120_000; now += 60_000)
    assert.equal(
      admitted((n) => fail('chat', now + n)),
      256,
    );
  assert.deepEqual(fail('chat', 2), { omitted: 44 });
});

test('lasting failures that fill a limit delay another only by a minute', () => {
  let now = 0;
  const throttle = new FailureThrottle({ now: () => now } as Clock);
  const error = new Error('failed');
  const reported = new Set<number>();
  for (; now <= 60_000; now += 60_000) {
    for (let room = 0; room < 70; room += 1)
      if (throttle.admit(`room ${room}`, error) !== null) reported.add(room);
  }
  assert.equal(reported.size, 70);
});

test("errors from one line of a package, or from one wrapper, are told apart by the application's lines", () => {
  const throttle = new FailureThrottle({ now: () => 0 } as Clock);
  const errorOf = (message: string, frames: readonly string[], cause?: unknown): object => {
    const stack = [`Error: ${message}`, ...frames].join('\n    at ');
    return { message, stack, cause };
  };
  const inPackage = (message: string, line: number): object =>
    errorOf(message, ['/app/node_modules/db/index.js:7:1', `/app/main.js:${line}:1`]);
  for (let n = 0; n < 20; n += 1) throttle.admit('stock', inPackage('x'.repeat(n), 1));
  assert.deepEqual(throttle.admit('stock', inPackage('x', 2)), { omitted: 10 });

  const wrapped = (line: number): object =>
    errorOf('checkout failed', ['/app/main.js:9:1'], errorOf('no', [`/app/pay.js:${line}:1`]));
  assert.deepEqual(
    [1, 2, 1].map((line) => throttle.admit('pay', wrapped(line))),
    [{}, {}, null],
  );
});
