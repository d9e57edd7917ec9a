// Starts that could wait for ever although waiting protects nothing, each beside its neighbour that must wait.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { JoinClusterOptions } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Replica } from './replicas.ts';
import {
  hostOf,
  KEY,
  OTHER_KEY,
  reasonOf,
  startHolders,
  startService,
  vanish,
} from './replicas.ts';

const LIST = [1, 2, 3].map(hostOf);

function readyAlone({ warnings }: Replica): string[] {
  return warnings.filter((it) => it.startsWith('WARN_READY_ALONE'));
}

/** Cuts the power of three machines. The first returns with another key than the others. */
async function powerCut(
  world: World,
  options: JoinClusterOptions,
  keepsFiles = true,
): Promise<Replica[]> {
  world.names.set('members', LIST);
  const all = { ...options, tables: { file: 'tables' } };
  const old = await startHolders(world, [1, 2, 3], all);
  for (const { process } of old) process.crash();
  const restart = ({ process: { files } }: Replica, at: number): Promise<Replica> =>
    startService(world, at + 1, { ...all, ...(at ? KEY : OTHER_KEY) }, keepsFiles ? { files } : {});
  return Promise.all(old.map(restart));
}

for (const [what, seeds, limitMs] of [
  ['a fixed list', LIST, 40_000],
  ['a name', ['members'], 120_000],
] as const) {
  slow(
    `with ${what}, one machine with an old key delays those with files as a silent one`,
    async () => {
      await simulate({}, async (world) => {
        const since = world.now;
        const [odd, ...others] = (await powerCut(world, { seeds })) as [Replica, Replica, Replica];
        await world.sleep(20_000);
        assert.match(reasonOf(others[0]), /10.1.0.1 refuses.*waits up to.*give it the current one/);
        await world.until(() => others.every(({ network }) => network.standing === 'ready'), {
          withinMs: since + limitMs + 15_000 - world.now,
        });
        for (const { settings } of others) assert.equal(settings.get('vat'), '19');
        assert.match(others.flatMap(readyAlone).join(), /10.1.0.1 refuses this member/);
        for (const [at, replica] of others.entries()) {
          await replica.db.joinNetwork(`tenant-${at}`);
          assert.match(
            readyAlone(replica).join(),
            /ready on tenant-.*10.1.0.1 refuses this member/,
          );
        }
        await world.sleep(150_000);
        assert.equal(odd.network.standing, 'joining');
      });
    },
  );
}

for (const [what, options, keepsFiles] of [
  ['without saved tables', {}, false],
  ["with silentSeeds: 'wait'", { silentSeeds: 'wait' }, true],
] as const) {
  slow(`${what}, a rejection holds up even most of the machines`, async () => {
    await simulate({}, async (world) => {
      const all = await powerCut(world, { seeds: LIST, ...options }, keepsFiles);
      await world.sleep(200_000);
      for (const { network } of all) assert.equal(network.standing, 'joining');
    });
  });
}

slow(
  'a deploy with a wrong key that has reached most machines still waits for the one that runs',
  async () => {
    await simulate({}, async (world) => {
      const options = { seeds: LIST, tables: { file: 'tables' } };
      const [, ...replaced] = await startHolders(world, [1, 2, 3], options);
      for (const { db } of replaced) await db.stop();
      const wrong = await Promise.all(
        replaced.map(({ process: { files } }, at) =>
          startService(world, at + 2, { ...options, ...OTHER_KEY }, { files }),
        ),
      );
      await world.sleep(130_000);
      for (const it of wrong) assert.match(reasonOf(it), /^the seed 10.1.0.1 refuses this member/);
    });
  },
);

for (const [failing, standing] of [
  [['host-3'], 'ready'],
  [['host-2', 'host-3'], 'joining'],
] as const) {
  slow(
    `if the lookups of ${failing.length} of 3 machines fail, the first is ${standing} after a minute`,
    async () => {
      await simulate({}, async (world) => {
        const seeds = [1, 2, 3].map(
          (at) => (world.names.set(`host-${at}`, [hostOf(at)]), `host-${at}`),
        );
        await startService(world, 2, { seeds }, { failingNames: new Set(seeds) });
        const first = await startService(world, 1, { seeds }, { failingNames: new Set(failing) });
        await world.sleep(30_000);
        assert.match(reasonOf(first), /^the lookup of host-\d failed/);
        await world.sleep(30_000);
        assert.equal(first.network.standing, standing);
        assert.equal(readyAlone(first).length, standing === 'ready' ? 1 : 0);
      });
    },
  );
}

for (const [what, options, hasEntry, standing] of [
  ['without lasting entries', {}, false, 'ready'],
  ['with a lasting entry', {}, true, 'joining'],
  ["with silentSeeds: 'wait'", { silentSeeds: 'wait' }, false, 'joining'],
] as const) {
  slow(
    `${what}, a replacement for dead pods that DNS lists is ${standing} after five minutes`,
    async () => {
      await simulate({}, async (world) => {
        const seeds = ['members'];
        world.names.set('members', LIST);
        const old = await Promise.all([1, 2, 3].map((at) => startService(world, at, { seeds })));
        await Promise.all(old.map(({ network }) => network.ready()));
        if (hasEntry) old[0]!.settings.set('vat', '19');
        await world.sleep(3_000);
        vanish(world, old.slice(0, 2));
        await world.sleep(30_000);
        world.names.set('members', [...LIST, hostOf(4)]);
        const fresh = await startService(world, 4, { seeds, ...options });
        await world.sleep(290_000);
        assert.match(
          reasonOf(fresh),
          hasEntry || 'silentSeeds' in options ? /without a limit/ : /up to 300 s/,
        );
        await world.sleep(20_000);
        assert.equal(fresh.network.standing, standing);
        assert.equal(readyAlone(fresh).length, standing === 'ready' ? 1 : 0);
      });
    },
  );
}

test('a process on this host that rejects the key gets a warning only for a network that it is on', async () => {
  await simulate({}, async (world) => {
    const shop = await startService(world, 1, {}, { service: 'shop' });
    await shop.db.joinNetwork('settings');
    await shop.db.joinNetwork('networkdb.shared');
    const blog = await startService(world, 1, OTHER_KEY, { service: 'blog' });
    await blog.network.ready({ timeoutMs: 5_000 });
    for (const network of ['own', 'networkdb.shared'])
      await blog.db.joinNetwork(network, { timeoutMs: 100 });
    assert.deepEqual(readyAlone(blog), []);
    await blog.db.joinNetwork('settings', { timeoutMs: 100 });
    assert.match(
      readyAlone(blog).join(),
      /ready on settings .* the process at \S+:7946, .* refuses this member.*CLUSTER_KEYS.*NETWORKDB_PORTS/,
    );
  });
});
