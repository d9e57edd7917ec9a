// Writes, joins, leaves and stops overtake each other. Readers must still see each entry come once and go once.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import type { Network } from '../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../src/index.ts';
import type { SimProcess, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow, smallOr } from '../../support/slow.ts';
import { joinAll } from '../copies/readiness/replicas.ts';

const AT_ONCE = { waitForSync: false } as const;
const tableOf = (network: Network) => network.table('t', utf8());

function changesOf(network: Network): string[] {
  const seen: string[] = [];
  tableOf(network).subscribe((change) => {
    if (change.kind !== 'resync') seen.push(`${change.kind} ${change.key}`);
  });
  return seen;
}

/** Delays the packets that a step sends. */
async function delaying<T>(world: World, reorderMs: number, step: () => T): Promise<Awaited<T>> {
  world.setLinks({ reorderRate: 1, reorderMs });
  const result = await step();
  await world.sleep(5);
  world.setLinks({ reorderRate: 0 });
  return result;
}

// @shows lifetimes-8
slow('a late copy does not restore an entry whose owner has left and joined again', async () => {
  await simulate({ nodes: 3, network: { latencyMs: 25 } }, async (world) => {
    const [first, ...readers] = await joinAll(world);
    await world.sleep(1_500);
    const seen = readers.map(changesOf);
    world.setLinks({ reorderRate: 0.5, reorderMs: 200 });
    let network = first!;
    for (let stay = 0; stay < smallOr(20, 100); stay += 1) {
      tableOf(network).set(`k${stay}`, 'v');
      await world.sleep(250);
      network.leave();
      network = await world.node('n1').db.joinNetwork('prod', AT_ONCE);
      await world.sleep(1_000);
    }
    for (const changes of seen) {
      assert.ok(changes.length > 12, `${changes.length} changes`);
      assert.deepEqual(changes, [...new Set(changes)]);
    }
  });
});

// @shows lifetimes-8
test('a late leave does not remove what its owner wrote after joining again', async () => {
  for (const lateMs of [10, 300, 3_000]) {
    await simulate({ nodes: 2, network: { latencyMs: 10 } }, async (world) => {
      const [network, reader] = await joinAll(world);
      tableOf(network!).set('old', 'v');
      await world.sleep(3_000);
      const seen = changesOf(reader!);
      const again = await delaying(world, lateMs, () => {
        network!.leave();
        return world.node('n1').db.joinNetwork('prod', AT_ONCE);
      });
      tableOf(again).set('new', 'v');
      await world.sleep(10_000);
      assert.deepEqual(seen.sort(), ['create new', 'create old', 'delete old']);
      assert.deepEqual(reader!.peers(), ['n1', 'n2']);
    });
  }
});

// @shows lifetimes-8
slow(
  'a late write does not list the instance of a stopped process when its name returns, whatever the clocks say',
  async () => {
    // The successor starts after the write has arrived, or before.
    for (const [restartMs, dateOffsetMs] of [
      [3_000, 0],
      [3_000, -60_000],
      [0, 0],
      [0, -60_000],
    ] as const) {
      await simulate({ nodes: 2, network: { latencyMs: 10 } }, async (world) => {
        const [network, reader] = await joinAll(world);
        await world.sleep(3_000);
        await delaying(world, 4_000, () => registry(network!, 'orders', utf8()).register('former'));
        await world.node('n1').db.stop();
        await world.sleep(restartMs);
        const lists: string[] = [];
        registry(reader!, 'orders', utf8()).subscribe((list) => void lists.push(list.join()));
        const { db } = await world.spawn({ name: 'n1', join: [world.node('n2')], dateOffsetMs });
        const successor = await db.joinNetwork('prod');
        await world.sleep(5_000);
        registry(successor, 'orders', utf8()).register('successor');
        await world.sleep(100);
        assert.deepEqual(lists.filter(Boolean), ['successor']);
      });
    }
  },
);

slow(
  "the first writes of a successor whose clock is behind arrive at once, although they are below its predecessor's end",
  async () => {
    for (const refusesLinks of [false, true]) {
      for (const ending of ['stop', 'leave and stop', 'crash']) {
        await simulate({ nodes: 3, network: { latencyMs: 5 } }, async (world) => {
          world.network.refusesLinks = refusesLinks;
          for (const { db } of world.nodes) db.on('warning', () => undefined);
          const [network, ...readers] = await joinAll(world);
          tableOf(network!).set('old', 'v');
          await world.sleep(3_000);
          const former = world.node('n1');
          if (ending === 'leave and stop') network!.leave();
          if (ending === 'crash') former.crash();
          else await former.db.stop();
          const { db } = await world.spawn({
            name: 'n1',
            host: former.host,
            dateOffsetMs: -60_000,
          });
          db.on('warning', () => undefined);
          const successor = await db.joinNetwork('prod', AT_ONCE);
          const keys: string[] = [];
          for (let at = 0; at < 10; at += 1) {
            keys.push(`k${at}`);
            tableOf(successor).set(`k${at}`, 'v');
            await world.sleep(10);
          }
          const haveAll = (): boolean =>
            readers.every((reader) => keys.every((key) => tableOf(reader).has(key)));
          await world.until(haveAll, { withinMs: refusesLinks ? 1_000 : 100 });
        });
      }
    }
  },
);

test("a leave counts although a predecessor's entry looks like a write after it", async () => {
  await simulate({ nodes: 2, network: { latencyMs: 5 } }, async (world) => {
    const [network, reader] = await joinAll(world);
    tableOf(network!).set('old', 'v');
    await world.sleep(3_000);
    const former = world.node('n1');
    former.crash();
    const { db } = await world.spawn({ name: 'n1', host: former.host, dateOffsetMs: -60_000 });
    db.on('warning', () => undefined);
    // Without streams, no sync repeats the leave.
    world.partition([['n2']], 'streams');
    (await db.joinNetwork('prod', AT_ONCE)).leave();
    await world.until(() => reader!.peers().length === 1, { withinMs: 6_000 });
    assert.equal(tableOf(reader!).size, 0);
  });
});

slow(
  'a new member gets the entries of a process that has kept its name against a later rival',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      for (const { db } of world.nodes) db.on('warning', () => undefined);
      const [holder] = await joinAll(world);
      tableOf(holder!).set('k', 'v');
      await world.sleep(3_000);
      const outsider = world.node('n3');
      const start = (name: string) =>
        new Promise<SimProcess>((resolve) => void world.start(name, resolve));
      const claimName = async ({ host: bindAddress, runtime }: SimProcess, seed: string) => {
        const db = await NetworkDB.create({ nodeName: 'n1', bindAddress, runtime });
        db.on('warning', () => undefined);
        await db.join([seed]);
        return db;
      };
      const rival = await start('rival');
      world.partition([[outsider.host, rival.host]]);
      await world.sleep(15_000);
      await (await claimName(rival, outsider.host)).joinNetwork('prod');
      // While a process waits for the name, the holder corrects nothing that is said about it.
      await claimName(await start('waiting'), world.node('n2').host).catch(() => undefined);
      await world.sleep(2_000);
      // The outsider passes the rival's join on, and crashes. The rival is still cut off.
      world.partition([[rival.host]]);
      await outsider.db.join([world.node('n2').host]);
      await world.sleep(10);
      outsider.crash();
      await world.sleep(2_000);
      const fresh = await world.spawn({ join: [world.node('n2')] });
      fresh.db.on('warning', () => undefined);
      assert.equal(fresh.db.member('n1')?.host, world.node('n1').host);
      assert.equal(tableOf(await fresh.db.joinNetwork('prod')).get('k'), 'v');
    });
  },
);
