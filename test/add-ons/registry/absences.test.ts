import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { dialReset } from '../../../src/runtime/network/transport.ts';
import { slow } from '../../support/slow.ts';
import { called, listed, withFleet } from './fleet.ts';

test('a cut-off reader that leaves the network drops the instances that it has kept', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway }) => {
    world.partition([[gateway.node]]);
    await world.until(() => gateway.db.members().length === 1);
    await world.sleep(1_000);
    assert.deepEqual(listed(gateway), ['n2']);
    gateway.network.leave();
    await world.sleep(10);
    assert.deepEqual(listed(gateway), []);
  }));

slow('the only instance gets calls however long it is silent, until another has replaced it', () =>
  withFleet({ gateways: 2, backends: 1 }, async ({ world, gateway, backend }) => {
    world.partition([[backend.node]]);
    await world.sleep(80_000);
    gateway.orders.register({ name: 'brief' });
    await gateway.orders.withdraw();
    assert.deepEqual([listed(gateway), await called(gateway.orders)], [[], ['n3']]);
    gateway.orders.register({ name: 'n1' });
    await world.sleep(60_000);
    await gateway.orders.withdraw();
    await assert.rejects(called(gateway.orders), { code: 'ERR_TIMEOUT' });
  }),
);

test('a reader that begins to fail open finds the closed port of an instance that was silent', () =>
  withFleet({ gateways: 2, backends: 1 }, async ({ world, gateway, backend }) => {
    backend.node.pause(60_000);
    await world.sleep(15_000);
    backend.node.crash();
    const open = registry(gateway.network, 'orders', json(), { failOpen: true });
    assert.equal(open.list().length, 1);
    await world.sleep(500);
    assert.deepEqual(open.list(), []);
  }));

test('a call of a member that is still joining says so', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    await backend.db.joinNetwork('depot');
    await world.sleep(500);
    backend.node.pause(3_000);
    const depot = await gateway.db.joinNetwork('depot', { waitForSync: false });
    await assert.rejects(
      registry(depot, 'stock', json()).run(() => 1),
      /is still joining/,
    );
  }));

slow(
  'an instance that has returned from a failure is still there to fail open a minute later',
  () =>
    withFleet({ gateways: 0, backends: 2 }, async ({ world, backend: reader, backends }) => {
      await world.spawn();
      const { name, node, orders } = backends[1]!;
      node.pause(15_000);
      await world.sleep(20_000);
      orders.register({ name }, { check: () => false });
      await world.sleep(60_000);
      await reader.orders.withdraw();
      assert.deepEqual(await called(reader.orders), [name]);
    }),
);

test('a killed instance leaves a list that fails open as soon as a strict one', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const open = registry(gateway.network, 'orders', json(), { failOpen: true });
    const lengths: number[] = [];
    gateway.orders.subscribe(() => lengths.push(open.list().length));
    backend.node.crash();
    await world.sleep(500);
    assert.deepEqual(lengths, [1, 0]);
  }));

test('a lone reader drops a killed instance whose port took one more connection', (t) =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const { transport } = gateway.node.runtime;
    const dial = transport.dial.bind(transport);
    const dials = t.mock.method(transport, 'dial');
    dials.mock.mockImplementationOnce((to, handlers) =>
      dial(to, { ...handlers, onClose: () => handlers.onClose(dialReset(to, undefined)) }),
    );
    backend.node.crash();
    await world.sleep(500);
    assert.ok(dials.mock.callCount() > 0);
    assert.deepEqual(listed(gateway), []);
  }));

test('reads beside a silent instance get the same list, and send nothing', () =>
  withFleet({ gateways: 2, backends: 1 }, async ({ world, gateway, backend }) => {
    const open = registry(gateway.network, 'orders', json(), { failOpen: true });
    backend.node.pause(60_000);
    await world.until(() => listed(gateway).length === 0);
    const before = world.trace.packetCount;
    assert.equal(new Set(Array.from({ length: 100 }, () => open.list())).size, 1);
    await world.sleep(10);
    assert.ok(world.trace.packetCount - before < 20);
  }));

test('an instance whose check fails is called with its latest value', () =>
  withFleet({ gateways: 0, backends: 1 }, async ({ backend: { orders } }) => {
    for (const name of ['old', 'new']) orders.register({ name }, { check: () => false });
    assert.deepEqual(await called(orders), ['new']);
  }));

slow('a list is right after more changes at once than a watch can hold', () =>
  withFleet({ gateways: 1, backends: 0 }, async ({ world, gateway }) => {
    const table = gateway.network.table('registry:1:orders', json());
    table.set('n1', { name: 'n1' });
    await world.until(() => listed(gateway).length === 1);
    for (let count = 0; count < 70_000; count += 1) {
      table.set('other', count);
      if (count === 100) table.delete('n1');
    }
    await world.sleep(100);
    assert.deepEqual(listed(gateway), []);
    table.set('n1', { name: 'back' });
    await world.sleep(100);
    assert.deepEqual(listed(gateway), ['back']);
  }),
);

test('a recovered instance keeps its failing entry for a moment, however rare its checks are', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const failing = gateway.network.table('registry-failing:1:orders', json());
    let checks = 0;
    backend.orders.register({ name: 'n2' }, { check: () => (checks += 1) > 1, intervalMs: 10_000 });
    await world.sleep(11_000);
    assert.deepEqual([listed(gateway), failing.has('n2')], [['n2'], true]);
    await world.sleep(5_000);
    assert.deepEqual([listed(gateway), failing.has('n2')], [['n2'], false]);
  }));
