import assert from 'node:assert/strict';
import { test } from 'node:test';

import { RequestScheduler } from '../../../../src/networkdb/messages/services/request-scheduler.ts';
import { serviceOf, withServers } from './cluster.ts';

// @shows messages-16
test('a request whose cancellation has arrived does not begin, and the others keep their order', () =>
  withServers([], async (world) => {
    const [caller, runs] = [serviceOf(world, 'n1'), [] as unknown[]];
    for (const name of ['n1', 'n2']) serviceOf(world, name).serve((it) => String(runs.push(it)));
    await caller.call('n2', 1);
    world.node('n2').pause(2_000);
    const patient = caller.call('n2', 2);
    await assert.rejects(caller.call('n2', 'late', { timeoutMs: 500 }), { code: 'ERR_TIMEOUT' });
    await Promise.all([patient, caller.call('n2', 3)]);
    const end = new AbortController();
    const local = caller.call('n1', 'aborted', { signal: end.signal });
    end.abort();
    await assert.rejects(local);
    await caller.call('n1', 4);
    assert.deepEqual(runs, [1, 2, 3, 4]);
  }));

test('requests from an emptied socket wait for no turn, unless a handler has stalled the loop', async () => {
  let now = 0;
  const [begun, turns] = [[] as number[], [] as (() => void)[]];
  const clock = { now: () => now, afterPendingInput: (run: () => void) => turns.push(run) };
  const state = { clock, life: { death: null }, membership: { hasReadAll: true } };
  const scheduler = new RequestScheduler<number>(state as never, (blockMs) => {
    begun.push(blockMs);
    now += blockMs;
  });
  for (const blockMs of [1, 3_000, 2]) scheduler.add('n2', blockMs);
  assert.equal(begun.length, 0);
  await Promise.resolve();
  assert.deepEqual(begun, [1, 3_000]);
  turns.shift()!();
  assert.deepEqual([begun, turns], [[1, 3_000, 2], []]);
});
