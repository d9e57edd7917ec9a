import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Waiters } from '../../src/runtime/index.ts';
import { VirtualClock } from '../../src/simulator/index.ts';

test('a timeout says what was awaited, and escapes control characters in names', async () => {
  const clock = new VirtualClock();
  const { promise } = new Waiters(clock).create('a reply from a\nb', { timeoutMs: 200 });
  clock.runFor(200);
  await assert.rejects(promise, {
    code: 'ERR_TIMEOUT',
    message: 'timed out after 200 ms waiting for a reply from a\\u{a}b',
    fields: { timeoutMs: 200 },
  });
});

test('a timeout reports the progress at its end, not at its start', async () => {
  const clock = new VirtualClock();
  let count = 1;
  const progress = (): string => `only ${count} of 3 members`;
  const { promise } = new Waiters(clock).create(progress, { timeoutMs: 200 });
  count = 2;
  clock.runFor(200);
  await assert.rejects(promise, { message: 'only 2 of 3 members after 200 ms' });
});
