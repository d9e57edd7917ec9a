import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../../support/slow.ts';
import { joinAll } from './replicas.ts';

const flagsOf = (network: Network) => network.table('flags', utf8(), { lifetime: 'network' });
const endpointsOf = (network: Network) => network.table('endpoints', utf8());

/**
 * Lets a member write, flush and publish the moment that it lists another.
 *
 * @returns what the other members have missed without a report; complete once the cluster is calm
 */
function actOnEachJoin(nodes: readonly SimNode[], networks: readonly Network[]): () => string[] {
  const [skipped, expected, seen] = [[] as string[], [] as string[], new Set<string>()];
  for (const [at, { db }] of nodes.entries()) {
    const network = networks[at]!;
    const channel = network.channel('news', utf8());
    const read = async (): Promise<void> => {
      for await (const { from, message } of channel.watch())
        if (message === db.name) seen.add(`${from} to ${db.name}`);
    };
    read().catch(() => undefined);
    db.on('messagesLost', ({ from, to }) => from === db.name && seen.add(`${from} to ${to}`));
    db.on('join', ({ name }) => {
      expected.push(`${db.name} to ${name}`);
      channel.publish(name).catch(() => undefined);
      flagsOf(network).set(db.name, name);
      network.flush().then(
        ({ holders }) => {
          if (!holders.includes(name)) skipped.push(`flush of ${db.name} without ${name}`);
        },
        (error: unknown) => skipped.push(String(error)),
      );
    });
  }
  return () => {
    assert.ok(expected.length > 0);
    return [...skipped, ...expected.filter((pair) => !seen.has(pair))];
  };
}

/** Runs until all list each other, and checks that no member is listed for a second without being a peer. */
async function untilMerged(world: World, networks: readonly Network[]): Promise<void> {
  const since = new Map<string, number>();
  for (let ms = 0; networks.some((it) => it.peers().length < networks.length); ms += 50) {
    assert.ok(ms < 120_000, 'the cluster did not merge');
    for (const [at, { db }] of world.nodes.entries()) {
      for (const { name } of db.members()) {
        const pair = `${db.name} lists ${name}`;
        if (!since.has(pair)) since.set(pair, ms);
        const isInTime = networks[at]!.peers().includes(name) || ms - since.get(pair)! < 1_000;
        assert.ok(isInTime, `${pair}, but not as a peer`);
      }
    }
    await world.sleep(50);
  }
}

/** Makes two clusters of three, which have never met. */
async function twoClusters(world: World): Promise<Network[]> {
  const first = await world.spawn({ join: false });
  for (let more = 0; more < 2; more += 1)
    await (await world.spawn({ join: false })).db.join([first.host]);
  const networks = await joinAll(world);
  await world.sleep(10_000);
  return networks;
}

// @shows convergence-22
test('after a merge, a listed member is a peer within a second, and no flush or message skips it', async () => {
  for (const seed of seedsUpTo(3)) {
    await simulate({ seed, nodes: 3, checks: true }, async (world) => {
      const networks = await twoClusters(world);
      const skipped = actOnEachJoin(world.nodes, networks);
      await world.node('n4').db.join([world.node('n1').host]);
      await untilMerged(world, networks);
      await world.sleep(3_000);
      assert.deepEqual(skipped(), []);
    });
  }
});

// @shows convergence-21
test('a member that starts while another is frozen or cut off becomes its peer when both are listed', async () => {
  for (const fault of ['freeze', 'partition'] as const) {
    for (const seed of seedsUpTo(2)) {
      await simulate({ seed, nodes: 3, checks: true }, async (world) => {
        const networks = await joinAll(world);
        if (fault === 'freeze') world.node('n3').pause(20_000);
        else world.partition([[world.node('n3')]]);
        await world.sleep(12_000);
        networks.push(await (await world.spawn()).db.joinNetwork('prod'));
        await world.sleep(7_900);
        world.heal();
        await world.until(() => world.node('n4').db.members().length === 4);
        await untilMerged(world, networks);
      });
    }
  }
});

// @shows convergence-21
slow('the others learn which networks a member joined and left while it was away', async () => {
  await simulate({ nodes: 8 }, async (world) => {
    const networks = await joinAll(world);
    const [away, others] = [world.node('n8'), world.nodes.slice(0, 7)];
    world.partition([[away]]);
    await world.sleep(20_000);
    networks[7]!.leave();
    await away.db.joinNetwork('other');
    await world.sleep(20_000);
    world.heal();
    await world.until(() => others.every(({ db }) => db.members().length === 8));
    await world.sleep(100);
    for (const { db } of others)
      assert.deepEqual([db.peers('prod').length, db.peers('other').length], [7, 1]);
  });
});

test('a flush waits for a member whose networks are unknown, until a third member vouches for them', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [, network] = await joinAll(world);
    const stranger = await world.spawn({ join: false });
    world.cut('n2', 'n3');
    await stranger.db.join([world.node('n1').host]);
    await world.until(() => world.node('n2').db.members().length === 3);
    await assert.rejects(network!.flush({ timeoutMs: 1_000 }), {
      fields: { timeoutMs: 1_000, holders: ['n1'], missing: ['n3'] },
    });
    assert.deepEqual((await network!.flush({ members: 1 })).missing, ['n3']);
    assert.deepEqual((await network!.flush({ timeoutMs: 10_000 })).missing, []);
  });
});

