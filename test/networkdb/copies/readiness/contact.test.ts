import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../../src/index.ts';
import type { SimNode } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow, slowAfterFirst, smallOr } from '../../../support/slow.ts';
import { joinAll, ownedBy, SHARDS } from './replicas.ts';

for (const [nodes, apart] of [
  [3, 1],
  [5, 2],
  [8, 4],
  ...smallOr([], [[48, 1] as const]),
  [32, 15],
] as const) {
  // @shows work-6
  const name = `${apart} of ${nodes} members that are cut off give up their keys within five probe intervals`;
  void (nodes > 16 ? slow : test)(name, async () => {
    await simulate({ seed: nodes, nodes }, async (world) => {
      const networks = await joinAll(world);
      const owned = networks.map((network) => ownedBy(network, nodes));
      await world.sleep(2_000);
      world.partition([world.nodes.slice(0, apart)]);
      await world.sleep(5_000);
      for (const [at, network] of networks.entries()) {
        const hasMajority = at >= apart && 2 * apart < nodes;
        assert.equal(network.membersFor('key', { majorityOf: nodes }).length > 0, hasMajority);
        if (!hasMajority) assert.equal(owned[at]?.keys.size, 0);
      }
      if (nodes > 16) return;
      world.heal();
      await world.sleep(15_000);
      assert.deepEqual(owned.flatMap(({ keys }) => [...keys]).sort(), SHARDS.toSorted());
    });
  });
}

slow(
  'a member that is cut off again just after a partition gives up its keys as quickly',
  async () => {
    for (let awayMs = 20_000; awayMs < 28_000; awayMs += 1_000)
      await simulate({ seed: 1, nodes: 5 }, async (world) => {
        const networks = await joinAll(world);
        const hasMajority = (): boolean =>
          networks[2]!.membersFor('key', { majorityOf: 3 }).length > 0;
        assert.ok(hasMajority());
        // Its poor health now stretches each probe over several intervals.
        world.partition([['n3']]);
        await world.sleep(awayMs);
        world.heal();
        await world.until(hasMajority);
        await world.sleep(500);
        for (const network of networks) void network.channel('news').publish(Uint8Array.of(1));
        await world.sleep(200);
        world.partition([['n3']]);
        await world.sleep(5_000);
        assert.ok(!hasMajority(), `after ${awayMs} ms`);
      });
  },
);

slow('a member that is first asked for a majority after it was cut off has none', async () => {
  await simulate({ seed: 1, nodes: 8 }, async (world) => {
    const [network] = await joinAll(world);
    world.partition([['n1']]);
    await world.sleep(5_000);
    assert.deepEqual(network?.membersFor('key', { majorityOf: 8 }), []);
  });
});

slow('a healthy cluster calls no roll, and a bare majority survives 10 % packet loss', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const owned = (await joinAll(world)).map((network) => ownedBy(network, 5));
    await world.sleep(30_000);
    for (const { db } of world.nodes)
      assert.equal(db.stats().membership.counters['rollCalls'], undefined);
    world.setLinks({ lossRate: 0.1 });
    await world.sleep(300_000);
    for (const { changes } of owned) assert.equal(changes.length, 1);
  });
});

const variant = slowAfterFirst();
for (const [what, awayMs] of [
  ['frozen', 20_000],
  ['cut off', 120_000],
] as const) {
  // @shows work-7
  variant(
    `a member that was ${what} and counted as failed says so once, and gains its keys anew`,
    async () => {
      await simulate({ seed: 1, nodes: 3 }, async (world) => {
        const [, , network] = await joinAll(world);
        const owned = ownedBy(network as Network, 3);
        let rejoins = 0;
        world.node('n3').db.on('rejoin', () => (rejoins += 1));
        await world.sleep(1_000);
        const { size } = owned.keys;
        if (what === 'frozen') world.node('n3').pause(awayMs);
        else world.partition([['n3']]);
        await world.sleep(awayMs);
        world.heal();
        await world.sleep(30_000);
        assert.equal(rejoins, 1);
        assert.deepEqual(owned.changes.slice(0, 2), [`+${size} -0`, `+0 -${size}`]);
        assert.equal(owned.keys.size, size);
      });
    },
  );
}

slow(
  'a restart under the name of a failed member is no rejoin, and neither is a refuted suspicion',
  async () => {
    await simulate({ seed: 1, nodes: 3 }, async (world) => {
      await joinAll(world);
      let rejoins = 0;
      const former = world.node('n3');
      former.crash();
      await world.sleep(10_000);
      const node = await world.restart(former, { join: false });
      node.db.on('rejoin', () => (rejoins += 1));
      await node.db.join([world.node('n1').host]);
      node.pause(2_500);
      await world.sleep(20_000);
      assert.equal(rejoins, 0);
    });
  },
);

test('draining members gain nothing while another works, and share the keys once all drain', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const networks = await joinAll(world);
    const owned = networks.map((network) => ownedBy(network));
    const sizes: number[][] = [];
    for (const { db } of world.nodes) {
      db.drain();
      await world.sleep(1_000);
      sizes.push(owned.map(({ keys }) => keys.size));
    }
    assert.deepEqual(
      networks.map(({ standing }) => standing),
      ['draining', 'draining', 'draining'],
    );
    assert.deepEqual(sizes.slice(1), [
      [0, 0, 64],
      [17, 24, 23],
    ]);
  });
});

slow('a member that hears nothing does not make the others drop their keys', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [, ...healthy] = (await joinAll(world)).map((network) => ownedBy(network, 3));
    await world.sleep(2_000);
    for (const other of ['n2', 'n3']) world.cut(other, 'n1', 'oneWay');
    await world.sleep(60_000);
    assert.equal(world.node('n1').db.members().length, 1);
    for (const { changes } of healthy) assert.ok(changes.every((it) => it.endsWith(' -0')));
    assert.equal(healthy.flatMap(({ keys }) => [...keys]).length, SHARDS.length);
  });
});

for (const [nodes, blocked] of [
  [4, 4],
  [12, 1],
  [12, 12],
] as const) {
  const name = `a join, a drain and a leave settle within five probe intervals if ${blocked} of ${nodes} lack UDP`;
  void (nodes > 4 ? slow : test)(name, async () => {
    await simulate({ seed: 1, nodes }, async (world) => {
      const [changing, ...others] = world.nodes as [SimNode, ...SimNode[]];
      for (const { db } of world.nodes) db.on('warning', () => undefined);
      const networks = await Promise.all(others.map(({ db }) => db.joinNetwork('prod')));
      const owned = networks.map((network) => ownedBy(network, nodes));
      world.partition(
        world.nodes.slice(0, blocked).map((node) => [node]),
        'packets',
      );
      await world.sleep(3_000);
      const steps: (() => unknown)[] = [
        async () => owned.push(ownedBy(await changing.db.joinNetwork('prod'), nodes)),
        () => changing.db.drain(),
        () => changing.db.resume(),
        () => changing.db.stop(),
      ];
      for (const step of steps) {
        await step();
        await world.sleep(5_000);
        assert.deepEqual(owned.flatMap(({ keys }) => [...keys]).sort(), SHARDS.toSorted());
        assert.equal(new Set(networks.map((it) => it.membersFor('key').join())).size, 1);
      }
      for (const { db } of others) assert.equal(db.member('n1')?.state, 'left');
    });
  });
}
