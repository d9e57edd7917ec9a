import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { Service } from '../../../src/add-ons/registry/service.ts';
import { json } from '../../../src/index.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { slow } from '../../support/slow.ts';
import type { Replica } from './fleet.ts';
import { called, listed, listsOf, QUIET_MS, timerCount, withFleet } from './fleet.ts';

const ALONE = { gateways: 0, backends: 1 };
const PAIR = { gateways: 1, backends: 1 };
const CLOSED = { code: 'ERR_CLOSED' };

test("close() ends a handle's subscriptions and waits, and leaves those of another handle", () =>
  withFleet(ALONE, async ({ world, backend }) => {
    await backend.orders.withdraw();
    const orders: Replica['orders'] = registry(backend.network, 'orders', json());
    const [ended, kept] = [listsOf({ ...backend, orders }), listsOf(backend)];
    const { signal } = new AbortController();
    orders.subscribe(() => undefined, { signal });
    const waits = [orders.waitForInstance({ timeoutMs: 500 }), orders.run(() => 1)];
    await Promise.all([
      ...waits.map((it) => assert.rejects(it, { ...CLOSED, message: /handle/ })),
      orders.close(),
    ]);
    backend.orders.register({ name: 'back' });
    await world.sleep(1);
    assert.deepEqual([ended, kept, getEventListeners(signal, 'abort')], [[''], ['', 'back'], []]);
  }));

test('a closed handle reads the present list, and keeps no service open', () =>
  withFleet(PAIR, async ({ world, gateway, backend }) => {
    await gateway.orders.close();
    backend.orders.register({ name: 'new' });
    await world.sleep(100);
    assert.deepEqual([listed(gateway), gateway.db.node.reports()], [['new'], []]);
  }));

test('closing the handle that has registered ends the instance, although another stays open', () =>
  withFleet(PAIR, async ({ gateway, backend }) => {
    registry(backend.network, 'orders', json());
    await backend.orders.close();
    const kinds = backend.db.node.reports().map(({ kind }) => kind);
    assert.deepEqual([listed(gateway), kinds], [[], ['service']]);
  }));

for (const [what, end] of Object.entries<(backend: Replica) => unknown>({
  'a withdrawal': ({ orders }) => orders.withdraw(),
  'a registration without one': ({ name, orders }) => orders.register({ name }),
  'the start of a stop': ({ db, node }) => db.stop(() => node.sleep(500)),
  'a close of the node': ({ db }) => db.close(),
})) {
  test(`a check is aborted and runs no more after ${what}`, () =>
    withFleet(ALONE, async ({ world, backend }) => {
      const signals: AbortSignal[] = [];
      backend.orders.register(
        { name: 'n1' },
        { check: ({ signal }) => new Promise(() => signals.push(signal)), intervalMs: 100 },
      );
      const ending = end(backend);
      await world.sleep(50);
      assert.ok(signals[0]!.aborted);
      await Promise.all([ending, world.sleep(500)]);
      assert.deepEqual([signals.length, backend.warnings], [1, []]);
    }));
}

test("a close of the node ends a withdrawal's wait at once, and without a warning", () =>
  withFleet(PAIR, async ({ world, gateway, backend }) => {
    gateway.node.pause(1_000);
    const since = world.now;
    await Promise.all([backend.orders.withdraw(), backend.db.close()]);
    assert.deepEqual([world.now - since < 500, backend.warnings], [true, []]);
  }));