slow(
  'an ordinary join raises no question about networks and no report of lost messages',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const [, network] = await joinAll(world);
      await world.sleep(1_000);
      const asked = (): unknown[] =>
        world.nodes
          .slice(0, 3)
          .map(({ db }) => db.stats().tables.counters['tables.attachments.asked']);
      const [before, losses] = [asked(), [] as unknown[]];
      world.node('n2').db.on('messagesLost', (loss) => losses.push(loss));
      const joiner = await world.spawn();
      await world.until(() => world.node('n2').db.members().length === 4);
      await network!.channel('news', utf8()).publish('early');
      await joiner.db.joinNetwork('prod');
      await world.sleep(2_000);
      assert.deepEqual([asked(), losses], [before, []]);
    });
  },
);

/** Cuts `n1` and `n2` off until the others count them as failed. @returns the tables, and what `n3` and `n4` see appear */
async function partitioned(world: World, count = 2) {
  const networks = await joinAll(world);
  const tables = networks.map(endpointsOf);
  for (let at = 0; at < count; at += 1) tables[0]!.set(`key-${at}`, 'x'.repeat(100));
  await world.sleep(3_000);
  world.partition([world.nodes.slice(0, 2)]);
  await world.sleep(20_000);
  const created: string[] = [];
  for (const table of tables.slice(2)) {
    const read = async (): Promise<void> => {
      for await (const it of table.watch()) if (it.kind === 'create') created.push(it.key);
    };
    read().catch(() => undefined);
  }
  return { networks, tables, created };
}

// @shows deletes-1
test('an entry that was deleted during a partition does not show when it heals', async () => {
  for (const deleter of [0, 1]) {
    await simulate({ seed: 1 + deleter, nodes: 4, checks: true }, async (world) => {
      const { tables, created } = await partitioned(world);
      tables[deleter]!.delete('key-0');
      await world.sleep(10_000);
      world.heal();
      await world.sleep(10_000);
      assert.deepEqual(created, ['key-1', 'key-1']);
    });
  }
});

// @shows saving-32
slow(
  'the unchanged entries of a returning owner show at once, and are not sent again',
  async () => {
    await simulate({ nodes: 4 }, async (world) => {
      const { tables } = await partitioned(world, 200);
      const { db } = world.node('n1');
      const sent = (): number => db.stats().tables.counters['tables.sync.bytes'] ?? 0;
      const before = sent();
      world.heal();
      await world.until(() =>
        world
          .node('n3')
          .db.members()
          .some(({ name }) => name === 'n1'),
      );
      await world.sleep(50);
      assert.equal(tables[2]!.size, 200);
      await world.sleep(5_000);
      assert.ok(sent() - before < 2_000);
    });
  },
);

test('a write that a returning owner has flushed can be read on its holders', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [owner, reader] = (await joinAll(world)) as [Network, Network];
    endpointsOf(owner).set('old', 'x');
    await world.sleep(1_000);
    world.partition([['n1']]);
    await world.sleep(20_000);
    // The checks of the checksums get lost, so the entries stay hidden for the whole second.
    world.node('n2').db.on('join', () => world.cut('n2', 'n1', 'both', 'packets'));
    world.heal();
    await world.until(() => owner.peers().length === 2 && reader.peers().length === 2);
    assert.equal(endpointsOf(reader).size, 0);
    endpointsOf(owner).set('new', 'x');
    assert.deepEqual((await owner.flush()).holders, ['n2']);
    assert.equal(endpointsOf(reader).get('new'), 'x');
  });
});

slow(
  'a member that wakes to join requests that were given up makes itself known to their senders',
  async () => {
    for (const seed of [2, 4]) {
      await simulate({ seed, nodes: 2 }, async (world) => {
        const [first, frozen] = world.nodes as [SimNode, SimNode];
        const [, network] = await joinAll(world);
        const start = async (seeds: readonly SimNode[]): Promise<[SimNode, Network]> => {
          const node = await world.spawn({ join: false });
          await node.db.join(seeds.map(({ host }) => host));
          return [node, await node.db.joinNetwork(network!.name)];
        };
        const wakesAt = world.now + 60_000;
        frozen.pause(60_000);
        await world.sleep(8_000);
        const [second] = await start([first, frozen]);
        // Nobody who stays remembers the frozen member, so nobody accuses it, and it has nothing to refute.
        await first.stop();
        await world.sleep(wakesAt - world.now - 22_000);
        const [third, ofThird] = await start([second, frozen]);
        const [fourth, ofFourth] = await start([second, third, frozen]);
        await world.sleep(wakesAt - world.now + 1_000);
        assert.ok(network!.peers().includes(fourth.name));
        for (const each of [ofThird, ofFourth]) assert.ok(each.peers().includes(frozen.name));
      });
    }
  },
);
