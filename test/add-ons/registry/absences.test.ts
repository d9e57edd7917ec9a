import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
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

test('the only instance gets calls however long it is silent', () =>
  withFleet({ gateways: 2, backends: 1 }, async ({ world, gateway, backend }) => {
    world.partition([[backend.node]]);
    await world.sleep(80_000);
    assert.deepEqual([listed(gateway), await called(gateway.orders)], [[], ['n3']]);
  }));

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
