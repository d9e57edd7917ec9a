import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { quickOr, seedsUpTo, slow, slowAfterFirst, smallOr } from '../../support/slow.ts';
import type { Replica } from './fleet.ts';
import { listed, listsOf, msUntil, names, QUIET_MS, replicaOf, withFleet } from './fleet.ts';

function connectionCount({ db }: Pick<Replica, 'db'>): number {
  return Object.values(db.stats().tables.links).filter(({ isOpen }) => isOpen).length;
}

const killTest = slowAfterFirst();
for (const [gateways, backends, killed] of [
  [1, 1, 1],
  [1, 4, 4],
  [2, 4, 3],
  // More members than an instance keeps connections to, or writes to directly.
  [4, smallOr(30, 36), 1],
] as const) {
  // @shows discovery-3
  killTest(
    `${killed} of ${backends} quiet backends leave the list within half a second of a kill`,
    () =>
      withFleet({ gateways, backends }, async (fleet) => {
        await fleet.world.sleep(QUIET_MS);
        for (const { node } of fleet.backends.slice(0, killed)) node.crash();
        await fleet.world.sleep(500);
        for (const gateway of fleet.gateways)
          assert.deepEqual(listed(gateway), names(fleet.backends.slice(killed)));
      }),
  );
}

slow('a kill is noticed at once after the keys have changed, and all watchers are new', () =>
  withFleet(
    { gateways: 1, backends: 1, config: { encryption: { keys: ['07'.repeat(32)] } } },
    async ({ world, gateway, backend }) => {
      const successor = await replicaOf(await world.spawn());
      await gateway.db.stop();
      await successor.db.rotateKey({ revoke: false });
      await world.sleep(QUIET_MS);
      backend.node.crash();
      assert.ok((await msUntil(world, () => listed(successor).length === 0)) < 100);
    },
  ),
);

slow(
  'an instance opens eight connections in a cluster of any size, and others open none',
  async () => {
    await simulate({ nodes: smallOr(12, 30) }, async (world) => {
      const [backend, ...readers] = await Promise.all(world.nodes.map(replicaOf));
      backend!.orders.register({ name: 'n1' });
      await world.sleep(QUIET_MS);
      const opened = (): unknown => backend!.db.stats().tables.counters;
      const total = (): number => readers.reduce((sum, it) => sum + connectionCount(it), 0);
      const before = Object.entries(opened() as object).filter(([name]) =>
        name.startsWith('links.'),
      );
      await world.sleep(QUIET_MS);
      assert.deepEqual([connectionCount(backend!), total()], [8, 8]);
      assert.deepEqual({ ...(opened() as object), ...Object.fromEntries(before) }, opened());
      await backend!.orders.withdraw();
      await world.sleep(QUIET_MS);
      assert.equal(total(), 0);
    });
  },
);

const freezeTest = slowAfterFirst();
for (const frozenCount of [1, 4]) {
  freezeTest(
    `${frozenCount} of 4 frozen backends get no traffic while the reader hears another member`,
    () =>
      withFleet({ gateways: 2, backends: 4 }, async ({ world, gateway, backends }) => {
        const [frozen, others] = [backends.slice(0, frozenCount), backends.slice(frozenCount)];
        for (const { node } of frozen) node.pause(40_000);
        for (let ms = 0; ms < 39_000; ms += 200) {
          const suspects = frozen.filter(({ name }) => gateway.db.node.isSuspect(name));
          await world.sleep(200);
          assert.ok(!suspects.some(({ name }) => listed(gateway).includes(name)) || ms < 5_000);
          if (ms > 12_000) assert.deepEqual(listed(gateway), names(others));
        }
        await world.sleep(1_000);
        assert.ok((await msUntil(world, () => listed(gateway).length === 4)) < 5_000);
      }),
  );
}

// @shows discovery-4
test('a subscription reports a suspect, and its return before it is declared failed', () =>
  withFleet({ gateways: 2, backends: 1 }, async ({ world, gateway, backend }) => {
    const lists = listsOf(gateway);
    gateway.db.on('fail', () => assert.fail('it was declared failed'));
    const thawsAt = world.now + 3_500;
    backend.node.pause(3_500);
    await world.until(() => gateway.db.node.isSuspect('n3'));
    assert.ok((await msUntil(world, () => lists.length === 2)) < 100);
    await world.until(() => lists.length === 3);
    assert.deepEqual(lists, ['n3', '', 'n3']);
    assert.ok(world.now - thawsAt < 100);
  }));

slow('a list that is opened beside a suspect does not have it', () =>
  withFleet({ gateways: 2, backends: 2 }, async ({ world, gateway, backend }) => {
    await gateway.orders.close();
    backend.node.pause(3_500);
    await world.until(() => gateway.db.node.isSuspect('n3'));
    const lists = listsOf({ ...gateway, orders: registry(gateway.network, 'orders', json()) });
    await world.sleep(4_000);
    assert.deepEqual(lists, ['n4', 'n3,n4']);
  }),
);

