import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type * as AddOn from '../../../src/add-ons/registry/index.ts';
import { registry } from '../../../src/add-ons/registry/index.ts';
import { json, utf8 } from '../../../src/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { quickOr, slow } from '../../support/slow.ts';
import type { Replica, Target } from './fleet.ts';
import { called, listed, listsOf, msUntil, withFleet } from './fleet.ts';

/** The replica with a handle that fails open in all calls. */
function openly(replica: Replica): Replica {
  return { ...replica, orders: registry(replica.network, 'orders', json(), { failOpen: true }) };
}

function setCheck({ name, orders }: Pick<Replica, 'name' | 'orders'>, passes: boolean): void {
  orders.register({ name }, { check: () => passes, intervalMs: 100 });
}

// @shows discovery-6
test('checks count only while at least half of the instances pass', () =>
  withFleet({ gateways: 1, backends: 4 }, async ({ world, gateway, backends }) => {
    const [strict, open] = [listsOf(gateway), listsOf(openly(gateway))];
    for (const backend of backends) {
      setCheck(backend, false);
      await world.sleep(500);
      assert.equal((await called(gateway.orders)).join(), open.at(-1));
    }
    assert.deepEqual(strict, ['n2,n3,n4,n5', 'n3,n4,n5', 'n4,n5', 'n5', '']);
    assert.deepEqual(open, ['n2,n3,n4,n5', 'n3,n4,n5', 'n4,n5', 'n2,n3,n4,n5']);
  }));

slow('an instance that has withdrawn, drained or died does not come back by failing open', () =>
  withFleet({ gateways: 1, backends: 4 }, async ({ world, gateway, backends }) => {
    const [withdrawn, drained, killed] = backends as [Replica, Replica, Replica];
    await gateway.orders.close();
    for (const backend of backends) setCheck(backend, false);
    await world.sleep(500);
    const lists = listsOf(openly(gateway));
    await withdrawn.orders.withdraw();
    setCheck(withdrawn, false);
    drained.db.drain();
    await world.sleep(500);
    drained.db.resume();
    killed.node.crash();
    await world.sleep(8_000);
    assert.deepEqual(lists, ['n2,n3,n4,n5', 'n3,n4,n5', 'n4,n5', 'n5']);
  }),
);

// @shows discovery-7
test('gateways that are cut off together keep their whole list', () =>
  withFleet({ gateways: 2, backends: 4 }, async ({ world, gateway, gateways }) => {
    const lists = gateways.map(openly).map(listsOf);
    world.partition([gateways.map(({ node }) => node)]);
    await world.sleep(quickOr(20_000, 130_000));
    assert.deepEqual(listed(gateway), []);
    world.heal();
    await world.until(() => gateways.every((it) => listed(it).length === 4));
    assert.deepEqual(lists, [['n3,n4,n5,n6'], ['n3,n4,n5,n6']]);
  }));

slow('silence counts only while some instance answers, and a closed port always counts', () =>
  withFleet({ gateways: 2, backends: 2 }, async ({ world, gateway, backend, backends }) => {
    const lists = listsOf(openly(gateway));
    backend.node.pause(60_000);
    await world.until(() => listed(gateway).length === 1);
    assert.ok((await msUntil(world, () => lists.length === 2)) < 700);
    await world.until(() => gateway.db.members().length === 3);
    await backends[1]!.orders.withdraw();
    setCheck(backends[1]!, true);
    await world.sleep(2_000);
    await backends[1]!.orders.withdraw();
    backend.node.crash();
    await world.sleep(5_000);
    assert.deepEqual(lists, ['n3,n4', 'n4', 'n3', 'n3,n4', 'n4', 'n3', '']);
  }),
);

slow('an instance that is kept although its member has failed ends when that is forgotten', () =>
  withFleet({ gateways: 2, backends: 1 }, async ({ world, gateway, backend }) => {
    const open = openly(gateway);
    listsOf(open);
    backend.node.pause(300_000);
    await world.sleep(30_000);
    assert.deepEqual(listed(open), [backend.name]);
    await gateway.db.forget(backend.name);
    await world.sleep(100);
    assert.deepEqual(listed(open), []);
  }),
);

slow(
  'a vanished instance is forgotten after a minute beside one that answers, unless it has returned',
  () =>
    withFleet({ gateways: 2, backends: 2 }, async ({ world, gateway, backend, backends }) => {
      const open = openly(gateway);
      backend.node.pause(15_000);
      await world.sleep(80_000);
      assert.deepEqual(listed(open), ['n3', 'n4']);
      world.partition([[backend.node]]);
      // After its pause, it gets a second chance before it counts as failed.
      await world.until(() => !gateway.network.peers().includes('n3'));
      await world.sleep(61_000);
      await backends[1]!.orders.withdraw();
      assert.deepEqual(listed(open), []);
    }),
);

