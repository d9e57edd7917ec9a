// Single requests to the API server, and answers that no retry can improve.
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';

import type { LeaseApi } from '../../../src/coordination/kubernetes/index.ts';
import { Kubernetes } from '../../../src/coordination/kubernetes/index.ts';
import { Leases } from '../../../src/coordination/kubernetes/leases.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { reading } from '../../support/kubernetes/election.ts';

const FREE = { metadata: { resourceVersion: '7' } };

/** A store that fails the test at its first retry. */
function storeOf(api: LeaseApi): Kubernetes {
  const clock = new VirtualClock();
  return new Kubernetes({
    leases: new Leases(api, 'shop', clock),
    clock,
    random: new SeededRandom(1),
    today: () => 0,
    onProblem: () => assert.fail('it tries again'),
  });
}

test('a request that is given up is cancelled', async () => {
  const clock = new VirtualClock();
  const signals: AbortSignal[] = [];
  const api = reading((_, options) => {
    const { middleware } = options as { middleware: { pre(request: object): unknown }[] };
    middleware[0]!.pre({ setSignal: (signal: AbortSignal) => signals.push(signal) });
    return new Promise(() => undefined);
  });
  const read = new Leases(api, 'shop', clock).read('jobs', { timeoutMs: 5_000 });
  assert.equal(signals[0]?.aborted, false);
  clock.runNext();
  await assert.rejects(read, /no answer within 5000 ms/);
  assert.equal(signals[0].aborted, true);
});

test('version 1.0 of the client, which takes no options, is called without them', async () => {
  const api = reading((_, options) =>
    options === undefined
      ? Promise.resolve({ metadata: { resourceVersion: '7' } })
      : Promise.reject(new TypeError('no baseServer')),
  );
  const lease = await new Leases(api, 'shop', new VirtualClock()).read('jobs', { timeoutMs: 1 });
  assert.equal(lease?.revision, 7n);
});

test('a request that fails with a TypeError after it was sent is not sent again', async (t) => {
  const read = t.mock.fn<LeaseApi['readNamespacedLease']>((_, options) => {
    const { middleware } = options as { middleware: { pre(request: object): unknown }[] };
    middleware[0]!.pre({});
    return Promise.reject(new TypeError('fetch failed'));
  });
  const leases = new Leases(reading(read), 'shop', new VirtualClock());
  await assert.rejects(leases.read('jobs', { timeoutMs: 1 }), /fetch failed/);
  assert.equal(read.mock.callCount(), 1);
});

test('a signal ends a request at once with its reason, and nothing is sent after that', async (t) => {
  const read = t.mock.fn(() => Promise.resolve(FREE));
  const leases = new Leases(reading(read), 'shop', new VirtualClock());
  const [stop, reason] = [new AbortController(), new Error('stopping')];
  const limit = { timeoutMs: 5_000, signal: stop.signal };
  await leases.read('jobs', limit);
  assert.deepEqual(getEventListeners(stop.signal, 'abort'), []);
  read.mock.mockImplementation(() => new Promise(() => undefined));
  const waiting = leases.read('jobs', limit);
  stop.abort(reason);
  await assert.rejects(waiting, reason);
  await assert.rejects(leases.read('jobs', limit), reason);
  assert.equal(read.mock.callCount(), 2);
});

test('an answer that is no Lease, or has no fencing token, ends the campaign', async () => {
  const lock = (answer: unknown): Promise<void> =>
    storeOf(reading(() => Promise.resolve(answer as object))).withLock('jobs', () => undefined);
  await assert.rejects(lock(undefined), TypeError);
  await assert.rejects(lock({ metadata: { resourceVersion: 'abc' } }), {
    code: 'ERR_STORE_REFUSED',
    message: /no fencing token/,
  });
});

// @follows ERR_STORE_REFUSED
test('a Lease that is too large is refused at once, and a shorter name then works', async () => {
  for (const [code, text] of [
    [413, 'Request entity too large'],
    [500, 'etcdserver: request is too large'],
    [500, 'trying to send message larger than max'],
  ] as const) {
    let lease: object = FREE;
    const store = storeOf({
      ...reading(() => Promise.resolve(lease)),
      replaceNamespacedLease: ({ body }) =>
        JSON.stringify(body).length > 1_000
          ? Promise.reject(Object.assign(new Error(`Body: ${text}`), { code }))
          : Promise.resolve((lease = body)),
    });
    const lock = (as: string): Promise<string> => store.withLock('jobs', () => 'done', { as });
    assert.equal(await lock('a'), 'done');
    await assert.rejects(lock('a'.repeat(1_000)), {
      code: 'ERR_STORE_REFUSED',
      message: /too large, so shorten the candidate's name/,
    });
    assert.equal(await lock('a'), 'done');
  }
});

test("a 403 shows the server's reason, and advises a Role only if that may help", async () => {
  const quota = 'leases "jobs" is forbidden: exceeded quota: objects';
  const rbac = 'User "api" cannot get resource "leases"';
  const role = 'the service account needs a Role with get, create and update on leases';
  for (const [body, expected] of [
    [JSON.stringify({ message: quota }), quota],
    [{ message: rbac }, `${rbac}; ${role}`],
    [{ message: 'x'.repeat(10_000) }, 'x'.repeat(500)],
    ['<html>Forbidden</html>', role],
    [undefined, role],
  ] as const) {
    const api = reading(() =>
      Promise.reject(Object.assign(new Error('HTTP'), { code: 403, body })),
    );
    await assert.rejects(
      new Leases(api, 'shop', new VirtualClock()).read('jobs', { timeoutMs: 1 }),
      {
        code: 'ERR_STORE_REFUSED',
        message: `cannot get the Lease shop/jobs: status 403; ${expected}`,
      },
    );
  }
});