const cutTest = slowAfterFirst();
for (const seed of seedsUpTo(3)) {
  // @shows discovery-12
  cutTest(`no list changes while a reader is cut off, or when it returns, seed ${seed}`, () =>
    withFleet({ seed, gateways: 2, backends: 4 }, async ({ world, gateway, gateways }) => {
      await world.sleep(quickOr(0, QUIET_MS));
      const lists = gateways.map(listsOf);
      world.partition([[gateway.node]]);
      await world.until(() => gateway.db.members().length === 1, { withinMs: 300_000 });
      await world.sleep(40_000);
      world.heal();
      await world.until(() => gateway.network.peers().length === 6);
      await world.sleep(5_000);
      assert.deepEqual(lists, [['n3,n4,n5,n6'], ['n3,n4,n5,n6']]);
    }),
  );
}

for (const cutMs of [11_000, 67_000]) {
  slow(`a distant reader that returns after ${cutMs} ms keeps the members that answer again`, () =>
    withFleet(
      { seed: 10, gateways: 2, backends: 4, network: { latencyMs: 20 } },
      async ({ world, gateway, gateways }) => {
        const lists = gateways.map(listsOf);
        // The heal falls at another point of the reader's pings each time.
        for (let count = 0; count < 3; count += 1) {
          world.partition([[gateway.node]]);
          await world.sleep(cutMs + 333 * count);
          world.heal();
          await world.sleep(40_000);
        }
        assert.deepEqual(lists, [['n3,n4,n5,n6'], ['n3,n4,n5,n6']]);
      },
    ),
  );
}

slow('a reader that returns drops the instances that have gone meanwhile, and only those', () =>
  withFleet({ gateways: 2, backends: 4 }, async ({ world, gateway, backends }) => {
    const lists = listsOf(gateway);
    world.partition([[gateway.node]]);
    await world.until(() => gateway.db.members().length === 1, { withinMs: 300_000 });
    backends[0]!.node.crash();
    await Promise.all([backends[1]!.db.stop(), backends[2]!.orders.withdraw()]);
    assert.equal(lists.length, 1);
    world.heal();
    await world.until(() => gateway.network.peers().length === 4);
    await world.sleep(2_000);
    assert.equal(lists.at(-1), 'n6');
    assert.ok(lists.every((list) => list.endsWith('n6')));
  }),
);

slow('each side of a partition lists its own instances', () =>
  withFleet({ gateways: 2, backends: 4 }, async ({ world, gateways, backends }) => {
    world.partition([[gateways[0]!.node, backends[0]!.node]]);
    await world.sleep(30_000);
    assert.deepEqual(gateways.map(listed), [['n3'], ['n4', 'n5', 'n6']]);
    world.heal();
    await world.until(() => gateways.every((it) => listed(it).length === 4));
  }),
);

slow('a reader without UDP drops a frozen backend', () =>
  withFleet({ gateways: 1, backends: 2 }, async ({ world, gateway, backend }) => {
    world.setLinks({ lossRate: 1 });
    backend.node.pause(60_000);
    await world.until(() => listed(gateway).join() === 'n3', { withinMs: 10_000 });
  }),
);

slow('a reader that stalls keeps its list', () =>
  withFleet({ gateways: 2, backends: 3 }, async ({ world, gateway }) => {
    const lists = listsOf(gateway);
    gateway.node.pause(60_000);
    await world.sleep(90_000);
    assert.deepEqual(lists, ['n3,n4,n5']);
  }),
);

slow('a backend that restarts under its name is listed with its new value only', () =>
  withFleet({ gateways: 2, backends: 1 }, async ({ world, gateway, backend }) => {
    const lists = listsOf(gateway);
    const successor = await replicaOf(await world.restart(backend.node));
    await world.sleep(2_000);
    successor.orders.register({ name: 'successor' });
    await world.sleep(10_000);
    assert.deepEqual(lists, ['n3', '', 'successor']);
  }),
);

slow('a reader that has kept a vanished backend drops it when a new one takes its address', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const lists = listsOf(gateway);
    world.partition([[backend.node]]);
    backend.node.crash();
    await world.until(() => gateway.db.members().length === 1, { withinMs: 300_000 });
    await world.sleep(2_000);
    assert.deepEqual(listed(gateway), [backend.name]);
    world.heal();
    const { host } = backend.node;
    const next = await replicaOf(await world.spawn({ name: 'next', host, join: [gateway.node] }));
    next.orders.register({ name: 'next' });
    await world.sleep(2_000);
    assert.deepEqual([listed(gateway), lists.at(-1)], [['next'], 'next']);
  }),
);
