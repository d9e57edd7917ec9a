// The option waitMs of withLock(), and the warning for a nested call, on both stores in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Etcd } from '../../../src/coordination/etcd/index.ts';
import { Kubernetes } from '../../../src/coordination/kubernetes/index.ts';
import { lockWarnings } from '../../../src/coordination/leadership/index.ts';
import type { GossipError } from '../../../src/runtime/index.ts';
import { silentLogger, sleep } from '../../../src/runtime/index.ts';
import type { VirtualClock } from '../../../src/simulator/index.ts';
import { AWAY, VirtualStore } from '../../support/etcd/virtual-store.ts';
import { Election } from '../../support/kubernetes/election.ts';
import { passTime } from '../../support/pass-time.ts';

type Store = Etcd | Kubernetes;

interface Server {
  readonly clock: VirtualClock;
  /** Opens another store, whose warnings go to `printed`. */
  readonly open: (printed?: string[]) => Store;
  readonly fail: (how: 'error' | 'silence') => void;
}

const warningsTo = (printed: string[]) => lockWarnings(null, (text) => printed.push(text));

function etcdServer(): Server {
  const server = new VirtualStore();
  return {
    clock: server.clock,
    open: (printed = []) => new Etcd(server.parts, warningsTo(printed)),
    fail: (how) => (server.fault = () => (how === 'error' ? AWAY : 'silent')),
  };
}

function kubernetesServer(): Server {
  const election = new Election();
  const client = election.connect('a');
  return {
    clock: election.clock,
    open: (printed = []) => new Kubernetes(client.parts, warningsTo(printed)),
    fail: (how) => (client.fault = () => (how === 'error' ? 503 : 'lost')),
  };
}

/** Asks for the lock `jobs`. @returns a function that says how the call has ended, and after how many whole seconds */
function ask(clock: VirtualClock, store: Store, waitMs: number, workMs = 0): () => string {
  const since = clock.now();
  let outcome = 'pending';
  const note = (text: string): void => {
    outcome = `${text} after ${Math.floor((clock.now() - since) / 1_000)} s`;
  };
  store
    .withLock('jobs', ({ signal }) => sleep(clock, workMs, signal), { waitMs })
    .then(
      () => note('done'),
      (error: unknown) => {
        const { code, fields } = error as GossipError;
        note(fields['isTaken'] === true ? `${code} taken` : code);
      },
    );
  return () => outcome;
}

