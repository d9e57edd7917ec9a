// Each test sets an interval to two values, and checks the effect that the manual describes.
import assert from 'node:assert/strict';

import type { NetworkDBOptions, Table } from '../../src/index.ts';
import { json } from '../../src/index.ts';
import type { World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { slow } from '../support/slow.ts';

type Scene = (world: World, own: Table<unknown>, other: Table<unknown>) => Promise<number>;

/** Plays a scene on two members that share a table. */
async function measure(config: NetworkDBOptions, scene: Scene): Promise<number> {
  const { value } = await simulate({ nodes: 2, config }, async (world) => {
    const open = async (name: string) =>
      (await world.node(name).db.joinNetwork('shop')).table('t', json());
    const [own, other] = [await open('n1'), await open('n2')];
    await world.sleep(5_000);
    return scene(world, own, other);
  });
  return value;
}

async function timeUntil(world: World, holds: () => boolean): Promise<number> {
  const since = world.now;
  await world.until(holds, { withinMs: 100_000 });
  return world.now - since;
}

/** How much a counter grows in 30 s, once the members have noticed a cut. */
function growthOf(counter: string, cut?: 'all' | 'packets'): Scene {
  return async (world) => {
    const read = (): number => {
      const { membership, tables } = world.node('n1').db.stats();
      return { ...membership.counters, ...tables.counters }[counter] ?? 0;
    };
    if (cut !== undefined) world.cut('n1', 'n2', 'both', cut);
    await world.sleep(20_000);
    const before = read();
    await world.sleep(30_000);
    return read() - before;
  };
}

function assertBetween(value: number, least: number, most: number): void {
  assert.ok(value >= least && value <= most, `${value} is not from ${least} to ${most}`);
}

slow('gossip.intervalMs delays only a lost write, even without gossip.prompt', async () => {
  const write =
    (lossMs: number): Scene =>
    (world, own, other) => {
      const mendedAt = world.now + lossMs;
      world.network.dropPacket = () => world.now < mendedAt;
      own.set('key', 1);
      return timeUntil(world, () => other.has('key'));
    };
  for (const intervalMs of [50, 400]) {
    const config = { gossip: { intervalMs, prompt: false } };
    assertBetween(await measure(config, write(0)), 0, 5);
    assertBetween(await measure(config, write(10)), intervalMs, 1.5 * intervalMs + 5);
  }
});

slow(
  'bulk syncs run only if probes cannot compare, by default at the interval of push/pulls',
  async () => {
    const counter = 'tables.comparisons.begun';
    for (const intervalMs of [3_000, 10_000]) {
      for (const config of [
        { tables: { bulkSyncIntervalMs: intervalMs } },
        { pushPull: { intervalMs } },
      ]) {
        assert.equal(await measure(config, growthOf(counter)), 0);
        assert.equal(await measure(config, growthOf(counter, 'packets')), 30_000 / intervalMs);
      }
    }
  },
);

slow('reconnects to a silent member are at least two probe timeouts apart', async () => {
  const attempts = (reconnectIntervalMs: number): Promise<number> =>
    measure(
      { rejoin: { reconnectIntervalMs, bootstrapIntervalMs: false } },
      growthOf('rejoin.attempts', 'all'),
    );
  assertBetween(await attempts(100), 15, 30);
  assert.equal(await attempts(5_000), 6);
});

slow('a tombstone is freed within a reap period of tables.reapEntryMs', async () => {
  for (const reapPeriodMs of [1_000, 20_000]) {
    const keptMs = await measure(
      { tables: { reapEntryMs: 60_000, reapPeriodMs } },
      (world, own) => {
        own.set('key', 1);
        own.delete('key');
        return timeUntil(
          world,
          () => world.node('n1').db.stats().tables.limits.maxTombstones.used === 0,
        );
      },
    );
    assertBetween(keptMs, 59_000 - reapPeriodMs, 60_000);
  }
});
