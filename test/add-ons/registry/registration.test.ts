import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json, utf8 } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import type { Replica, Target } from './fleet.ts';
import { listed, listsOf, msUntil, replicaOf, withFleet } from './fleet.ts';

const PAIR = { gateways: 1, backends: 1 };

function stateOf({ db }: Pick<Replica, 'db'>): unknown {
  return db.node.reports().find(({ kind }) => kind === 'instance')?.['state'];
}

const FAILURES: [how: string, state: string, fail: () => unknown][] = [
  ['gives false', 'check failed', () => Promise.resolve(false)],
  ['gives a response that is not ok', 'check failed', () => ({ ok: false, status: 503 })],
  ['gives a response of node:http with 503', 'check failed', () => ({ statusCode: 503 })],
  ['throws', 'check threw', () => assert.fail('no database')],
  ['rejects', 'check threw', () => Promise.reject(new Error('no database'))],
  ['hangs', 'check timed out', () => new Promise(() => undefined)],
];

for (const [how, state, fail] of FAILURES) {
  // @shows discovery-5
  test(`an instance is left out while its check ${how}`, () => {
    let isSick = false;
    const register = () => ({ check: () => (isSick ? fail() : undefined) });
    return withFleet({ ...PAIR, register }, async ({ world, gateway, backend }) => {
      const lists = listsOf(gateway);
      isSick = true;
      assert.ok((await msUntil(world, () => lists.length === 2)) < 2_100);
      await world.sleep(5_000);
      assert.equal(stateOf(backend), state);
      isSick = false;
      assert.ok((await msUntil(world, () => lists.length === 3)) < 1_100);
      assert.deepEqual(lists, ['n2', '', 'n2']);
      assert.equal(backend.warnings.length, state === 'check failed' ? 0 : 1);
    });
  });
}

test('a check that passes too late is aborted, and does not list the instance', () =>
  withFleet(PAIR, async ({ world, gateway, backend }) => {
    const signals: AbortSignal[] = [];
    const check = ({ signal }: { signal: AbortSignal }) => (signals.push(signal), world.sleep(300));
    backend.orders.register({ name: 'n2' }, { check, timeoutMs: 200 });
    const lists = listsOf(gateway);
    await world.sleep(2_500);
    assert.deepEqual(lists, ['n2', '']);
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [true, true, true],
    );
  }));

test('replacing the value often neither interrupts the listing nor hides a hanging check', () =>
  withFleet(PAIR, async ({ world, gateway, backend }) => {
    const lists = listsOf(gateway);
    const replace = async (check: () => unknown): Promise<void> => {
      for (let load = 0; load < 30; load += 1) {
        backend.orders.register({ name: `load ${load}` }, { check });
        await world.sleep(100);
      }
    };
    await replace(() => world.sleep(300));
    assert.deepEqual([lists.includes(''), lists.at(-1)], [false, 'load 29']);
    await replace(() => new Promise(() => undefined));
    assert.equal(lists.at(-1), '');
  }));

test('a member is listed only once it is ready, and its first check has passed', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const gateway = await replicaOf(world.node('n1'));
    const { db } = await world.spawn();
    const network = await db.joinNetwork('shop', { waitForSync: false });
    const orders = registry(network, 'orders', json<Target>());
    orders.register({ name: 'new' });
    const mail = registry(network, 'mail', utf8());
    mail.register('here', { check: () => world.sleep(500) });
    assert.deepEqual([stateOf({ db }), orders.list()], ['joining', []]);
    await network.ready();
    assert.ok((await msUntil(world, () => listed(gateway).length === 1)) < 50);
    assert.deepEqual(mail.list(), []);
    assert.equal(await mail.waitForInstance(), 'here');
  });
});

test('drain() withdraws at once, and resume() returns', () =>
  withFleet(PAIR, async ({ gateway, backend }) => {
    backend.db.drain();
    assert.deepEqual([listed(backend), stateOf(backend)], [[], 'draining']);
    await backend.network.flush();
    assert.deepEqual(listed(gateway), []);
    backend.db.resume();
    await backend.network.flush();
    assert.deepEqual(listed(gateway), ['n2']);
  }));

