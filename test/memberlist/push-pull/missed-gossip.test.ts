import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../src/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

/** No periodic push/pull falls into a test. */
const config = { pushPull: { intervalMs: 3_600_000 } };
const KEYS = Array.from({ length: 32 }, (_, at) => `shard ${at}`);

async function settled(world: World): Promise<Network[]> {
  const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
  await world.sleep(5_000);
  return networks;
}

/** Makes a change whose gossip has ended before a member gets packets again. */
async function unseenBy(world: World, { host }: SimNode, change: () => unknown): Promise<void> {
  world.network.dropPacket = (_, to) => to.host === host;
  void change();
  await world.sleep(1_200);
  world.network.dropPacket = null;
}

const startedPushPulls = (world: World): number =>
  world.nodes.reduce(
    (sum, { db }) => sum + (db.stats().membership.counters['pushPulls.started'] ?? 0),
    0,
  );

// @shows work-4
test('a member that misses the gossip of a drain, a resume, new tags or a leave catches up within seconds', async () => {
  await simulate({ nodes: 4, config }, async (world) => {
    const [unaware, other, changing] = (await settled(world)) as [Network, Network, Network];
    const { db } = world.node('n3');
    const viewOf = (network: Network, node: string): string =>
      JSON.stringify([
        KEYS.map((key) => network.membersFor(key)),
        world.node(node).db.member('n3')?.tags,
      ]);
    const changes = [
      () => db.drain(),
      () => db.resume(),
      () => db.setTags({ a: 'b' }),
      () => changing.leave(),
    ];
    for (const change of changes) {
      await unseenBy(world, world.node('n1'), change);
      await world.until(() => viewOf(unaware, 'n1') === viewOf(other, 'n2'), { withinMs: 4_000 });
      await world.sleep(3_000);
    }
  });
});

slow('members that miss nothing compare nothing', async () => {
  await simulate({ nodes: 8, config }, async (world) => {
    await settled(world);
    const before = startedPushPulls(world);
    assert.ok(before > 0);
    for (const { db } of world.nodes) {
      db.drain();
      await world.sleep(2_500);
    }
    assert.equal(startedPushPulls(world), before);
  });
});

slow('a difference that cannot be mended is compared ever more rarely', async () => {
  await simulate({ nodes: 2, config }, async (world) => {
    await settled(world);
    world.partition([['n1']], 'streams');
    await unseenBy(world, world.node('n1'), () => world.node('n2').db.drain());
    const before = startedPushPulls(world);
    await world.sleep(120_000);
    assert.ok(startedPushPulls(world) - before <= 14, `${startedPushPulls(world) - before}`);
  });
});

slow(
  'a member that misses the gossip of a kill soon drops the process, also if its address is reused',
  async () => {
    const timesMs: number[] = [];
    for (let seed = 1; seed <= 10; seed += 1) {
      await simulate(
        { seed, nodes: 4, config: { gossip: { retransmitMult: 1 } } },
        async (world) => {
          const [unaware, ...others] = world.nodes as [SimNode, ...SimNode[]];
          const lists = ({ db }: SimNode): boolean =>
            db.members().some(({ name }) => name === 'old');
          const place = { host: '10.0.9.1', join: others.slice(0, 1) };
          await world.sleep(5_000);
          const killed = await world.spawn({ name: 'old', ...place });
          await world.until(() => lists(unaware));
          killed.crash();
          const killedAt = world.now;
          world.network.dropPacket = (_, { host }) => host === unaware.host;
          await world.spawn({ name: 'new', ...place });
          await world.until(() => !others.some(lists));
          await world.sleep(300);
          world.network.dropPacket = null;
          await world.until(() => !lists(unaware));
          timesMs.push(world.now - killedAt);
        },
      );
    }
    // That includes its own suspicion of the process.
    assert.ok(Math.max(...timesMs) < 12_000, timesMs.join());
  },
);
