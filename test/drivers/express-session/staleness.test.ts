// A replica that a writer has skipped serves no old session, and the healthy ones do not wait for a killed one.
import assert from 'node:assert/strict';

import { Sidecar } from '../../../testkit/peers/sidecar.ts';
import type { SessionStoreOptions } from '../../../src/drivers/express-session/index.ts';
import { NetworkStore } from '../../../src/drivers/keyv/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow, slowAfterFirst } from '../../support/slow.ts';
import type { Store } from './stores.ts';
import { data, promised } from './stores.ts';

/** The first node writes, and the last one falls sick. All have saved the session `s`. */
async function shop(world: World, options?: SessionStoreOptions) {
  const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('web')));
  const stores = networks.map((network) => promised(network, options));
  await world.sleep(3_000);
  for (const [at, store] of stores.entries()) await store.set('s', data(`old ${at}`));
  return { writer: stores[0]!, reader: stores.at(-1)!, sick: world.nodes.at(-1)! };
}

async function msFor(world: World, work: Promise<unknown>): Promise<number> {
  const beganAt = world.now;
  await work;
  return world.now - beganAt;
}

/** The users that a replica serves from now on, beginning in the turn in which it wakes. */
async function served(world: World, node: SimNode, store: Store): Promise<unknown[]> {
  const users = new Set<unknown>();
  node.every(
    20,
    () =>
      void store.user('s').then(
        (user) => users.add(user),
        () => undefined,
      ),
  );
  await world.sleep(2_500);
  return [...users];
}

for (const nodes of [2, 3]) {
  slow(
    `reads do not wait for a killed replica, and saves only if nobody else has them, of ${nodes}`,
    async () => {
      await simulate({ nodes }, async (world) => {
        const { writer, sick } = await shop(world);
        sick.crash();
        for (let step = 0; step < 20; step += 1) {
          const save = msFor(world, writer.set('t', data(`${step}`)));
          assert.ok((await msFor(world, writer.user('s'))) < 40);
          assert.ok((await save) < (nodes === 2 && step === 0 ? 600 : 40));
          await world.sleep(40);
        }
      });
    },
  );
}

const variant = slowAfterFirst();
for (const nodes of [3, 2, 5]) {
  for (const fault of ['stalls', 'loses packets', 'stalls and loses packets']) {
    variant(
      `a replica that ${fault} while its sidecar restarts serves no old session, of ${nodes}`,
      async () => {
        await simulate({ nodes }, async (world) => {
          const { writer, reader, sick } = await shop(world);
          if (fault.includes('stalls')) sick.pause(150);
          if (fault.includes('packets')) world.network.partition([[sick.host]], 'packets');
          void new Sidecar(sick).restart(world.sleep(400).then(() => world.heal()));
          const tookMs = await msFor(world, writer.set('s', data('new')));
          assert.equal(tookMs < 40, nodes > 2);
          assert.deepEqual(await served(world, sick, reader), ['new']);
        });
      },
    );
  }
}

/** Takes the connections and the packets from a running replica for a while. */
function isolate(world: World, node: SimNode, ms: number): void {
  world.network.partition([[node.host]], 'packets');
  void new Sidecar(node).restart(world.sleep(ms).then(() => world.heal()));
}

for (const [nodes, afterMs] of [
  [2, 1_300],
  [3, 500],
] as const) {
  variant(
    `a save ${afterMs} ms into an outage of sidecar and packets is read back, of ${nodes}`,
    async () => {
      await simulate({ nodes }, async (world) => {
        const { writer, reader, sick } = await shop(world, { waitMs: 5_000 });
        isolate(world, sick, 1_800);
        await world.sleep(afterMs);
        await writer.set('s', data('new'));
        assert.equal(await reader.user('s'), 'new');
      });
    },
  );
}

slow(
  'a save is read back although a firewall rejects one of two replicas for a moment',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const { writer, reader, sick } = await shop(world);
      const endsAt = world.now + 100;
      for (const { transport } of world.nodes.map(({ runtime }) => runtime)) {
        const dial = transport.dial.bind(transport);
        transport.dial = (to, handlers) =>
          dial(world.now < endsAt ? { ...to, port: 1 } : to, handlers);
      }
      world.network.partition([[sick.host]], 'packets');
      sick.runtime.transport.resetStreams();
      void world.sleep(100).then(() => world.heal());
      await writer.set('s', data('new'));
      assert.equal(await reader.user('s'), 'new');
    });
  },
);

slow('a logout does not fail because its check overtakes it after an outage', async () => {
  for (const seed of [3, 4]) {
    await simulate({ nodes: 2, seed }, async (world) => {
      const { writer, sick } = await shop(world);
      const ids = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
      for (const id of ids) await writer.set(id, data('ada'));
      isolate(world, sick, 700);
      const request = async (id: string, at: number): Promise<void> => {
        await world.sleep(60 * at);
        await Promise.all([writer.set('s', data(id.repeat(5_000))), writer.destroy(id)]);
      };
      await Promise.all(ids.map(request));
    });
  }
});