test('a failed check starts no flush, but a stop after it waits for the readers', (t) =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const flush = t.mock.method(backend.network, 'flush');
    setCheck(backend, false);
    await world.sleep(5_000);
    assert.equal(flush.mock.callCount(), 0);
    let droppedAt = Infinity;
    openly(gateway).orders.subscribe(
      (list) => (droppedAt = list.length > 0 ? Infinity : world.now),
    );
    world.clog(backend.node, gateway.node, 800);
    await backend.db.stop(() => assert.ok(world.now - droppedAt >= 1_000));
  }));

test('a failing instance is written and read in format 1, and a healthy one writes nothing there', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const sample = readFileSync('test/golden/registry-failing-1.txt', 'utf8').trim();
    const [name, key, value] = sample.split(' ') as [string, string, string];
    for (const passes of [true, false, true]) {
      if (passes) backend.orders.register({ name: 'n2' });
      else setCheck(backend, false);
      await world.sleep(4_000);
      assert.equal(gateway.network.table(name, utf8()).get(key), passes ? undefined : value);
    }
    await backend.orders.close();
    backend.network.table(name, utf8()).set(key, value);
    await world.sleep(100);
    assert.deepEqual([listed(gateway), listed(openly(gateway))], [[], ['n2']]);
  }));

slow(
  'a member of the last release reads and registers beside those that fail open',
  needs(LAST_RELEASE),
  async () => {
    const released = await loadRelease(LAST_RELEASE);
    const addOn = await loadRelease<typeof AddOn>(LAST_RELEASE, 'add-ons/registry/index.js');
    await withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
      const orders = await new Promise<Replica['orders']>((resolve) => {
        world.start('old', async ({ host, runtime }) => {
          const db = await released.NetworkDB.create({
            nodeName: 'old',
            bindAddress: host,
            runtime,
          });
          await db.join([gateway.node.host]);
          resolve(addOn.registry(await db.joinNetwork('shop'), 'orders', released.json<Target>()));
        });
      });
      for (const passes of [true, false]) {
        for (const it of [backend, { name: 'old', orders }]) setCheck(it, passes);
        await world.sleep(3_000);
        assert.equal(orders.list().length, passes ? 2 : 0);
        assert.deepEqual(await called(gateway.orders), ['n2', 'old']);
      }
    });
  },
);

const KEYED = { encryption: { keys: ['01'.repeat(32)] } };

for (const [what, own, theirs] of [
  ['a key', {}, { encryption: { keys: ['07'.repeat(32)] } }],
  ['another key', KEYED, { encryption: { keys: ['07'.repeat(32)] } }],
  ['another label', KEYED, { label: 'other' }],
] as const) {
  slow(`a silent instance goes when its address is taken by a cluster with ${what}`, () =>
    withFleet({ gateways: 2, backends: 1, config: own }, async ({ world, gateway, backend }) => {
      const lists = listsOf(openly(gateway));
      world.partition([[backend.node]]);
      backend.node.crash();
      await world.sleep(15_000);
      await world.spawn({ name: 'stranger', host: backend.node.host, join: false, config: theirs });
      world.heal();
      await world.sleep(7_000);
      assert.deepEqual(lists, ['n3', '']);
    }),
  );
}

// @shows limit-13
test('a gateway without other members keeps an instance whose address another cluster has taken, until one joins', () =>
  withFleet({ gateways: 1, backends: 1, config: KEYED }, async ({ world, gateway, backend }) => {
    const lists = listsOf(openly(gateway));
    world.partition([[backend.node]]);
    backend.node.crash();
    await world.sleep(15_000);
    const config = { encryption: { keys: ['07'.repeat(32)] } };
    await world.spawn({ name: 'stranger', host: backend.node.host, join: false, config });
    world.heal();
    await world.sleep(15_000);
    assert.deepEqual(lists, ['n2']);
    await world.spawn();
    await world.until(() => lists.at(-1) === '', { withinMs: 15_000 });
  }));

slow('gateways that were cut off during a rotation of the key keep their instances', async () => {
  // In some runs a ping meets the new key first, and in others an attempt to reconnect.
  for (let seed = 1; seed <= 5; seed += 1) {
    await withFleet({ seed, gateways: 2, backends: 3, config: KEYED }, async (fleet) => {
      const { world, gateway, gateways, backend } = fleet;
      const lists = listsOf(openly(gateway));
      world.partition([gateways.map(({ node }) => node)]);
      await world.sleep(20_000);
      await backend.db.rotateKey({ revoke: false });
      await world.sleep(60_000 + 700 * seed);
      // Without packets, the request for the new key takes longer than a ping.
      world.network.dropPacket = () => true;
      world.heal();
      await world.sleep(15_000);
      assert.deepEqual(lists, ['n3,n4,n5']);
    });
  }
});