for (const [name, start] of Object.entries({ etcd: etcdServer, Kubernetes: kubernetesServer })) {
  // @shows work-8
  test(`on ${name}, waitMs ends the wait for a lock that is taken, and never the work`, async () => {
    const { clock, open } = start();
    const [own, other] = [open(), open()];
    const holder = ask(clock, own, 0, 20_000);
    await passTime(clock, 100);
    // The later calls of a store stand in line behind its first.
    const waiters = [
      ask(clock, own, 0),
      ask(clock, open(), 0),
      ...[7_000, 0, 3_000, 9_000].map((waitMs) => ask(clock, other, waitMs)),
    ];
    await passTime(clock, 21_000);
    assert.equal(holder(), 'done after 20 s');
    assert.deepEqual(
      waiters.map((outcome) => outcome()),
      [0, 0, 7, 0, 3, 9].map((seconds) => `ERR_TIMEOUT taken after ${seconds} s`),
    );
    assert.equal(clock.pendingCount, 0);
  });

  test(`on ${name}, a call gets a lock that is released within its waitMs, however short`, async () => {
    const { clock, open } = start();
    ask(clock, open(), 0.001, 500);
    await passTime(clock, 100);
    const waiter = ask(clock, open(), 600, 5_000);
    await passTime(clock, 6_000);
    assert.equal(waiter(), 'done after 5 s');
  });

  test(`on ${name}, waitMs also ends the wait for a store that fails or is silent`, async () => {
    const outcomes: string[] = [];
    for (const how of ['error', 'silence'] as const) {
      const { clock, open, fail } = start();
      fail(how);
      const calls = [0, 2_000].map((waitMs) => ask(clock, open(), waitMs));
      await passTime(clock, 10_000);
      outcomes.push(...calls.map((outcome) => outcome()));
    }
    assert.deepEqual(
      outcomes,
      [0, 2, 5, 3].map((seconds) => `ERR_TIMEOUT after ${seconds} s`),
    );
  });

  test(`on ${name}, a call in line does not take a failing store for a taken lock`, async () => {
    const outcomes: string[] = [];
    for (const how of ['error', 'silence'] as const) {
      const { clock, open, fail } = start();
      const store = open();
      fail(how);
      const calls = [9_000, 0, 1_000].map((waitMs) => ask(clock, store, waitMs));
      await passTime(clock, 20_000);
      outcomes.push(...calls.slice(1).map((outcome) => outcome()));
    }
    assert.deepEqual(
      outcomes,
      [0, 1, 5, 2].map((seconds) => `ERR_TIMEOUT after ${seconds} s`),
    );
  });

  test(`on ${name}, calls in line for a silent store all end after the time of one try`, async () => {
    const { clock, open, fail } = start();
    const store = open();
    fail('silence');
    const calls = [0, 0, 0].map((waitMs) => ask(clock, store, waitMs));
    await passTime(clock, 20_000);
    for (const outcome of calls) assert.equal(outcome(), 'ERR_TIMEOUT after 5 s');
  });

  test(`on ${name}, of two calls that try a free lock together, the second finds it taken`, async () => {
    const { clock, open } = start();
    const store = open();
    const calls = [0, 0].map((waitMs) => ask(clock, store, waitMs, 2_000));
    await passTime(clock, 5_000);
    assert.deepEqual(
      calls.map((outcome) => outcome()),
      ['done after 2 s', 'ERR_TIMEOUT taken after 0 s'],
    );
  });

  test(`on ${name}, a timeout carries the store's error, and a wrong waitMs is refused`, async () => {
    const { clock, open, fail } = start();
    const printed: string[] = [];
    fail('error');
    const rejected = assert.rejects(
      open(printed).withLock('jobs', () => 1, { waitMs: 0 }),
      ({ message, cause }: Error) => message.includes('not answered') && cause instanceof Error,
    );
    await passTime(clock, 100);
    await rejected;
    assert.match(printed.join(), /cannot get jobs until the store answers/);
    for (const waitMs of [-1, NaN, '5', null, 2 ** 40]) {
      const locked = open().withLock('jobs', () => 1, { waitMs: waitMs as never });
      await assert.rejects(locked, { code: 'ERR_ARGUMENT_INVALID', message: /waitMs must be/ });
    }
  });

  // @shows work-9
  test(`on ${name}, a lock that is requested inside its own work raises one warning`, async () => {
    for (const isSameStore of [true, false]) {
      const { clock, open } = start();
      const printed: string[] = [];
      const outer = open(printed);
      const inner = isSameStore ? outer : open(printed);
      const elsewhere = kubernetesServer().open(printed);
      let waiter = (): string => 'not asked';
      const locked = outer.withLock('jobs', async () => {
        await sleep(clock, 10);
        await elsewhere.withLock('other', () => (waiter = ask(clock, inner, 9_000)));
        await sleep(clock, 10_000);
      });
      await passTime(clock, 11_000);
      await locked;
      assert.equal(waiter(), 'ERR_TIMEOUT taken after 9 s');
      assert.equal(printed.length, 1);
      assert.match(printed.join(), /the lock jobs inside that lock's own work/);
    }
  });

  test(`on ${name}, no warning comes from a call beside the work, after it, or for a lock of the same name elsewhere`, async () => {
    const { clock, open } = start();
    const printed: string[] = [];
    const [store, elsewhere] = [open(printed), kubernetesServer().open(printed)];
    let later = (): string => 'not asked';
    const first = store.withLock('jobs', async () => {
      await elsewhere.withLock('jobs', () => undefined);
      void sleep(clock, 8_000).then(() => (later = ask(clock, store, 0)));
      await sleep(clock, 1_000);
    });
    await passTime(clock, 100);
    const beside = ask(clock, store, Infinity, 10_000);
    await passTime(clock, 16_000);
    await first;
    assert.match(`${beside()}, ${later()}`, /^done.*ERR_TIMEOUT taken/);
    assert.deepEqual(printed, []);
  });
}

test('a logger gets the warning for a nested call', () => {
  const logged: unknown[] = [];
  const logger = { ...silentLogger, warn: (fields: object) => void logged.push(fields) };
  lockWarnings(logger, (text) => assert.fail(text)).nested('jobs');
  assert.deepEqual(logged, [{ code: 'WARN_USAGE', lock: 'jobs' }]);
});

/** An election whose leader has just crashed. Its date is wrong by `dateOffsetMs`. */
async function afterCrash(dateOffsetMs: number): Promise<Election> {
  const election = new Election();
  const holder = election.stand('a', dateOffsetMs);
  await election.pass(1);
  holder.fault = () => 'lost';
  holder.stop();
  return election;
}

test("on Kubernetes, a new process that tries once gets a crashed holder's lock", async () => {
  const election = await afterCrash(0);
  const { clock } = election;
  const early = ask(clock, election.connect('b').store, 0);
  await election.pass(60);
  const late = ask(clock, election.connect('c').store, 0);
  await election.pass(20);
  assert.deepEqual([early(), late()], ['ERR_TIMEOUT taken after 0 s', 'done after 15 s']);
});

test("on Kubernetes, the tries of one store add up to a crashed holder's ttl, whatever its date", async () => {
  const election = await afterCrash(3_600_000);
  const { store } = election.connect('b');
  const outcomes: string[] = [];
  for (let tries = 0; tries < 3; tries += 1) {
    const outcome = ask(election.clock, store, 0);
    await election.pass(10);
    outcomes.push(outcome());
  }
  const taken = 'ERR_TIMEOUT taken after 0 s';
  assert.deepEqual(outcomes, [taken, taken, 'done after 0 s']);
});

test('on Kubernetes, a holder whose date is behind keeps its lock, and the try ends at its next renewal', async () => {
  const election = new Election();
  const holder = election.stand('a', -3_600_000);
  await election.pass(1);
  const outcome = ask(election.clock, election.connect('b').store, 0);
  await election.pass(20);
  assert.match(outcome(), /^ERR_TIMEOUT taken after [2-4] s/);
  assert.ok(holder.leads());
});