slow(
  'a logout and a change of a cache wait for a replica that is only suspected early',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const { writer, sick } = await shop(world);
      const cache = new NetworkStore(world.nodes[0]!.db.network('web')!);
      sick.pause(300);
      void new Sidecar(sick).restart(world.sleep(200));
      await world.until(() => world.nodes[0]!.db.node.isSuspect(sick.name));
      const calls = [writer.destroy('s'), cache.set('k', 'v')];
      assert.ok((await msFor(world, Promise.race(calls))) > 150);
      await Promise.all(calls);
    });
  },
);

for (const [tuning, waitMs, intervalMs] of [
  ['a long waitMs', 8_000, 1_000],
  ['quick probes', 2_000, 250],
] as const) {
  slow(
    `a stalled replica that a logout has skipped does not serve the session, with ${tuning}`,
    async () => {
      await simulate({ nodes: 3, config: { probe: { intervalMs } } }, async (world) => {
        const { writer, reader, sick } = await shop(world, { waitMs });
        // It hears neither the logout nor its suspicion, so only its stall can tell it.
        world.partition([[sick]]);
        sick.pause(4 * intervalMs);
        await world.sleep(3.8 * intervalMs);
        assert.ok((await msFor(world, writer.destroy('s'))) < 10);
        void world.sleep(0.4 * intervalMs).then(() => world.heal());
        assert.deepEqual(await served(world, sick, reader), [undefined]);
      });
    },
  );
}

for (const nodes of [2, 3]) {
  slow(
    `a save waits for a suspect that is cut off, because it cannot know, of ${nodes}`,
    async () => {
      await simulate({ nodes }, async (world) => {
        const { writer, reader, sick } = await shop(world, { waitMs: 5_000 });
        world.partition([[sick]]);
        const read = writer.set('s', data('new')).then(() => reader.user('s'));
        await world.until(() => world.nodes[0]!.db.node.isSuspect(sick.name));
        await world.sleep(300);
        world.heal();
        assert.equal(await read, 'new');
      });
    },
  );

  slow(`a save skips a frozen suspect, but not when it is cut off later, of ${nodes}`, async () => {
    await simulate({ nodes }, async (world) => {
      const { writer, reader, sick } = await shop(world, { waitMs: 5_000 });
      sick.pause(2_000);
      assert.ok((await msFor(world, writer.set('s', data('new')))) < 1_300);
      await sick.sleep(1);
      assert.equal(await reader.user('s'), 'new');
      await world.sleep(12_000);
      world.partition([[sick]]);
      void world.sleep(1_600).then(() => world.heal());
      await writer.set('s', data('newer'));
      assert.equal(await reader.user('s'), 'newer');
    });
  });
}

for (const names of ['new', 'old']) {
  slow(
    `a replica that was frozen through a logout and a deploy asks the new replicas, under ${names} names`,
    async () => {
      await simulate({ nodes: 3 }, async (world) => {
        const { writer, reader, sick } = await shop(world, { waitMs: 5_000 });
        const endsAt = world.now + 90_000;
        sick.pause(90_000);
        await world.sleep(30_000);
        await writer.destroy('s');
        for (const old of world.nodes.slice(0, 2)) {
          await old.db.stop();
          await old.close();
          const seeds = world.nodes.filter((node) => node !== sick).map(({ host }) => host);
          const name = names === 'old' ? old.name : `new-${old.name}`;
          const { db } = await world.spawn({ name, host: old.host, join: false });
          await db.join(seeds);
          promised(await db.joinNetwork('web'), { waitMs: 5_000 });
        }
        await world.sleep(endsAt - world.now);
        const reads = Array.from({ length: 20 }, () => reader.user('s'));
        assert.deepEqual(new Set(await Promise.all(reads)), new Set([undefined]));
      });
    },
  );
}

for (const [nodes, mostMs, title] of [
  [1, 0, 'a replica that runs alone waits for nobody after a stall'],
  [2, 1_000, 'a replica whose only peer ended during its stall waits for a successor only once'],
] as const) {
  slow(title, async () => {
    await simulate({ nodes }, async (world) => {
      const { reader, sick } = await shop(world);
      const woken = world.sleep(30_001);
      sick.pause(30_000);
      await world.sleep(20_000);
      for (const other of world.nodes.filter((node) => node !== sick)) other.crash();
      await woken;
      const firstMs = await msFor(world, reader.user('s'));
      assert.ok(firstMs <= mostMs, `${firstMs} ms`);
      await world.sleep(mostMs);
      assert.equal(await msFor(world, reader.user('s')), 0);
      assert.equal(await reader.user('s'), `old ${nodes - 1}`);
    });
  });
}
