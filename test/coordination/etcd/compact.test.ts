// How a compactor fails and stops. cluster.test.ts has its rounds.
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';

import { TransportError } from '../../../src/runtime/index.ts';
import { AWAY, REFUSED, VirtualStore } from '../../support/etcd/virtual-store.ts';

const everyMs = 1_000;

test('compact() refuses wrong options', async () => {
  const at = new VirtualStore();
  await assert.rejects(at.settle(at.store.compact({ every: 5 } as never)), /no option 'every'/);
  await assert.rejects(at.settle(at.store.compact({ everyMs: NaN })), /everyMs: must be/);
});

test('a user who may not compact is told so before the first round', async () => {
  const at = new VirtualStore();
  const denied = new TransportError('ERR_STORE_REFUSED', 'permission denied');
  at.fault = (call) => (call === 'compact' ? denied : null);
  const { signal } = new AbortController();
  await assert.rejects(at.settle(at.store.compact({ signal })), /only users with the role root/);
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
});

test('a compactor reports outages and outlasts them, but ends if it is refused', async () => {
  const at = new VirtualStore();
  at.fault = (call) => (call === 'compact' ? AWAY : null);
  const refused = assert.rejects(at.store.compact({ everyMs }), REFUSED);
  await at.pass(3);
  assert.ok(at.problems.length >= 2 && at.problems.length <= 6, String(at.problems.length));
  at.fault = () => null;
  await at.pass(12);
  assert.notEqual(at.fake.compactions.length, 0);
  at.problems.length = 0;
  at.fault = () => AWAY;
  await at.pass(1.5);
  assert.equal(at.problems[0], AWAY);
  at.fault = () => REFUSED;
  await at.pass(2);
  await refused;
});

test('a compactor that is stopped during a request ends without an error', async () => {
  for (const silent of ['range', 'txn']) {
    const at = new VirtualStore();
    at.fault = (call) => (call === silent ? 'silent' : null);
    const stop = new AbortController();
    const ended = at.store.compact({ everyMs, signal: stop.signal });
    await at.pass(2);
    stop.abort();
    await at.settle(ended);
    assert.deepEqual(at.problems, []);
  }
});

test('a compactor that waits for another one can be stopped', async (t) => {
  const at = new VirtualStore();
  t.after(() => at.store.close());
  const stop = new AbortController();
  void at.store.compact({ everyMs });
  const second = at.store.compact({ everyMs, signal: stop.signal });
  await at.pass(1);
  stop.abort();
  await at.settle(second);
});

test('an error that is not one of the store ends a compactor, and is passed on as it is', async () => {
  const at = new VirtualStore();
  const bug = new RangeError('a bug');
  at.fault = (call) => (call === 'compact' ? bug : null);
  await assert.rejects(at.settle(at.store.compact({ everyMs })), bug);
});
