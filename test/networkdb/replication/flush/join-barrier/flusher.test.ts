import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../../../src/index.ts';
import { bytes } from '../../../../../src/index.ts';
import type { SimNode, World } from '../../../../../src/simulator/index.ts';
import { simulate } from '../../../../../src/simulator/index.ts';
import { seedsUpTo, slow, slowAfterFirst } from '../../../../support/slow.ts';

const tableOf = (network: Network) => network.table('sessions', bytes, { lifetime: 'network' });

/** Fills a table that takes a new member three seconds to fetch. */
async function crowd(world: World): Promise<{ network: Network; joiner: SimNode }> {
  const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
  const noise = () => Uint8Array.from({ length: 2_000 }, () => world.random.uint32());
  for (let at = 0; at < 200; at += 1) tableOf(networks[at % 2]!).set(`old-${at}`, noise());
  await world.sleep(5_000);
  for (const { host } of world.nodes) world.network.setBandwidth(host, 200_000);
  return { network: networks[0]!, joiner: await world.spawn() };
}

/** Waits until a flush goes on without the joiner. */
async function untilSpared(world: World, network: Network): Promise<void> {
  await world.until(() => network.peers().length === 3);
  assert.deepEqual((await network.flush()).missing, ['n3']);
}

// @shows flush-4
test('a flush does not wait for a joiner, which has every flushed write when its join resolves', async () => {
  for (const seed of seedsUpTo(3)) {
    await simulate({ seed, nodes: 2, checks: true }, async (world) => {
      const { network, joiner } = await crowd(world);
      const flushed: string[] = [];
      let spared = 0;
      const lacking: string[][] = [];
      void joiner.db.joinNetwork('n').then((joined) => {
        lacking.push(flushed.filter((key) => !tableOf(joined).has(key)));
      });
      await untilSpared(world, network);
      while (lacking.length === 0) {
        const key = `login-${flushed.length}`;
        tableOf(network).set(key, new Uint8Array(10));
        const all = await network.flush();
        // The copy takes three seconds, and delays the old peer's answers too.
        assert.ok(all.tookMs < 1_000, `${key} waited ${all.tookMs} ms`);
        spared += all.missing.length;
        flushed.push(key);
        await world.sleep(20);
      }
      assert.deepEqual(lacking, [[]]);
      assert.ok(spared > 2);
      assert.deepEqual((await network.flush()).holders, ['n2', 'n3']);
    });
  }
});

slow('a joiner waits for a flushed write that a broken path has held up', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { network, joiner } = await crowd(world);
    const joining = joiner.db.joinNetwork('n');
    await untilSpared(world, network);
    joiner.pause(2_000);
    tableOf(network).set('login', new Uint8Array(5_000));
    assert.ok((await network.flush()).tookMs < 1_000);
    world.clog('n1', 'n3', 4_000);
    assert.ok(tableOf(await joining).has('login'));
  });
});

const writerGoes = slowAfterFirst();
for (const how of ['stops', 'crashes'] as const) {
  // @shows flush-6
  writerGoes(
    `a joiner that stalls has what a writer flushed before it went: it ${how}`,
    async () => {
      // The stall begins at another step of the join each time, and either member may be the writer.
      for (const round of [0, 1, 2, 3, 4, 5]) {
        await simulate({ nodes: 2, network: { latencyMs: 1 } }, async (world) => {
          const writer = world.nodes[round % 2]!;
          const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
          const network = networks[round % 2]!;
          const joiner = await world.spawn();
          const joining = joiner.db.joinNetwork('n');
          await world.sleep(2 + 3 * (round >> 1));
          joiner.pause(2_000);
          await world.sleep(10);
          tableOf(network).set('login', new Uint8Array(5_000));
          assert.deepEqual((await network.flush()).missing, [joiner.name]);
          const hasWrite = joining.then((joined) => tableOf(joined).has('login'));
          if (how === 'stops') await writer.db.stop();
          else writer.crash();
          assert.ok(await hasWrite, `round ${round}`);
        });
      }
    },
  );
}

/** Starts a join, and returns when the copy has arrived and the join has yet to end. */
async function untilCopied(world: World) {
  const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
  tableOf(networks[0]!).set('old', new Uint8Array(1));
  await networks[0]!.flush();
  const joiner = await world.spawn();
  const warnings: string[] = [];
  joiner.db.on('warning', ({ code }) => warnings.push(code));
  const joining = joiner.db.joinNetwork('n');
  await world.until(() => joiner.db.stats().tables.counters['tables.sync.ok'] === 1);
  return { joiner, joining, network: networks[0]!, warnings };
}

// @shows flush-6
test('a joiner that loses all members after its copy warns that it may lack writes', async () => {
  await simulate({ nodes: 2, network: { latencyMs: 40 } }, async (world) => {
    const [writer, holder] = world.nodes as [SimNode, SimNode];
    const { joiner, joining, network, warnings } = await untilCopied(world);
    for (const { name } of [writer, holder]) world.clog(joiner.name, name, 20_000, 'both');
    tableOf(network).set('login', new Uint8Array(1));
    assert.deepEqual((await network.flush()).missing, [joiner.name]);
    await writer.db.stop();
    assert.ok(!tableOf(await joining).has('login'));
    assert.deepEqual(warnings, ['WARN_SYNC_INCOMPLETE']);
  });
});

test('a joiner does not warn if the last other member stops after its copy', async () => {
  await simulate({ nodes: 1, network: { latencyMs: 40 } }, async (world) => {
    const { joining, warnings } = await untilCopied(world);
    await world.nodes[0]!.db.stop();
    assert.ok(tableOf(await joining).has('old'));
    assert.deepEqual(warnings, []);
  });
});

