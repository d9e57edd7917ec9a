// What both stores share: the signal of a term, and withLock(). The Kubernetes store is the one that needs no server.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';

import { etcd } from '../../../src/coordination/etcd/index.ts';
import { Kubernetes, kubernetes } from '../../../src/coordination/kubernetes/index.ts';
import { Leases } from '../../../src/coordination/kubernetes/leases.ts';
import type { Term } from '../../../src/coordination/leadership/index.ts';
import { TermControl } from '../../../src/coordination/leadership/index.ts';
import { runLocked } from '../../../src/coordination/leadership/lock.ts';
import type { Clock } from '../../../src/runtime/index.ts';
import { SeededRandom, sleep } from '../../../src/runtime/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';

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

function lockStore(clock?: Clock) {
  const host = { ...blockedHost(), ...(clock && { clock, today: () => clock.now() }) };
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
  return { host, store, api, holder: () => lease?.spec?.holderIdentity };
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

test('a suspension that the term has survived does not shorten later renewals', () => {
  const host = blockedHost();
  const term = new TermControl(host);
  term.lastUntil(10_000);
  host.suspend(6_000);
  term.lastUntil(10_000);
  term.lastUntil(10_000);
  host.block(9_999);
  assert.equal(term.signal.aborted, false);
});

test('a term ends on time although nobody reads its signal, and a late renewal leaves no timer', () => {
  const clock = new VirtualClock();
  const term = new TermControl({ clock, today: () => clock.now() });
  const endedAt: number[] = [];
  term.signal.addEventListener('abort', () => endedAt.push(clock.now()));
  term.lastUntil(10_000);
  clock.runNext();
  assert.deepEqual(endedAt, [10_000]);
  term.lastUntil(20_000);
  assert.equal(clock.pendingCount, 0);
});

test('withLock() waits for another term if the first has ended before the work could begin', async () => {
  const isOnRecord = () => Promise.resolve(true);
  async function* campaign() {
    yield { revision: 1n, signal: AbortSignal.abort(), isOnRecord };
    yield { revision: 2n, signal: new AbortController().signal, isOnRecord };
  }
  const request = {
    name: 'job',
    signal: undefined,
    campaign,
    warnings: undefined,
    waitMs: undefined,
    clock: new VirtualClock(),
  };
  assert.equal(await runLocked(request, ({ revision }) => revision), 2n);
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

test("withLock() rejects with the reason of the caller's signal if the work has not begun", async () => {
  const { store } = lockStore();
  const reason = new Error('stopping');
  await assert.rejects(
    store.withLock('job', () => assert.fail('it runs'), { signal: AbortSignal.abort(reason) }),
    reason,
  );
});

test("withLock() settles as its work does if the caller's signal aborts during the work", async () => {
  const { store } = lockStore();
  const [reason, failure] = [new Error('stopping'), new Error('the rollback failed')];
  const afterAbort = (goOn: (signal: AbortSignal) => unknown): Promise<unknown> => {
    const stop = new AbortController();
    const work = ({ signal }: Term): unknown => {
      stop.abort(reason);
      return goOn(signal);
    };
    return store.withLock('job', work, { signal: stop.signal });
  };
  await assert.rejects(
    afterAbort(() => Promise.reject(failure)),
    failure,
  );
  await assert.rejects(
    afterAbort((signal) => signal.throwIfAborted()),
    reason,
  );
  assert.equal(await afterAbort(() => 'finished'), 'finished');
});

test("withLock() renews the lock until the work has ended, also after the caller's signal aborts", async () => {
  const clock = new VirtualClock();
  const { store } = lockStore(clock);
  const stop = new AbortController();
  const reason = new Error('stopping');
  const steps: unknown[] = [];
  const slowToStop = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
    stop.abort(reason);
    steps.push(signal.reason);
    await sleep(clock, 60_000);
    steps.push('first ends');
    signal.throwIfAborted();
  };
  const first = assert.rejects(store.withLock('job', slowToStop, { signal: stop.signal }), reason);
  await turn();
  const second = store.withLock('job', () => steps.push('second begins'));
  do await turn();
  while (clock.runNext());
  await Promise.all([first, second]);
  assert.deepEqual(steps, [reason, 'first ends', 'second begins']);
});

test("withLock() reports a lock that is lost after the caller's signal has aborted", async () => {
  const { host, store } = lockStore();
  const stop = new AbortController();
  const work = (): void => {
    stop.abort();
    host.block(10_000);
  };
  const locked = store.withLock('job', work, { signal: stop.signal });
  await assert.rejects(locked, { code: 'ERR_LOCK_LOST' });
});

test("the signal of withLock()'s work sees that the time has run out, without a timer", async () => {
  const { host, store } = lockStore();
  const seen: boolean[] = [];
  const locked = store.withLock('job', ({ signal }) => {
    seen.push(signal.aborted);
    host.block(10_000);
    seen.push(signal.aborted);
  });
  await assert.rejects(locked, { code: 'ERR_LOCK_LOST' });
  assert.deepEqual(seen, [false, true]);
});

test('withLock() prints a warning while it waits for a store that does not answer', async (t) => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const { api } = lockStore();
  const wasUp = kubernetes(api, { namespace: 'shop' });
  await wasUp.withLock('job', () => undefined);
  api.readNamespacedLease = () => Promise.reject(new Error('connection refused'));
  for (const store of [wasUp, etcd(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)]) {
    const printed = t.mock.method(process, 'emitWarning', () => void store.close());
    const locked = store.withLock('job', () => assert.fail('it runs'));
    await assert.rejects(locked, { code: 'ERR_CLOSED' });
    assert.equal(printed.mock.callCount(), 1);
    assert.match(String(printed.mock.calls[0]?.arguments[0]), /withLock\(\) waits for job/);
    printed.mock.restore();
  }
});

test('calls of one store get a lock in order, at a cost that grows in step with their number', async () => {
  const clock = new VirtualClock();
  const { store, api } = lockStore(clock);
  const read = api.readNamespacedLease;
  let reads = 0;
  api.readNamespacedLease = () => ((reads += 1), read());
  const order: number[] = [];
  const givingUp = new AbortController();
  const calls = Array.from({ length: 30 }, (_, at) => {
    const work = async (): Promise<void> => {
      order.push(at);
      if (at === 3) givingUp.abort(new Error('gave up'));
      if (at === 27) await store.close();
      await sleep(clock, 3_000);
    };
    return store.withLock('job', work, at === 10 ? { signal: givingUp.signal } : {}).then(
      () => 'ok',
      (error: unknown) => {
        const { code, message } = error as Error & { code?: string };
        return code ?? `${message} at ${order.at(-1)}`;
      },
    );
  });
  do await turn();
  while (clock.runNext());
  const outcomes = await Promise.all(calls);
  assert.deepEqual(
    order,
    [...Array(28).keys()].filter((at) => at !== 10),
  );
  assert.equal(outcomes[10], 'gave up at 3');
  assert.deepEqual(outcomes.slice(26), ['ok', 'ERR_LOCK_LOST', 'ERR_CLOSED', 'ERR_CLOSED']);
  assert.ok(reads < 10 * calls.length, `${reads} reads`);
});

test('work that goes on after it has lost its lock does not hold up the next call of its store', async () => {
  const { store, api } = lockStore(new VirtualClock());
  const first = store.withLock('job', async () => {
    await api.replaceNamespacedLease({ body: { spec: {} } });
    await store.withLock('job', () => undefined);
  });
  await assert.rejects(first, { code: 'ERR_LOCK_LOST' });
});

test('withLock() names a signal that is not one', async () => {
  const { store } = lockStore();
  for (const signal of [null, new AbortController()]) {
    const locked = store.withLock('job', () => assert.fail('it runs'), { signal: signal as never });
    await assert.rejects(locked, {
      code: 'ERR_ARGUMENT_INVALID',
      message: /signal must be an AbortSignal/,
    });
  }
});