test('an instance ends with a leave of its network, and returns with the next join', () =>
  withFleet(PAIR, async ({ world, gateway, backend }) => {
    const lists = listsOf(gateway);
    backend.network.leave();
    await world.sleep(1_000);
    assert.deepEqual([listed(backend), stateOf(backend)], [[], 'left']);
    await backend.db.joinNetwork('shop');
    await world.sleep(1_000);
    assert.deepEqual([lists, backend.warnings], [['n2', '', 'n2'], []]);
  }));

test("the latest handle's registration holds, and closing another handle leaves it listed", () => {
  let oldChecks = 0;
  const register = () => ({ check: () => (oldChecks += 1) });
  return withFleet({ ...PAIR, register }, async ({ world, gateway, backend }) => {
    const lists = listsOf(gateway);
    const reloaded = registry(backend.network, 'orders', json<Target>());
    reloaded.register({ name: 'reloaded' });
    oldChecks = 0;
    await backend.orders.close();
    await world.sleep(3_000);
    assert.deepEqual([lists, oldChecks], [['n2', 'reloaded'], 0]);
    await reloaded.close();
    assert.deepEqual([listed(gateway), backend.db.node.reports()], [[], []]);
  });
});

test('a write that the table refuses is reported, and tried again', () =>
  withFleet(
    { ...PAIR, config: { limits: { maxBytes: 100_000 } } },
    async ({ world, gateway, backend }) => {
      const filler = backend.network.table('filler', utf8());
      filler.set('key', 'x'.repeat(90_000));
      const mail = registry(backend.network, 'mail', utf8());
      mail.register('x'.repeat(20_000), { check: () => Promise.resolve(), intervalMs: 60_000 });
      await world.sleep(100);
      assert.match(backend.warnings.join(), /WARN_LIMIT registry: the table of mail has refused/);
      filler.delete('key');
      await registry(gateway.network, 'mail', utf8()).waitForInstance({ timeoutMs: 2_000 });
    },
  ));

for (const [how, excess] of [
  ['are full', 0],
  ['are over their limit', 5_000],
] as const) {
  test(`an instance fails its check and recovers while the tables ${how}, and a cache takes all room`, () =>
    withFleet(
      { ...PAIR, config: { limits: { maxBytes: 10_000 } } },
      async ({ world, gateway, backend }) => {
        let passes = true;
        backend.orders.register({ name: backend.name }, { check: () => passes, intervalMs: 100 });
        const open = registry(gateway.network, 'orders', json<Target>(), { failOpen: true });
        const [strictLists, openLists] = [listsOf(gateway), listsOf({ ...gateway, orders: open })];
        const cache = backend.network.table('cache', utf8());
        const fillUp = (): void =>
          assert.throws(
            () => {
              for (;;) cache.set(`${cache.size}`, '');
            },
            { code: 'ERR_TABLES_FULL' },
          );
        // Neither member knows of the other's write yet, so together they exceed the limit.
        gateway.network.table('cache', utf8()).set('theirs', 'x'.repeat(excess));
        cache.set('ours', 'x'.repeat(9_800));
        for (const result of [false, true, false, true]) {
          fillUp();
          passes = result;
          await world.sleep(500);
          fillUp();
          await world.sleep(4_000);
        }
        assert.deepEqual([strictLists, openLists], [['n2', '', 'n2', '', 'n2'], ['n2']]);
        assert.doesNotMatch(backend.warnings.join(), /registry:.* has refused/);
      },
    ));
}

test('an instance whose check fails cannot grow its value past the limit of the tables', () =>
  withFleet({ ...PAIR, config: { limits: { maxBytes: 10_000 } } }, async ({ world, backend }) => {
    backend.orders.register({ name: backend.name }, { check: () => false });
    await world.sleep(100);
    backend.orders.register({ name: 'x'.repeat(20_000) }, { check: () => true });
    await world.until(() => stateOf(backend) === 'write refused', { withinMs: 10_000 });
  }));