const behindFirewall = slowAfterFirst();
for (const firewall of ['refuses', 'drops'] as const) {
  behindFirewall(
    `a joiner has a flushed write although a firewall ${firewall} its connections to the writer`,
    async () => {
      await simulate({ nodes: 2, network: { latencyMs: 5 } }, async (world) => {
        const [writer] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
        const joiner = await world.spawn();
        await world.sleep(2_000);
        const pair = [world.node('n1').host, joiner.host];
        world.network.dropDial = (from, { host }) =>
          pair.includes(from) && pair.includes(host) && (firewall === 'drops' || 'refuse');
        const noise = (length: number) => Uint8Array.from({ length }, () => world.random.uint32());
        for (let at = 0; at < 20; at += 1) tableOf(writer!).set(`old-${at}`, noise(2_000));
        await writer!.flush();
        // Large writes must go through the other member, whose uplink is always a little behind.
        world.network.setBandwidth(world.node('n2').host, 100_000);
        const flushed: string[] = [];
        const lacking: string[][] = [];
        void joiner.db.joinNetwork('n').then((joined) => {
          lacking.push(flushed.filter((key) => !tableOf(joined).has(key)));
        });
        await world.sleep(50);
        while (lacking.length === 0) {
          const key = `login-${flushed.length}`;
          tableOf(writer!).set(key, noise(12_000));
          await writer!.flush();
          flushed.push(key);
          await world.sleep(100);
        }
        assert.deepEqual(lacking, [[]]);
      });
    },
  );
}

slow(
  'a join ends if the flusher crashes, and if the joiner leaves or closes meanwhile',
  async () => {
    for (const end of ['crash', 'leave', 'close'] as const) {
      await simulate({ nodes: 2, checks: true }, async (world) => {
        const { network, joiner } = await crowd(world);
        const joining = joiner.db.joinNetwork('n');
        const { firstSync } = joiner.db.network('n')!;
        const ended = Promise.allSettled([joining, firstSync]);
        await untilSpared(world, network);
        if (end === 'crash') world.node('n1').crash();
        else if (end === 'leave') joiner.db.network('n')!.leave();
        else await joiner.db.close();
        await ended;
      });
    }
  },
);

slow('a flush waits for a member whose joinNetwork() did not wait, or has timed out', async () => {
  for (const wait of [{ waitForSync: false }, { timeoutMs: 300 }]) {
    await simulate({ nodes: 2 }, async (world) => {
      const { network, joiner } = await crowd(world);
      const joining = joiner.db.joinNetwork('n', wait).catch(() => null);
      await world.until(() => network.peers().length === 3);
      void network.flush();
      await joining;
      await world.sleep(300);
      assert.deepEqual((await network.flush()).holders, ['n2', 'n3']);
    });
  }
});

slow('a joiner counts for a number of members only once it has the writes', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { network, joiner } = await crowd(world);
    void joiner.db.joinNetwork('n');
    await untilSpared(world, network);
    await network.flush({ members: 2 });
    const theirs = tableOf(joiner.db.network('n')!);
    for (const { key } of tableOf(network).ownEntries()) assert.ok(theirs.has(key));
  });
});

// @shows flush-5
test('a joiner that freezes after announcing itself delays no flush, and still gets the writes', async () => {
  for (const isUdpBlocked of [false, true]) {
    await simulate({ nodes: 2, checks: true }, async (world) => {
      const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
      const joiner = await world.spawn();
      await world.sleep(1_000);
      const joining = joiner.db.joinNetwork('n');
      joiner.pause(2_000);
      await world.sleep(100);
      for (const [at, network] of networks.entries()) {
        tableOf(network).set(`login-${at}`, new Uint8Array(5_000));
        assert.deepEqual((await network.flush({ timeoutMs: 500 })).missing, ['n3']);
      }
      if (isUdpBlocked) world.cut('n1', 'n3', 'both', 'packets');
      assert.equal(tableOf(await joining).size, 2);
      assert.deepEqual((await networks[0]!.flush()).holders, ['n2', 'n3']);
    });
  }
});

slow(
  'a joiner that freezes after its sync does not take the freeze for silence of the flusher',
  async () => {
    await simulate(
      { seed: 1, nodes: 2, config: { tables: { bulkSyncTimeoutMs: 2_000 } } },
      async (world) => {
        const [network] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
        const joiner = await world.spawn();
        const warnings: string[] = [];
        joiner.db.on('warning', ({ code }) => warnings.push(code));
        await world.sleep(1_000);
        world.setLinks({ latencyMs: 20 });
        tableOf(network!).set('old', new Uint8Array(1));
        const joining = joiner.db.joinNetwork('n');
        await world.sleep(30);
        await network!.flush();
        // The joiner now has the tables, and waits for the flusher's word.
        await world.until(() => tableOf(joiner.db.network('n')!).has('old'));
        joiner.pause(2_500);
        tableOf(network!).set('new', new Uint8Array(1));
        assert.deepEqual((await network!.flush()).missing, ['n3']);
        assert.ok(tableOf(await joining).has('new'));
        assert.deepEqual(warnings, []);
      },
    );
  },
);

slow('a flush waits for a member that freezes once its joinNetwork() has resolved', async () => {
  for (const waitForSync of [true, false]) {
    await simulate({ nodes: 2 }, async (world) => {
      const [network] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
      const joiner = await world.spawn();
      await joiner.db.joinNetwork('n', { waitForSync });
      joiner.pause(1_000);
      await world.sleep(100);
      assert.deepEqual((await network!.flush()).holders, ['n2', 'n3']);
    });
  }
});
