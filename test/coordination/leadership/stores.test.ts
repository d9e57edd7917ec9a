// What an application can expect of either store, in virtual time.
import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { test } from 'node:test';

import type { Etcd } from '../../../src/coordination/etcd/index.ts';
import { etcd } from '../../../src/coordination/etcd/index.ts';
import type { Kubernetes, Term } from '../../../src/coordination/kubernetes/index.ts';
import { kubernetes } from '../../../src/coordination/kubernetes/index.ts';
import { silentLogger, sleep } from '../../../src/runtime/index.ts';
import type { VirtualClock } from '../../../src/simulator/index.ts';
import { grpc, serve } from '../../support/etcd/grpc-server.ts';
import { VirtualStore } from '../../support/etcd/virtual-store.ts';
import { Election, reading } from '../../support/kubernetes/election.ts';
import { passTime } from '../../support/pass-time.ts';

interface Setting {
  readonly store: Etcd | Kubernetes;
  readonly clock: VirtualClock;
  readonly requests: readonly string[];
  readonly problems: readonly unknown[];
  readonly setAway: (isAway: boolean) => void;
  /** Deletes the record of the office `jobs`. */
  readonly remove: () => void;
}

function onEtcd(): Setting {
  const { store, clock, requests, problems, fake } = new VirtualStore();
  const setAway = (isAway: boolean): void => void (fake.isAway = isAway);
  return { store, clock, requests, problems, setAway, remove: () => fake.delete('db/leader/jobs') };
}

function onKubernetes(): Setting {
  const election = new Election();
  const client = election.connect('a');
  return {
    ...client,
    clock: election.clock,
    setAway: (isAway) => (client.fault = () => (isAway ? 503 : null)),
    remove: () => (election.lease = null),
  };
}

/** Campaigns until the signal aborts. @returns the terms that it has won */
async function campaign(store: Setting['store'], signal: AbortSignal): Promise<Term[]> {
  const terms: Term[] = [];
  for await (const term of store.lead('jobs', { as: 'a', signal })) {
    terms.push(term);
    await once(term.signal, 'abort');
  }
  return terms;
}

for (const [name, open] of Object.entries({ etcd: onEtcd, Kubernetes: onKubernetes })) {
  test(`on ${name}, wrong arguments are refused before any request`, async () => {
    const { store, requests } = open();
    const misspelt = { as: 'a', ttl: 5 } as never;
    assert.throws(() => store.lead('', { as: 'a' }), /office must be a non-empty string/);
    assert.throws(() => store.leader(''), /office must be a non-empty string/);
    assert.throws(() => store.lead('jobs', { as: '' }), /as must be a non-empty string/);
    assert.throws(() => store.lead('jobs', { as: 'a', ttlMs: 15 }), /2000 or more/);
    assert.throws(() => store.lead('jobs', misspelt), /no option 'ttl'/);
    await assert.rejects(
      store.withLock('jobs', () => 1, misspelt),
      /no option 'ttl'/,
    );
    assert.deepEqual(requests, []);
  });

  test(`on ${name}, a store that has been disposed of refuses calls`, async () => {
    const { store, clock } = open();
    store.leader('jobs');
    await passTime(clock, 100);
    await store[Symbol.asyncDispose]();
    assert.throws(() => store.leader('jobs'), { code: 'ERR_CLOSED' });
    await assert.rejects(campaign(store, new AbortController().signal), { code: 'ERR_CLOSED' });
  });

  test(`on ${name}, a campaign whose signal has already aborted sends nothing`, async () => {
    const { store, clock, requests } = open();
    const terms = campaign(store, AbortSignal.abort());
    await passTime(clock, 100);
    assert.deepEqual(requests, []);
    assert.deepEqual(await terms, []);
  });

  test(`on ${name}, locks and campaigns that have ended leave no listener and no timer`, async () => {
    const { store, clock } = open();
    const { signal } = new AbortController();
    const calls = (async () => {
      await store.withLock('jobs', () => sleep(clock, 4_000), { signal });
      const terms = store.lead('jobs', { as: 'a', signal })[Symbol.asyncIterator]();
      await terms.next();
      await terms.return?.();
    })();
    await passTime(clock, 4_200);
    await calls;
    assert.deepEqual(getEventListeners(signal, 'abort'), []);
    const closed = store.close();
    assert.equal(clock.pendingCount, 0, 'close() should have nothing to wait for');
    await closed;
  });

  test(`on ${name}, a term outlasts its ttl and a short outage, which is reported`, async () => {
    const { store, clock, problems, setAway } = open();
    const stop = new AbortController();
    const terms = campaign(store, stop.signal);
    await passTime(clock, 20_000);
    assert.deepEqual([...problems], []);
    setAway(true);
    await passTime(clock, 4_000);
    setAway(false);
    const reported = problems.length;
    await passTime(clock, 20_000);
    stop.abort();
    await passTime(clock, 1_000);
    assert.equal((await terms).length, 1);
    assert.ok(reported > 0 && problems.length === reported, problems.join());
  });

  test(`on ${name}, work that waits for its signal is woken when the lock is lost`, async () => {
    const { store, clock, remove } = open();
    const locked = store.withLock('jobs', ({ signal }) => once(signal, 'abort'));
    const lost = assert.rejects(locked, { code: 'ERR_LOCK_LOST' });
    await passTime(clock, 1_000);
    remove();
    await passTime(clock, 3_000);
    await lost;
  });

  test(`on ${name}, leader() follows an office, and repeated calls cost no requests`, async () => {
    const { store, clock, requests } = open();
    const stop = new AbortController();
    assert.equal(store.leader('jobs'), undefined);
    store.leader('jobs');
    await passTime(clock, 1);
    assert.equal(requests.length, 1);
    void campaign(store, stop.signal);
    await passTime(clock, 2_000);
    assert.equal(store.leader('jobs'), 'a');
    stop.abort();
    await passTime(clock, 2_000);
    assert.equal(store.leader('jobs'), undefined);
  });
}

test('the logger of a store hears of a request that fails and will be repeated', async (t) => {
  const { url } = await serve(t, grpc(14, 'closing'));
  const logged: string[] = [];
  const warn = (fields: { code?: unknown }, text: string): void => {
    logged.push(`${String(fields.code)}: ${text}`);
    void stores[logged.length - 1]?.close();
  };
  const logger = { ...silentLogger, warn };
  const api = reading(() => Promise.reject(new Error('closing')));
  const stores = [etcd(url, { logger }), kubernetes(api, { namespace: 'shop', logger })];
  for (const store of stores)
    await assert.rejects(
      store.withLock('jobs', () => 1),
      { code: 'ERR_CLOSED' },
    );
  assert.deepEqual(logged, [
    'ERR_STORE_UNREACHABLE: etcd failed, trying again',
    'ERR_STORE_UNREACHABLE: the Kubernetes API failed, trying again',
  ]);
});
