// withLock() asks the store after the work whether its key or Lease is still in place. Both stores, in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';

import { Etcd } from '../../../src/coordination/etcd/etcd.ts';
import type { Rpc } from '../../../src/coordination/etcd/grpc/api.ts';
import { Kubernetes } from '../../../src/coordination/kubernetes/index.ts';
import { Leases } from '../../../src/coordination/kubernetes/leases.ts';
import type { LockWarnings } from '../../../src/coordination/leadership/index.ts';
import { lockWarnings } from '../../../src/coordination/leadership/index.ts';
import { SeededRandom, silentLogger, sleep } from '../../../src/runtime/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { FakeEtcd } from '../../../testkit/peers/fake-etcd.ts';

/** A store, and what can happen to the record of its lock `job`. */
interface Setting {
  readonly store: Etcd | Kubernetes;
  remove(): void;
  takeOver(): void;
  /** Later requests get no answer. */
  silence(): void;
}

function partsOf(clock: VirtualClock) {
  return { clock, random: new SeededRandom(1), today: () => clock.now(), onProblem: () => 0 };
}

/** Its watches bring their news a second late. */
function onEtcd(clock: VirtualClock, warnings: LockWarnings): Setting {
  const fake = new FakeEtcd(clock);
  const direct = fake.connect();
  let isSilent = false;
  const rpc: Rpc = {
    ...direct,
    async call(call, request, signal) {
      if (!isSilent) return direct.call(call, request, signal);
      await sleep(clock, 3_000, signal);
      throw new Error('no answer in time');
    },
    async *watch(request, signal) {
      for await (const answer of direct.watch(request, signal)) {
        if (answer.events.length > 0) await sleep(clock, 1_000, signal);
        yield answer;
      }
    },
  };
  return {
    store: new Etcd({ ...partsOf(clock), rpc, prefix: '' }, warnings),
    remove: () => fake.delete('leader/job'),
    takeOver: () => fake.put('leader/job', 'another'),
    silence: () => (isSilent = true),
  };
}

function onKubernetes(clock: VirtualClock, warnings: LockWarnings): Setting {
  let lease: { spec?: object } | null = null;
  let isSilent = false;
  const answer = async (): Promise<object> => {
    if (isSilent) await new Promise(() => undefined);
    if (lease === null) throw Object.assign(new Error('not found'), { code: 404 });
    return lease;
  };
  const write = ({ body }: { body: object }): Promise<object> => {
    lease = { ...body, metadata: { resourceVersion: '7' } } as object;
    return answer();
  };
  const api = {
    readNamespacedLease: answer,
    createNamespacedLease: write,
    replaceNamespacedLease: write,
  };
  const leases = new Leases(api, 'shop', clock);
  return {
    store: new Kubernetes({ ...partsOf(clock), leases }, warnings),
    remove: () => (lease = null),
    takeOver: () => (lease = { ...lease, spec: { ...lease?.spec, holderIdentity: 'another' } }),
    silence: () => (isSilent = true),
  };
}

/** Takes the lock, and calls `last` as the last step of the work. @returns the call, which has settled, and its warnings */
async function lock(open: typeof onKubernetes, last: (setting: Setting) => unknown) {
  const clock = new VirtualClock();
  const printed: string[] = [];
  const setting = open(
    clock,
    lockWarnings(null, (text) => printed.push(text)),
  );
  const work = async (): Promise<string> => {
    await sleep(clock, 50);
    last(setting);
    return 'done';
  };
  // The shortest lease runs out while the check waits for a silent store.
  const locked = setting.store.withLock('job', work, { ttlMs: 2_000 });
  locked.catch(() => undefined);
  do await turn();
  while (clock.runNext());
  return { locked, printed };
}

for (const [name, open] of Object.entries({ etcd: onEtcd, Kubernetes: onKubernetes })) {
  test(`on ${name}, withLock() rejects if its lock is deleted or taken just before the work ends`, async () => {
    for (const act of ['remove', 'takeOver'] as const) {
      const { locked } = await lock(open, (setting) => setting[act]());
      await assert.rejects(locked, { code: 'ERR_LOCK_LOST', message: /deleted or taken/ }, act);
    }
    const cause = new Error('the work failed');
    const { locked } = await lock(open, (setting) => {
      setting.remove();
      throw cause;
    });
    await assert.rejects(locked, { code: 'ERR_LOCK_LOST', cause });
  });

  test(`on ${name}, withLock() resolves and warns if the store falls silent as the work ends`, async () => {
    const { locked, printed } = await lock(open, (setting) => setting.silence());
    assert.equal(await locked, 'done');
    assert.equal(printed.length, 1);
    assert.match(printed[0] ?? '', /no answer.*could not check.*: job$/);
  });
}

test('withLock() rejects if its check gets no answer, but the watch reports the change meanwhile', async () => {
  for (const act of ['remove', 'takeOver'] as const) {
    const { locked, printed } = await lock(onEtcd, (setting) => {
      setting[act]();
      setting.silence();
    });
    await assert.rejects(locked, { code: 'ERR_LOCK_LOST' }, act);
    assert.deepEqual(printed, []);
  }
});

test('a store with a logger logs a check without an answer, and prints nothing', (t) => {
  const warn = t.mock.fn<(fields: object, message: string) => void>();
  const warnings = lockWarnings({ ...silentLogger, warn }, (text) => assert.fail(text));
  const error = new Error('no answer');
  warnings.waiting('job', error);
  warnings.unconfirmed('job', error);
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[0]),
    [{ lock: 'job', error }],
  );
});
