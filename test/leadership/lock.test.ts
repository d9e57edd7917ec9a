// What both stores share: the signal of a term, and withLock(). The Kubernetes store is the one that needs no server.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Kubernetes } from '../../src/kubernetes/index.ts';
import { Leases } from '../../src/kubernetes/leases.ts';
import { TermControl } from '../../src/leadership/index.ts';
import type { Clock } from '../../src/runtime/index.ts';
import { SeededRandom } from '../../src/runtime/index.ts';

/** Clocks that move only when a test says so, and whose timers never fire. */
function blockedHost() {
  const time = { now: 0, date: 1.8e12 };
  const never = () => ({ cancel: () => undefined });
  const clock: Clock = { now: () => time.now, schedule: never, afterPendingInput: never };
  return {
    clock,
    today: () => time.date,
    block: (ms: number) => Object.assign(time, { now: time.now + ms, date: time.date + ms }),
    suspend: (ms: number) => (time.date += ms),
  };
}

function lockStore() {
  const host = blockedHost();
  let lease: { spec?: { holderIdentity?: string } } | null = null;
  const write = ({ body }: { body: object }) =>
    Promise.resolve((lease = { ...body, metadata: { resourceVersion: '7' } } as object));
  const missing = Object.assign(new Error('not found'), { code: 404 });
  const api = {
    readNamespacedLease: () => (lease ? Promise.resolve(lease) : Promise.reject(missing)),
    createNamespacedLease: write,
    replaceNamespacedLease: write,
  };
  const leases = new Leases(api, 'shop', host.clock);
  const random = new SeededRandom(1);
  const store = new Kubernetes({ ...host, leases, random, onProblem: assert.ifError });
  return { host, store, holder: () => lease?.spec?.holderIdentity };
}

const READS: Record<string, (signal: AbortSignal) => unknown> = {
  aborted: (signal) => signal.aborted,
  reason: (signal) => signal.reason instanceof Error,
  throwIfAborted(signal) {
    try {
      signal.throwIfAborted();
      return false;
    } catch {
      return true;
    }
  },
};

test('every way to read a signal sees that the time has run out, without a timer', () => {
  for (const [name, read] of Object.entries(READS)) {
    for (const pass of ['block', 'suspend'] as const) {
      const host = blockedHost();
      const term = new TermControl(host);
      const { signal } = term;
      let events = 0;
      signal.addEventListener('abort', () => (events += 1));
      term.lastUntil(10_000);
      host[pass](9_999);
      assert.equal(read(signal), false);
      host[pass](1);
      assert.deepEqual([read(signal), events], [true, 1], `${name} after ${pass}`);
    }
  }
});

test('a renewal that is read too late revives no term, and a date that is set back extends none', () => {
  const host = blockedHost();
  const term = new TermControl(host);
  term.lastUntil(10_000);
  host.suspend(-3_600_000);
  host.block(10_000);
  term.lastUntil(18_000);
  assert.equal(term.signal.aborted, true);
});

test('a suspension while a request is under way shortens the time that its answer gives', () => {
  const host = blockedHost();
  const term = new TermControl(host);
  host.suspend(6_000);
  term.lastUntil(10_000);
  host.block(4_000);
  assert.equal(term.signal.aborted, true);
});

test('withLock() passes on the result or the error of its work, and releases the lock', async () => {
  const { store, holder } = lockStore();
  const seen = await store.withLock('job', ({ revision }) => [revision, holder()], { as: 'a' });
  assert.deepEqual([seen, holder()], [[7n, 'a'], '']);
  await assert.rejects(
    store.withLock('job', () => assert.fail('no good')),
    /^AssertionError.*no good/,
  );
  assert.equal(holder(), '');
  await assert.rejects(store.withLock('job', 'work' as never), { code: 'ERR_ARGUMENT_INVALID' });
});

test('withLock() rejects if the term ended before the work did', async () => {
  const { host, store } = lockStore();
  const code = 'ERR_LOCK_LOST';
  await assert.rejects(
    store.withLock('job', () => host.block(10_000)),
    { code },
  );
  await assert.rejects(
    store.withLock('job', () => host.suspend(10_000)),
    { code },
  );
  const cause = new Error('the work gave up');
  const failing = (): never => {
    host.block(10_000);
    throw cause;
  };
  await assert.rejects(store.withLock('job', failing), { code, cause });
  await assert.rejects(
    store.withLock('job', () => void store.close()),
    { code },
  );
});

test("withLock() rejects with the reason of the caller's signal, before and during the work", async () => {
  const { store } = lockStore();
  const stop = new AbortController();
  const [reason, options] = [new Error('stopping'), { signal: stop.signal }];
  await assert.rejects(
    store.withLock('job', () => stop.abort(reason), options),
    reason,
  );
  await assert.rejects(
    store.withLock('job', () => assert.fail('it runs'), options),
    reason,
  );
});
