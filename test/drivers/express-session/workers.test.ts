// Web replicas share their network with workers, which never open the store.
import assert from 'node:assert/strict';

import { Sidecar } from '../../../testkit/peers/sidecar.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';
import type { Store } from './stores.ts';
import { data, promised, warningsOf } from './stores.ts';

/** The first nodes are the web replicas. Each has saved the session `s`. */
async function shop(world: World, replicas: number): Promise<[Store, Store]> {
  const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('web')));
  const stores = networks.slice(0, replicas).map((network) => promised(network));
  await world.sleep(3_000);
  for (const [at, store] of stores.entries()) await store.set('s', data(`old ${at}`));
  return stores as [Store, Store];
}

/** The distinct results of many reads, each of which picks its own members to ask. */
async function served(store: Store, id = 's'): Promise<unknown[]> {
  return [...new Set(await Promise.all(Array.from({ length: 20 }, () => store.user(id))))];
}

async function msFor(world: World, work: Promise<unknown>): Promise<number> {
  const beganAt = world.now;
  await work;
  return world.now - beganAt;
}

for (const other of ['is known', 'opens the store after a refusal']) {
  slow(
    `a replica that missed a logout asks past the workers, if the other replica ${other}`,
    async () => {
      for (const seed of seedsUpTo(4)) {
        await simulate({ nodes: 6, seed }, async (world) => {
          const [reader] = await shop(world, other === 'is known' ? 2 : 1);
          await reader.destroy('unknown');
          const writer = promised(world.node('n2').db.network('web')!);
          const woken = world.sleep(15_000);
          world.node('n1').pause(15_000);
          await world.sleep(13_000);
          await writer.destroy('s');
          await woken;
          assert.deepEqual(await served(reader), [undefined]);
        });
      }
    },
  );
}

slow('a healthy replica that lacks a session asks past the workers', async () => {
  await simulate({ nodes: 5, config: { limits: { maxEntries: 5 } } }, async (world) => {
    warningsOf(world);
    const [writer, reader] = await shop(world, 2);
    for (const id of 'abcde') await writer.set(id, data('ada'));
    assert.equal(await reader.length(), 5);
    assert.deepEqual(await served(reader, 'e'), ['ada']);
  });
});

for (const replicas of [2, 3]) {
  slow(
    `a save skips a replica with a broken link only if a third has the store, of ${replicas} beside workers`,
    async () => {
      await simulate({ nodes: replicas + 3 }, async (world) => {
        const [writer, reader] = await shop(world, replicas);
        const sick = world.node('n2');
        world.network.partition([[sick.host]], 'packets');
        void new Sidecar(sick).restart(world.sleep(400).then(() => world.heal()));
        assert.equal((await msFor(world, writer.set('s', data('new')))) < 40, replicas === 3);
        assert.deepEqual(await served(reader), ['new']);
      });
    },
  );
}

slow('reads beside workers do not wait for the only other replica when it is killed', async () => {
  await simulate({ nodes: 5 }, async (world) => {
    const [store] = await shop(world, 2);
    world.node('n2').crash();
    for (let step = 0; step < 20; step += 1) {
      assert.ok((await msFor(world, served(store))) < 40);
      await world.sleep(40);
    }
  });
});

slow('a lone replica does not wait for workers that are killed', async () => {
  await simulate({ nodes: 4 }, async (world) => {
    const [store] = await shop(world, 1);
    await store.destroy('the id before a login');
    await world.sleep(5_000);
    for (const node of world.nodes.slice(2)) node.crash();
    for (let step = 0; step < 20; step += 1) {
      await world.sleep(40);
      const calls = [store.set('t', data(`${step}`)), served(store), served(store, 'unknown')];
      assert.ok((await msFor(world, Promise.all(calls))) < 40);
    }
  });
});

slow('most unknown cookies do not wait for a frozen worker', async () => {
  await simulate({ nodes: 8 }, async (world) => {
    const [store] = await shop(world, 2);
    world.node('n8').pause(900);
    const reads = Array.from({ length: 60 }, (_, at) =>
      world.sleep(5 * at).then(() => msFor(world, store.user('unknown'))),
    );
    assert.ok((await Promise.all(reads)).filter((ms) => ms > 200).length < 30);
  });
});

slow('a save does not take a replica that has only read for a worker', async () => {
  await simulate({ nodes: 5 }, async (world) => {
    const [writer] = await shop(world, 1);
    const sick = world.node('n2');
    const reader = promised(sick.db.network('web')!);
    world.network.partition([[sick.host]], 'packets');
    void new Sidecar(sick).restart(world.sleep(400).then(() => world.heal()));
    await writer.set('s', data('new'));
    assert.deepEqual(await served(reader), ['new']);
  });
});

slow(
  'a lone replica that has stalled does not wait for a suspect that it has never asked',
  async () => {
    await simulate({ nodes: 5 }, async (world) => {
      const [store] = await shop(world, 1);
      world.node('n1').pause(1_500);
      await world.sleep(1_501);
      world.node('n5').pause(9_000);
      await store.set('s', data('new'));
      await world.until(() => world.node('n1').db.network('web')!.node.isSuspect('n5'));
      assert.ok((await msFor(world, served(store))) < 20);
    });
  },
);

slow('three replicas that know each other ask no frozen worker', async () => {
  await simulate({ nodes: 5 }, async (world) => {
    const [store] = await shop(world, 3);
    world.node('n5').pause(900);
    assert.ok((await msFor(world, served(store, 'unknown'))) < 40);
  });
});

slow(
  'replicas that missed a logout together ask on until they find the one that has it',
  async () => {
    await simulate({ nodes: 8 }, async (world) => {
      const [writer, reader] = await shop(world, 4);
      const woken = world.sleep(20_000);
      for (const node of world.nodes.slice(1, 4)) node.pause(20_000);
      await world.sleep(16_000);
      await writer.destroy('s');
      await woken;
      assert.deepEqual(await served(reader), [undefined]);
    });
  },
);
