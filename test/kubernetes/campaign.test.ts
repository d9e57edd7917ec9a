// The rules of an election in virtual time. leaders/ has the tests with a real API server.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';

import type { LeaseApi, Term } from '../../src/kubernetes/index.ts';
import { Kubernetes, kubernetes } from '../../src/kubernetes/index.ts';
import { Leases } from '../../src/kubernetes/leases.ts';
import { SeededRandom, sleep } from '../../src/runtime/index.ts';
import { VirtualClock } from '../../src/simulator/index.ts';

interface Stored {
  metadata: Record<string, unknown>;
  spec: Record<string, unknown>;
}
/** What becomes of a request: an HTTP status, no answer, or no answer although it took effect. */
type Fault = number | 'lost' | 'answer lost' | null;

/** One Lease with the API server's checks of versions, and its candidates. */
class Election {
  readonly clock = new VirtualClock();
  lease: Stored | null = null;
  #version = 100;

  put({ metadata, spec }: Stored): Stored {
    this.#version += 1;
    return (this.lease = { metadata: { ...metadata, resourceVersion: `${this.#version}` }, spec });
  }

  stand(as: string, dateOffsetMs = 0) {
    const { clock } = this;
    const stop = new AbortController();
    const one = {
      fault: (() => null) as (verb: string) => Fault,
      terms: [] as Term[],
      error: null as unknown,
      stop: () => stop.abort(),
      leads: () => one.terms.some(({ signal }) => !signal.aborted),
      store: new Kubernetes({
        leases: new Leases(
          this.#api((verb): Fault => one.fault(verb)),
          'shop',
          clock,
        ),
        clock,
        random: new SeededRandom(as.length),
        today: () => 1.8e12 + dateOffsetMs + clock.now(),
        onProblem: () => undefined,
      }),
    };
    void (async () => {
      for await (const term of one.store.lead('jobs', { as, signal: stop.signal })) {
        one.terms.push(term);
        await new Promise((ended) => term.signal.addEventListener('abort', ended));
      }
    })().catch((error: unknown) => (one.error = error));
    return one;
  }

  async pass(seconds: number): Promise<void> {
    const end = { isOver: false };
    this.clock.schedule(seconds * 1_000, () => (end.isOver = true));
    do await turn();
    while (!end.isOver && this.clock.runNext());
  }

  #api(faultOf: (verb: string) => Fault): LeaseApi {
    const answer = async (verb: string, act: () => Stored | number): Promise<object> => {
      const fault = faultOf(verb);
      const result = fault === null || fault === 'answer lost' ? act() : fault;
      if (typeof fault === 'string') await new Promise(() => undefined);
      if (typeof result !== 'object') throw Object.assign(new Error('refused'), { code: result });
      return structuredClone(result);
    };
    const isCurrent = ({ metadata }: Stored): boolean =>
      metadata['resourceVersion'] === this.lease?.metadata['resourceVersion'];
    return {
      readNamespacedLease: () => answer('get', () => this.lease ?? 404),
      createNamespacedLease: ({ body }) =>
        answer('create', () => (this.lease ? 409 : this.put(body as Stored))),
      replaceNamespacedLease: ({ body }) =>
        answer('update', () =>
          isCurrent(body as Stored) ? this.put(body as Stored) : this.lease ? 409 : 404,
        ),
    };
  }
}

async function twoCandidates(second = 'b', dateOffsetMs = 0) {
  const election = new Election();
  const a = election.stand('a');
  await election.pass(1);
  const b = election.stand(second, dateOffsetMs);
  await election.pass(60);
  assert.deepEqual([a.terms.length, b.terms.length], [1, 0]);
  return { election, a, b };
}

for (const hours of [-5, 0, 5]) {
  test(`a leader without answers stops within 10 s, and the next starts after 15 s, with its date ${hours} h off`, async () => {
    const { election, a, b } = await twoCandidates('b', hours * 3_600_000);
    a.fault = () => 'lost';
    await election.pass(10);
    assert.equal(a.leads(), false);
    await election.pass(3);
    assert.equal(b.leads(), false);
    await election.pass(7);
    assert.ok(b.leads() && b.terms[0]!.revision > a.terms[0]!.revision);
  });
}

