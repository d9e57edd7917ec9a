import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { utf8 } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { listed, listsOf, replicaOf, withFleet } from './fleet.ts';

// @shows discovery-1
test('a stop runs its callback a second after all readers have dropped its instances', () =>
  withFleet({ gateways: 2, backends: 2 }, async ({ world, gateways, backend }) => {
    registry(backend.network, 'mail', utf8()).register('here');
    const mail = registry(gateways[1]!.network, 'mail', utf8());
    await mail.waitForInstance();
    let droppedAt = Infinity;
    for (const service of [mail, ...gateways.map(({ orders }) => orders)])
      service.subscribe(() => (droppedAt = world.now));
    const since = world.now;
    await backend.db.stop(() => {
      assert.deepEqual([...gateways.map(listed), mail.list()], [['n4'], ['n4'], []]);
      assert.ok(droppedAt > since && world.now - droppedAt >= 1_000);
    });
    assert.ok(world.now - since < 2_000);
    assert.deepEqual(backend.warnings, []);
  }));

// @shows discovery-2
test('a stopping instance does not return, even if the program resumes or registers', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const lists = listsOf(gateway);
    await backend.db.stop(async () => {
      backend.db.resume();
      backend.orders.register({ name: 'again' }, { check: () => true });
      await world.sleep(3_000);
    });
    await world.sleep(3_000);
    assert.deepEqual(lists, ['n2', '']);
  }));

test('a stop does not wait if no request can come', async () => {
  await withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    backend.db.drain();
    await world.sleep(1_100);
    for (const { db } of [backend, gateway]) {
      const since = world.now;
      await db.stop(() => assert.equal(world.now, since));
    }
  });
  await simulate({ nodes: 1 }, async (world) => {
    const alone = await replicaOf(world.node('n1'));
    alone.orders.register({ name: 'n1' });
    const since = world.now;
    await alone.db.stop(() => assert.equal(world.now, since));
  });
});

slow('a frozen reader delays a stop only until it is a suspect', () =>
  withFleet({ gateways: 2, backends: 2 }, async ({ world, gateway, gateways, backend }) => {
    gateway.node.pause(60_000);
    const since = world.now;
    await backend.db.stop(() => {
      assert.deepEqual(listed(gateways[1]!), ['n4']);
      assert.ok(world.now - since <= 3_000);
    });
  }),
);

test('withdraw() warns instead of rejecting if a reader does not confirm in time', () =>
  withFleet(
    { gateways: 1, backends: 1, config: { probe: { intervalMs: false } } },
    async ({ world, gateway, backend }) => {
      gateway.node.pause(5_000);
      const since = world.now;
      await backend.orders.withdraw();
      assert.equal(Math.round(world.now - since), 3_000);
      assert.match(backend.warnings.join(), /^WARN_LIMIT .*may still send it requests/);
    },
  ));

slow('members that all stop at once neither wait long nor warn', () =>
  withFleet({ gateways: 2, backends: 4 }, async ({ world, gateways, backends }) => {
    const [all, since] = [[...gateways, ...backends], world.now];
    await Promise.all(all.map(({ db }) => db.stop()));
    assert.ok(world.now - since < 3_000);
    assert.deepEqual(
      all.flatMap(({ warnings }) => warnings),
      [],
    );
  }),
);

test('a stop waits for a beforeStop listener for 5 s at most, and not past a close', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [slowOne, closed] = [
      await replicaOf(world.node('n1')),
      await replicaOf(world.node('n2')),
    ];
    for (const { db } of [slowOne, closed]) db.node.beforeStop(() => new Promise(() => undefined));
    const since = world.now;
    await Promise.all([closed.db.stop(), closed.db.close()]);
    assert.ok(world.now - since < 100);
    await slowOne.db.stop(() => assert.ok(Math.abs(world.now - since - 5_000) < 100));
    assert.match(slowOne.warnings.join(), /WARN_LISTENER a beforeStop listener is still running/);
  });
});
