// The rules of an election in virtual time. leaders/ has the tests with a real API server.
import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';

import { Campaign } from '../../../src/coordination/kubernetes/campaign.ts';
import type { LeaseApi } from '../../../src/coordination/kubernetes/index.ts';
import { Kubernetes, kubernetes } from '../../../src/coordination/kubernetes/index.ts';
import { Leases } from '../../../src/coordination/kubernetes/leases.ts';
import { SeededRandom, sleep } from '../../../src/runtime/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { Election, reading } from '../../support/kubernetes/election.ts';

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

test('brief refusals do not add up across an outage or a term', async () => {
  const { election, b } = await twoCandidates();
  for (const [status, seconds] of [
    [403, 5],
    [503, 20],
    [403, 5],
  ] as const) {
    b.fault = () => status;
    await election.pass(seconds);
  }
  assert.equal(b.error, null);

  const alone = new Election();
  const c = alone.stand('c');
  await alone.pass(1);
  for (const round of [1, 2]) {
    // The term runs out after 10 s, and the campaign meets the refusal afterwards.
    c.fault = () => 403;
    await alone.pass(16);
    c.fault = () => null;
    await alone.pass(30);
    assert.deepEqual([c.error, c.terms.length], [null, round + 1]);
  }
});

test('of two candidates that find the office free at once, one leads and the other waits', async () => {
  const election = new Election();
  const [a, b] = [election.stand('a'), election.stand('b')];
  await election.pass(1);
  assert.deepEqual(
    [a.requests, b.requests],
    [
      ['get', 'create'],
      ['get', 'create'],
    ],
  );
  assert.deepEqual([a.leads(), b.terms, b.error], [true, [], null]);
});

test('a renewal costs one request and a release two; a candidate that never led ends with none', async () => {
  const { election, a, b } = await twoCandidates();
  a.requests.length = 0;
  await election.pass(6);
  assert.deepEqual(a.requests.splice(0), ['update', 'update', 'update']);
  b.requests.length = 0;
  b.stop();
  a.stop();
  await election.pass(1);
  assert.deepEqual([a.requests, b.requests], [['get', 'update'], []]);
});

test('each end of the loop body frees the office, and leaves no listener behind', async () => {
  const election = new Election();
  const stop = new AbortController();
  const candidacy = { office: 'jobs', as: 'a', ttlMs: 15_000 };
  const terms = new Campaign(election.connect('a').parts, candidacy).terms(stop.signal);
  await terms.next();
  const next = terms.next();
  await election.pass(1);
  assert.equal(election.lease?.spec['holderIdentity'], '');
  await election.pass(5);
  await next;
  await terms.return();
  assert.deepEqual(getEventListeners(stop.signal, 'abort'), []);
});

test('a campaign that is stopped as it wins releases the Lease, and leaves no timer', async () => {
  const election = new Election();
  const a = election.stand('a');
  a.fault = (verb) => {
    if (verb === 'create') a.stop();
    return null;
  };
  await election.pass(1);
  assert.deepEqual([a.terms, election.lease?.spec['holderIdentity']], [[], '']);
  assert.equal(election.clock.pendingCount, 0);
});

test('a renewal that meets conflicts is reported and tried again, and the term goes on', async () => {
  const { election, a } = await twoCandidates();
  a.fault = (verb) => (verb === 'update' ? 409 : null);
  await election.pass(2);
  a.fault = () => null;
  await election.pass(20);
  assert.match(a.problems.join(), /the Lease jobs keeps changing$/);
  assert.deepEqual([a.terms.length, a.leads()], [1, true]);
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
  assert.throws(() => kubernetes(api, { namespace: 'shop', log: 1 } as never), /no option 'log'/);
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

test('a short lease names a second more, because Go can count from a second too early', async () => {
  for (const [ttlMs, seconds] of [
    [2_000, 3],
    [3_000, 3],
    [15_000, 15],
  ] as const) {
    const election = new Election();
    const terms = election.connect('a', 0).store.lead('jobs', { as: 'a', ttlMs });
    void terms[Symbol.asyncIterator]().next();
    await election.pass(1);
    assert.equal(election.lease?.spec['leaseDurationSeconds'], seconds);
  }
});

test('an API server whose every address refuses the connection is reported with those reasons', async (t) => {
  const printed = t.mock.method(process, 'emitWarning', () => undefined);
  const cause = new AggregateError([
    new Error('refused at ::1'),
    new Error('refused at 127.0.0.1'),
  ]);
  const api = reading(() => Promise.reject(new TypeError('fetch failed', { cause })));
  {
    await using store = kubernetes(api, { namespace: 'shop' });
    store.leader('jobs');
    await turn();
  }
  assert.match(String(printed.mock.calls[0]?.arguments[0]), /: refused at ::1; refused at 127/);
});
