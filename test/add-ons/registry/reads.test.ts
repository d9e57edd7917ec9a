import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json, utf8 } from '../../../src/index.ts';
import { slow } from '../../support/slow.ts';
import type { Target } from './fleet.ts';
import { listed, listsOf, names, withFleet } from './fleet.ts';

slow('pick() takes the instances in turn, also through a new handle for each request', () =>
  withFleet({ gateways: 1, backends: 3 }, ({ gateway, backends }) => {
    const pick = (): string => registry(gateway.network, 'orders', json<Target>()).pick()!.name;
    const picks = Array.from({ length: 6 }, pick);
    assert.deepEqual(picks.slice(0, 3).sort(), names(backends));
    assert.deepEqual(picks.slice(3), picks.slice(0, 3));
    assert.equal(registry(gateway.network, 'unknown', json()).pick(), undefined);
  }),
);

slow(
  'a retry avoids what was tried, and does not send more first tries to a failing instance',
  () =>
    withFleet({ gateways: 1, backends: 2 }, ({ gateway: { orders } }) => {
      const [bad, good] = orders.list() as [Target, Target];
      let firstTriesOnBad = 0;
      for (let request = 0; request < 10; request += 1) {
        if (orders.pick() !== bad) continue;
        firstTriesOnBad += 1;
        for (const except of [bad, { ...bad }, [bad], new Set([bad])].slice(0, 1 + (request % 4)))
          assert.equal(orders.pick({ except }), good);
      }
      assert.equal(firstTriesOnBad, 5);
      assert.equal(orders.pick({ except: [bad, good] }), undefined);
    }),
);

test('a list is built and decoded once, and is frozen', () =>
  withFleet({ gateways: 1, backends: 2 }, async ({ world, gateway, backend }) => {
    let decoded = 0;
    const plain = json<Target>();
    const decode = (bytes: Uint8Array): Target => ((decoded += 1), plain.decode(bytes));
    const orders = registry(gateway.network, 'orders', { ...plain, decode });
    const list = orders.list();
    assert.equal(orders.list(), list);
    assert.ok(Object.isFrozen(list) && Object.isFrozen(list[0]));
    backend.orders.register({ name: 'new' });
    await world.sleep(100);
    assert.deepEqual([orders.list()[0], decoded], [{ name: 'new' }, 3]);
    assert.equal(orders.list()[1], list[1]);
  }));

test('a subscription gets the list at once and after each change, until it is closed', () =>
  withFleet({ gateways: 1, backends: 2 }, async ({ world, gateway, backend }) => {
    const lists = listsOf(gateway);
    const stop = new AbortController();
    let calls = 0;
    gateway.orders.subscribe(() => (calls += 1), { signal: stop.signal });
    stop.abort();
    assert.deepEqual(lists, ['n2,n3']);
    await backend.orders.withdraw();
    for (const name of ['back', 'back']) {
      backend.orders.register({ name });
      await world.sleep(100);
    }
    await gateway.orders.close();
    await backend.orders.withdraw();
    assert.deepEqual([lists, calls], [['n2,n3', 'n3', 'back,n3'], 1]);
    assert.deepEqual(listed(gateway), ['n3']);
    assert.throws(() => gateway.orders.subscribe(() => 1), { code: 'ERR_CLOSED' });
  }));

test('waitForInstance() ends with the first instance, its timeout, or the node', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ gateway, backend }) => {
    assert.deepEqual(await gateway.orders.waitForInstance(), { name: 'n2' });
    const mail = registry(gateway.network, 'mail', utf8());
    const message = /waiting for an instance of mail/;
    await assert.rejects(mail.waitForInstance({ timeoutMs: 50 }), { code: 'ERR_TIMEOUT', message });
    const waiting = mail.waitForInstance();
    registry(backend.network, 'mail', utf8()).register('smtp://here');
    assert.equal(await waiting, 'smtp://here');

    const never = registry(gateway.network, 'none', utf8()).waitForInstance();
    await Promise.all([assert.rejects(never, { code: 'ERR_CLOSED' }), gateway.db.stop()]);
    assert.throws(() => mail.list(), { code: 'ERR_CLOSED' });
  }));

test('a value that the reader cannot decode is left out with a warning', () =>
  withFleet({ gateways: 1, backends: 2 }, async ({ world, gateway, backend }) => {
    registry(backend.network, 'orders', utf8()).register('{');
    await world.sleep(100);
    assert.deepEqual(listed(gateway), ['n3']);
    assert.match(gateway.warnings.join(), /^WARN_USAGE .*orders is left out.*cannot decode/);
  }));

slow("another member's write lists nothing, and cannot remove an instance for long", () =>
  withFleet({ gateways: 1, backends: 2 }, async ({ world, gateway }) => {
    const table = gateway.network.table('registry:1:orders', json());
    table.set('stranger', { name: 'stranger' });
    table.set('n2', { name: 'forged' });
    table.delete('n3');
    await world.sleep(1_000);
    assert.deepEqual(listed(gateway), ['n2', 'n3']);
  }),
);

test('an instance is written and read in format 1', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const sample = readFileSync('test/golden/registry-1.txt', 'utf8').trim();
    const [table, key, value] = sample.split(' ') as [string, string, string];
    assert.equal(gateway.network.table(table, utf8()).get(key), value);
    await backend.orders.close();
    backend.network.table(table, utf8()).set(key, value);
    await world.sleep(100);
    assert.deepEqual(listed(gateway), ['n2']);
  }));

test('each misuse of a registry throws its error code and changes nothing', () =>
  withFleet({ gateways: 1, backends: 1 }, ({ backend }) => {
    const { network, orders } = backend;
    const other = { name: 'other' };
    const misuses: [code: string, call: () => unknown][] = [
      ['ERR_NAME_INVALID', () => registry(network, '', json())],
      ['ERR_NAME_INVALID', () => registry(network, 'x'.repeat(201), json())],
      ['ERR_ARGUMENT_INVALID', () => registry(backend.db as never, 'orders', json())],
      ['ERR_ARGUMENT_INVALID', () => registry(network, 'orders', undefined as never)],
      ['ERR_ARGUMENT_INVALID', () => orders.subscribe(null as never)],
      ['ERR_TABLE_CODEC', () => orders.register({ name: 1n as never })],
      ['ERR_VALUE_TOO_LARGE', () => orders.register({ name: 'x'.repeat(2 ** 21) })],
      ['ERR_CONFIG_INVALID', () => orders.register(other, { check: true as never })],
      ['ERR_CONFIG_INVALID', () => orders.register(other, { check: () => true, intervalMs: 5 })],
    ];
    for (const [code, call] of misuses) assert.throws(call, { code });
    assert.deepEqual(listed(backend), ['n2']);
  }));
