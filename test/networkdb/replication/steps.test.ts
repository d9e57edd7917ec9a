import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Steps } from '../../../src/networkdb/replication/steps.ts';
import { runSteps, wait, waitForEach } from '../../../src/networkdb/replication/steps.ts';

type Done = (value: string) => void;

test('a step continues inside the callback that it waited for, whether that comes at once or later', () => {
  const seen: string[] = [];
  const callbacks: Done[] = [];
  function* procedure(): Steps<string> {
    seen.push(yield* wait<string>((done) => done('at once')));
    seen.push(yield* wait<string>((done) => callbacks.push(done)));
    return 'result';
  }
  runSteps(procedure(), (result) => seen.push(result));
  assert.deepEqual(seen, ['at once']);
  callbacks[0]?.('later');
  assert.deepEqual(seen, ['at once', 'later', 'result']);
});

test('work for several items starts together, and ends with the last result', () => {
  const callbacks = new Map<string, Done>();
  const ended: string[][] = [];
  const steps = waitForEach(['a', 'b', 'c'], (item, done: Done) => {
    if (item === 'b') done(item);
    else callbacks.set(item, done);
  });
  runSteps(steps, (results) => ended.push(results));
  callbacks.get('c')?.('c');
  assert.equal(ended.length, 0);
  callbacks.get('a')?.('a');
  assert.deepEqual(ended, [['b', 'c', 'a']]);
});

test('work for no items ends at once', () => {
  const ended: unknown[][] = [];
  runSteps(
    waitForEach([], () => assert.fail('there is no item')),
    (results) => ended.push(results),
  );
  assert.deepEqual(ended, [[]]);
});