test("a process with the leader's name waits, and takes over soon after the leader resigns", async () => {
  const { election, a, b } = await twoCandidates('a');
  a.stop();
  await election.pass(4.5);
  assert.deepEqual(
    [a.leads(), b.leads(), election.lease?.spec['leaseTransitions']],
    [false, true, 1],
  );
});

test('a term outlasts a lost answer and a new label, and the label is kept', async () => {
  const { election, a } = await twoCandidates();
  a.fault = () => 'answer lost';
  await election.pass(2);
  a.fault = () => null;
  election.put({ ...election.lease!, metadata: { labels: { team: 'shop' } } });
  await election.pass(60);
  assert.deepEqual([a.terms.length, a.leads()], [1, true]);
  assert.deepEqual(election.lease?.metadata['labels'], { team: 'shop' });
});

test('a deleted Lease ends the term, nobody who saw it starts early, and the token still rises', async () => {
  const { election, a, b } = await twoCandidates();
  election.lease = null;
  await election.pass(2);
  assert.equal(a.leads(), false);
  a.stop();
  await election.pass(6);
  assert.equal(b.leads(), false);
  await election.pass(12);
  assert.ok(b.terms[0]!.revision > a.terms[0]!.revision);
});

test('a Lease of another program holds for the duration that it names', async () => {
  const election = new Election();
  election.put({ metadata: {}, spec: { holderIdentity: 'go', leaseDurationSeconds: 60 } });
  const a = election.stand('a');
  a.store.leader('jobs');
  await election.pass(59);
  assert.deepEqual([a.leads(), a.store.leader('jobs')], [false, 'go']);
  await election.pass(3);
  assert.deepEqual([a.leads(), a.store.leader('jobs')], [true, 'a']);
  assert.match(String(election.lease?.spec['renewTime']), /:\d\d\.\d{6}Z$/);
  void a.store.close();
  await election.pass(5);
  assert.deepEqual([election.lease?.spec['holderIdentity'], election.clock.pendingCount], ['', 0]);
});

test('a missing permission ends a campaign at once, and a withdrawn one only if it lasts', async () => {
  const { election, b } = await twoCandidates();
  b.fault = () => 403;
  await election.pass(10);
  assert.equal(b.error, null);
  await election.pass(20);
  assert.match(String(b.error), /cannot get the Lease shop\/jobs: status 403; .* needs a Role/);

  const fresh = new Election();
  const c = fresh.stand('c');
  c.fault = (verb) => (verb === 'create' ? 403 : null);
  await fresh.pass(0.1);
  assert.equal((c.error as { code: string }).code, 'ERR_STORE_REFUSED');
});

test('close() resolves when the loop body has ended and the Lease is released', async () => {
  const election = new Election();
  const { store, stop } = election.stand('a');
  stop();
  void (async () => {
    for await (const { signal } of store.lead('jobs', { as: 'a' })) {
      await once(signal, 'abort');
      await sleep(election.clock, 3_000);
    }
  })();
  await election.pass(10);
  assert.equal(election.lease?.spec['holderIdentity'], 'a');
  const closed = store.close().then(() => election.lease?.spec['holderIdentity']);
  await election.pass(4);
  assert.deepEqual([await closed, election.clock.pendingCount], ['', 0]);
});

test('close() inside a loop body resolves when the Lease has expired', async () => {
  const election = new Election();
  const { store, stop } = election.stand('a');
  stop();
  const loop = (async () => {
    for await (const { signal } of store.lead('jobs', { as: 'a' })) {
      await store.close();
      assert.ok(signal.aborted);
    }
  })();
  await election.pass(20);
  await loop;
});