slow('nothing keeps a closed subscription or service in memory', () =>
  withFleet({ gateways: 2, backends: 1 }, async ({ world, gateway, backend }) => {
    const refs = new Map<string, WeakRef<object>>();
    const subscribe = (): void => {
      const listener = (): void => undefined;
      refs.set('listener', new WeakRef(listener));
      backend.orders.subscribe(listener).close();
    };
    const use = async (): Promise<void> => {
      const mail: Replica['orders'] = registry(gateway.network, 'mail', json());
      const service = Service.open(gateway.network, 'mail');
      refs.set('service', new WeakRef(service));
      service.removeUser();
      // A check, a failed member and an undecided silence each have a timer.
      mail.register({ name: 'sick' }, { check: () => false, intervalMs: 60_000 });
      await called(mail);
      world.partition([[backend.node]]);
      await world.until(() => gateway.db.members().length === 2);
      await world.sleep(5_000);
      await mail.close();
    };
    registry(backend.network, 'mail', json()).register({ name: 'n3' });
    subscribe();
    await use();
    await world.sleep(200);
    await new Promise(setImmediate);
    collectGarbage();
    assert.deepEqual(
      [...refs.keys()].filter((name) => refs.get(name)!.deref()),
      [],
    );
  }),
);

test('a call is not repeated once its service has closed, because the list may be stale', () =>
  withFleet({ gateways: 1, backends: 2 }, async ({ gateway: { orders } }) => {
    let tries = 0;
    const work = (): Promise<never> =>
      orders.close().then(() => assert.fail(`try ${(tries += 1)}`));
    await assert.rejects(orders.run(work, { retryIf: () => true }), /try 1/);
  }));

test('the retries of a refused write do not pile up', () =>
  withFleet(ALONE, async ({ world, backend }) => {
    const mail = registry(backend.network, 'mail', json());
    const before = timerCount(backend);
    mail.register('x'.repeat(2 ** 21), { check: () => true, intervalMs: 10 });
    await world.sleep(300);
    assert.match(backend.warnings.join(), /has refused/);
    assert.ok(timerCount(backend) - before < 10);
  }));

slow('a kill is noticed at once after a withdrawal and a new registration', () =>
  withFleet(PAIR, async ({ world, gateway, backend }) => {
    await backend.orders.withdraw();
    backend.orders.register({ name: 'back' });
    await world.sleep(QUIET_MS);
    backend.node.crash();
    await world.sleep(50);
    assert.deepEqual(listed(gateway), []);
  }),
);

slow('a leave of the network during a withdrawal raises no warning', () =>
  withFleet(PAIR, async ({ backend }) => {
    const withdrawal = backend.orders.withdraw();
    backend.network.leave();
    await withdrawal;
    assert.deepEqual(backend.warnings, []);
  }),
);

test('a member that reads its own instance lists it at once, and gives its own requests a second', () =>
  withFleet(ALONE, async ({ world, backend }) => {
    backend.orders.register({ name: 'new' });
    assert.deepEqual(listed(backend), ['new']);
    const since = world.now;
    await backend.orders.withdraw();
    assert.equal(Math.round(world.now - since), 1_000);
  }));

test('a leave of the cluster takes the instance off the lists at once', () =>
  withFleet(PAIR, async ({ world, gateway, backend }) => {
    const leaving = backend.db.leave();
    assert.deepEqual(listed(backend), []);
    await world.sleep(50);
    assert.deepEqual(listed(gateway), []);
    await leaving;
  }));

test('a check that withdraws its own instance leaves no timer', () =>
  withFleet(ALONE, async ({ backend }) => {
    await backend.orders.withdraw();
    const timersAfter = (result: unknown): number => {
      const check = (): unknown => (void backend.orders.withdraw(), result);
      backend.orders.register({ name: 'n1' }, { check });
      return timerCount(backend);
    };
    assert.equal(timersAfter(false), timersAfter(new Promise(() => undefined)));
  }));

test('a hedged call that outlives its node leaves no timer behind, and still gets its answer', (t) =>
  withFleet({ ...ALONE, checks: true }, async ({ world, backend }) => {
    t.mock.method(globalThis, 'fetch', () => world.sleep(500).then(() => new Response(null)));
    backend.orders.register({ name: 'n1', url: 'http://orders.test' });
    const call = backend.orders.fetch('/', { hedgeMs: 200 });
    await world.sleep(10);
    await backend.db.close();
    assert.equal((await call).status, 200);
  }));
