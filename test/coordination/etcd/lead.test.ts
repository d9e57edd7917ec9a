// A campaign on etcd when single requests fail. test/coordination/leadership/ has what both stores promise.
import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { test } from 'node:test';

import type { Term } from '../../../src/coordination/etcd/index.ts';
import { etcd } from '../../../src/coordination/etcd/index.ts';
import { lead } from '../../../src/coordination/etcd/lead.ts';
import { silentLogger } from '../../../src/runtime/index.ts';
import { grpc, http, serve } from '../../support/etcd/grpc-server.ts';
import { AWAY, REFUSED, VirtualStore } from '../../support/etcd/virtual-store.ts';

/** Stands for the office `jobs`. The term is renewed every 3 s. */
function stand({ store }: VirtualStore) {
  const stop = new AbortController();
  const terms: Term[] = [];
  const ended = (async () => {
    for await (const term of store.lead('jobs', { as: 'a', signal: stop.signal })) {
      terms.push(term);
      await once(term.signal, 'abort');
    }
  })();
  return { terms, ended, stop: () => stop.abort(), loss: () => String(terms[0]?.signal.reason) };
}

test('a candidate sends nothing while another leads, and stops without an error', async () => {
  const at = new VirtualStore();
  at.fake.put('db/leader/jobs', 'another');
  const { ended, stop } = stand(at);
  await at.pass(5);
  assert.deepEqual(at.requests, ['range', 'watch']);
  stop();
  await at.settle(ended);
  assert.deepEqual(at.problems, []);
});

test('a campaign reports a failed request and pauses before the next, but ends if it is refused', async () => {
  const at = new VirtualStore();
  at.fault = (call) => (call === 'leaseGrant' ? AWAY : null);
  const { ended } = stand(at);
  const refused = assert.rejects(ended, REFUSED);
  await at.pass(5);
  assert.ok(at.problems.length >= 2 && at.problems.length <= 6, String(at.problems.length));
  at.fault = (call) => (call === 'leaseGrant' ? REFUSED : null);
  await at.pass(8);
  await refused;
});

test('a request that is too large for etcd or its proxy ends the call at once', async (t) => {
  for (const reply of [
    grpc(3, 'etcdserver: request is too large'),
    grpc(8, 'grpc: received message larger than max (6000052 vs. 2097152)'),
    http(413),
  ]) {
    // A retry is logged, and then closes the store instead of going on for ever.
    const logger = { ...silentLogger, warn: (): void => store.close() };
    const store = etcd((await serve(t, reply)).url, { logger });
    t.after(() => store.close());
    await assert.rejects(
      store.withLock('jobs', () => 1),
      {
        code: 'ERR_STORE_FAILED',
        message: /the request is too large: shorten its names/,
      },
    );
  }
});

test('a campaign that is stopped as it wins yields no term, and frees the office', async () => {
  const at = new VirtualStore();
  const { terms, ended, stop } = stand(at);
  at.onAnswer = (call) => call === 'txn' && stop();
  await at.settle(ended);
  assert.deepEqual([terms, at.fake.get('db/leader/jobs')], [[], null]);
});

test('a leader stops within a second although etcd does not answer its resignation', async () => {
  const at = new VirtualStore();
  const { ended, stop } = stand(at);
  await at.pass(1);
  at.fault = () => 'silent';
  stop();
  await at.settle(ended);
});

test("a term that has ended leaves no listener on its campaign's signal", async () => {
  const at = new VirtualStore();
  const { signal } = new AbortController();
  const terms = lead(at.parts, { office: 'jobs', as: 'a', ttlMs: 15_000 }, signal);
  await at.settle(terms.next());
  await at.settle(terms.return());
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
});

test('while watches fail, they are retried with pauses', async () => {
  const at = new VirtualStore();
  at.fault = (call) => (call === 'watch' ? AWAY : null);
  stand(at);
  await at.pass(5);
  assert.ok(at.count('watch') >= 2 && at.count('watch') <= 6, String(at.count('watch')));
});

test('if the watch is silent, the next renewal finds a deleted key or a revoked lease', async () => {
  for (const [isRevoked, reason] of [
    [false, /the key was deleted/],
    [true, /the lease has expired/],
  ] as const) {
    const at = new VirtualStore();
    at.nextWatch = [];
    const { loss } = stand(at);
    await at.pass(1);
    if (isRevoked) at.fake.revokeAll();
    else at.fake.delete('db/leader/jobs');
    await at.pass(2.5);
    assert.match(loss(), reason);
  }
});

test('a watch that etcd cancels is replaced, so a deleted key still ends the term at once', async () => {
  const at = new VirtualStore();
  at.nextWatch = [{ created: true }, { canceled: true }];
  const { loss } = stand(at);
  await at.pass(1);
  at.fake.delete('db/leader/jobs');
  await at.pass(0.1);
  assert.match(loss(), /the key was deleted/);
});

test('leader() reports a refusal, and its next call tries again', async () => {
  const at = new VirtualStore();
  at.fake.put('db/leader/jobs', 'a');
  at.fault = () => REFUSED;
  at.store.leader('jobs');
  await at.pass(1);
  assert.deepEqual(at.problems, [REFUSED]);
  at.fault = () => null;
  at.store.leader('jobs');
  await at.pass(1);
  assert.equal(at.store.leader('jobs'), 'a');
});
