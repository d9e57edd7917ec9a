import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PendingMap, PendingSet } from '../../src/runtime/index.ts';
import { slow } from '../support/slow.ts';

slow('pending items keep their values and their order while thousands come and go', () => {
  const [pending, plain] = [new PendingMap<number, number>(), new Map<number, number>()];
  for (let step = 0; step < 2_000; step += 1) {
    for (const map of [pending, plain]) map.set((step * 7) % 23, step);
    assert.equal(pending.delete((step * 5) % 19), plain.delete((step * 5) % 19));
    assert.deepEqual([...pending], [...plain]);
  }
  assert.deepEqual([...pending.values()], [...plain.values()]);
});

test('a loop skips an item that was deleted meanwhile, however many others came and went', () => {
  const pending = new PendingSet<string>();
  for (const item of ['first', 'deleted', 'last']) pending.add(item);
  const visited = [];
  for (const item of pending) {
    visited.push(item);
    for (let count = 0; count < 1_000; count += 1) {
      pending.add('brief');
      pending.delete('brief');
    }
    pending.delete('deleted');
  }
  assert.deepEqual(visited, ['first', 'last']);
});