/** An API whose reads do this. A campaign does not get as far as a write. */
function reading(readNamespacedLease: LeaseApi['readNamespacedLease']): LeaseApi {
  const unused = () => Promise.reject(new Error('unused'));
  return { readNamespacedLease, createNamespacedLease: unused, replaceNamespacedLease: unused };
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

test('a certificate that is not trusted ends the campaign, with the reason', async () => {
  const reason = Object.assign(new Error('self-signed'), { code: 'DEPTH_ZERO_SELF_SIGNED_CERT' });
  for (const error of [reason, new TypeError('fetch failed', { cause: reason })]) {
    const store = kubernetes(
      reading(() => Promise.reject(error)),
      { namespace: 'shop' },
    );
    await assert.rejects(store.lead('jobs')[Symbol.asyncIterator]().next(), {
      code: 'ERR_STORE_REFUSED',
      message: 'cannot get the Lease shop/jobs: self-signed',
    });
  }
});

test('without a logger, an API server that has never answered is reported once', async (t) => {
  const printed = t.mock.method(process, 'emitWarning', () => undefined);
  const store = kubernetes(
    reading(() => Promise.reject(new Error('ECONNREFUSED'))),
    { namespace: 'shop' },
  );
  for (const office of ['jobs', 'mail']) store.leader(office);
  await turn();
  await store.close();
  assert.equal(printed.mock.callCount(), 1);
  assert.match(String(printed.mock.calls[0]?.arguments[0]), /ECONNREFUSED; nobody leads/);
});

test('wrong arguments are refused at the call', () => {
  const never = () => new Promise<object>(() => undefined);
  const api = {
    readNamespacedLease: never,
    createNamespacedLease: never,
    replaceNamespacedLease: never,
  };
  const store = kubernetes(api, { namespace: 'shop' });
  assert.throws(() => kubernetes({} as LeaseApi, { namespace: 'shop' }), /CoordinationV1Api/);
  assert.throws(() => kubernetes(api, undefined as never), /namespace must be/);
  assert.throws(() => store.lead('Nightly jobs'), /office must be a Kubernetes name/);
  assert.throws(() => store.lead('jobs', { ttlMs: 15 }), /2000 or more/);
  assert.throws(() => store.lead('jobs', { ttl: 15 } as never), /no option 'ttl'/);
});

test('after an answer with Retry-After, nothing is sent for that long', async () => {
  const clock = new VirtualClock();
  const sentAt: number[] = [];
  const busy = Object.assign(new Error('busy'), { code: 429, headers: { 'retry-after': '30' } });
  const leases = new Leases(
    reading(() => {
      sentAt.push(clock.now());
      return Promise.reject(busy);
    }),
    'shop',
    clock,
  );
  const random = new SeededRandom(1);
  const store = new Kubernetes({ leases, clock, random, today: () => 0, onProblem: () => 0 });
  const locked = store.withLock('jobs', () => assert.fail('it leads'));
  do await turn();
  while (sentAt.length < 3 && clock.runNext());
  assert.deepEqual(
    sentAt.map((at) => Math.round(at - sentAt[0]!)),
    [0, 30_000, 60_000],
  );
  await assert.rejects(leases.read('jobs', { timeoutMs: 2_000 }), /asked for no requests/);
  await Promise.all([assert.rejects(locked, { code: 'ERR_CLOSED' }), store.close()]);
});

test('a client before version 1.0 is refused by name, also behind a wrapper', async () => {
  const notFound = Object.assign(new Error('failed'), { statusCode: 404, response: {} });
  const read = (name: unknown, namespace?: unknown, pretty?: unknown) =>
    Promise.reject(Object.assign(notFound, { request: [name, namespace, pretty] }));
  const message = /@kubernetes\/client-node is too old/;
  assert.throws(() => kubernetes(reading(read), { namespace: 'shop' }), { message });
  const wrapped = kubernetes(
    reading((...given) => read(...given)),
    { namespace: 'shop' },
  );
  await assert.rejects(
    wrapped.withLock('jobs', () => 1),
    { code: 'ERR_STORE_REFUSED', message },
  );
});
