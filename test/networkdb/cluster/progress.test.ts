// Healthy members get on with their work while others join, crash or are hard to reach.
import assert from 'node:assert/strict';

import type { Network, Table } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const tableOf = (network: Network): Table<string> =>
  network.table('t', utf8(), { lifetime: 'network' });
const countOf = ({ db }: SimNode, name: string): number => db.stats().tables.counters[name] ?? 0;

/** Puts all nodes on a network. @returns the first one's, which has links to the others */
async function enterAll(world: World): Promise<Network> {
  const [network] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
  await world.sleep(3_000);
  await save(network!, 'first');
  return network!;
}

async function save(network: Network, key: string): Promise<number> {
  tableOf(network).set(key, 'v');
  return (await network.flush()).tookMs;
}

slow('a join ends at once beside a flushing member that has evicted a tombstone', async () => {
  await simulate({ nodes: 2, config: { limits: { maxTombstones: 100 } } }, async (world) => {
    const network = await enterAll(world);
    for (let at = 0; at < 200; at += 1) tableOf(network).set(`k${at}`, 'v');
    for (let at = 0; at < 200; at += 1) tableOf(network).delete(`k${at}`);
    await network.flush();
    const { db } = await world.spawn();
    const beganAt = world.now;
    await db.joinNetwork('n');
    assert.ok(world.now - beganAt < 1_000, `${world.now - beganAt} ms`);
  });
});

slow('members keep their links while they call a seed that is gone', async () => {
  const config = { rejoin: { bootstrapIntervalMs: 5_000 }, pushPull: { intervalMs: 3_000 } };
  await simulate({ nodes: 2, config }, async (world) => {
    const network = await enterAll(world);
    const before = countOf(world.node('n1'), 'links.resumed');
    world.node('n2').db.setBootstrap(['10.0.0.1', '10.0.0.9']);
    await world.sleep(20_000);
    await save(network, 'second');
    assert.equal(countOf(world.node('n1'), 'links.resumed'), before);
  });
});

slow(
  'a flush ends although each dead process of a crash loop is followed by the next',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const network = await enterAll(world);
      const flushes: Promise<number>[] = [];
      for (let round = 0; round < 40; round += 1) {
        const node = await world.spawn({ host: '10.0.1.1' });
        if (round >= 20) node.db.joinNetwork('n').catch(() => undefined);
        await world.sleep(30);
        node.crash();
        flushes.push(save(network, `k${round}`));
        await world.sleep(220);
      }
      const slowestMs = Math.max(...(await Promise.all(flushes)));
      assert.ok(slowestMs < 3_000, `${slowestMs} ms`);
    });
  },
);

slow('a member whose TCP is blocked gets a small write that it has missed', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const network = await enterAll(world);
    world.cut('n1', 'n2', 'both', 'streams');
    world.network.dropPacket = (_from, _to, { length }) => length > 600;
    const noise = Array.from({ length: 120 }, () => world.random.uint32().toString(36)).join('');
    tableOf(network).set('missed', noise);
    await world.sleep(120_000);
    const theirs = tableOf(world.node('n2').db.network('n')!);
    assert.equal(theirs.has('missed'), false);
    world.network.dropPacket = null;
    await world.until(() => theirs.has('missed'), { withinMs: 120_000 });
  });
});
