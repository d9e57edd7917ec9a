// Processes that share a tables file, and are on different networks.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SeededRandom, randomBelow } from '../../../../src/runtime/index.ts';
import type { SpawnOptions, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import type { Saver } from '../../../support/faulty-disk.ts';
import { startOn } from '../../../support/faulty-disk.ts';
import { seedsUpTo, slow } from '../../../support/slow.ts';

type Config = NonNullable<SpawnOptions['config']>;

const NETWORKS = ['web', 'jobs', 'mail'];

const CONFIGS: Record<string, Config> = {
  'the defaults': {},
  'no room for copies': { tables: { copies: 1 }, limits: { maxKeptBytes: 0 } },
};

async function startAll(
  world: World,
  files: MemoryFiles,
  config: Config = {},
): Promise<[Saver, Saver, Saver]> {
  const processes: Saver[] = [];
  for (const name of NETWORKS) processes.push(await startOn(world, files, { name, config }));
  return processes as [Saver, Saver, Saver];
}

async function savedIn(world: World, files: MemoryFiles): Promise<(string | undefined)[]> {
  return (await startAll(world, files)).map(({ settings }) => settings.get('vat'));
}

for (const [name, config] of Object.entries(CONFIGS)) {
  // @shows flush-14
  test(`the first flush of each network outlasts a power cut, also after a takeover: ${name}`, async () => {
    for (const hasTakeover of [false, true]) {
      await simulate({ nodes: 0 }, async (world) => {
        const files = new MemoryFiles({ syncMs: 5 });
        const processes = await startAll(world, files, config);
        for (const [at, { network, node, settings }] of processes.entries()) {
          settings.set('vat', '19');
          const { saved, tookMs } = await network.flush();
          assert.equal(saved.length, 1);
          assert.ok(hasTakeover || tookMs < 500, `${tookMs} ms`);
          if (hasTakeover && at === 0) node.crash();
        }
        for (const node of world.nodes) node.crash();
        files.cutPower();
        assert.deepEqual(await savedIn(world, files), ['19', '19', '19']);
      });
    }
  });

  // @shows flush-14
  slow(`unflushed writes of processes that stop together are saved: ${name}`, async () => {
    for (const seed of seedsUpTo(30)) {
      await simulate({ nodes: 0, seed }, async (world) => {
        const random = new SeededRandom(seed);
        const files = new MemoryFiles({ syncMs: randomBelow(random, 20) });
        const processes = await startAll(world, files, config);
        if (seed % 2 === 0) for (const { settings } of processes) settings.set('vat', '16');
        await world.sleep(3_000);
        const stops = processes.map(async ({ network, node, settings }) => {
          await world.sleep(randomBelow(random, 3) * randomBelow(random, 15));
          settings.set('vat', '19');
          if (randomBelow(random, 3) === 0) network.leave();
          await node.db.stop();
        });
        await Promise.all(stops);
        assert.deepEqual(await savedIn(world, files), ['19', '19', '19'], `seed ${seed}`);
      });
    }
  });
}

test('if the saver has no room for a network, its flush and its stop name the limit', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const processes = await startAll(world, new MemoryFiles(), { limits: { maxEntries: 10 } });
    const [, { network, node }] = processes;
    for (const { settings } of processes)
      for (let at = 0; at < 8; at += 1) settings.set(`key-${at}`, 'on');
    const error = { code: 'ERR_FILE', message: /n1.*limits\.maxEntries/ };
    await assert.rejects(network.flush(), error);
    await assert.rejects(node.db.stop(), error);
  });
});
