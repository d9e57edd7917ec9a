// What a node keeps of a network once the reaper has forgotten its leave.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { fieldsKeyedBy } from '../../support/heap.ts';
import { slow } from '../../support/slow.ts';

const config = { tables: { reapEntryMs: 60_000 } };
const UNTIL_REAPED_MS = 120_000;

/**
 * Bounded caches of what links and packets have delivered. Newer entries displace the old ones, so these need no cleanup. Finding
 * them also shows that the search works.
 */
const CACHES = ['LinkWatermarks.#keyspaces', 'Links.#laneIds', 'RecentPackets.#latest'];

/** Makes every kind of call on a network. Its subscription and its handler end with the signal. */
async function useEverything(network: Network, signal: AbortSignal): Promise<void> {
  network.table('sessions', json(), { logKeys: false }).set('large', 'x'.repeat(3_000));
  network.table('leases', json(), { ttlMs: 5_000 }).set('key', 1);
  const settings = network.table('settings', json(), { lifetime: 'network' });
  settings.set('key', 1);
  settings.delete('key');
  await network.flush();
  await network.flush({ members: 'majority', majorityOf: 2 });
  const news = network.channel('news', json(), { route: 'watchers', afterWrites: true });
  news.subscribe(() => undefined, { signal });
  await news.publish(1);
  const echo = network.service('echo', json());
  echo.serve((request) => request, { signal });
  await echo.callAny(1);
  network.watch({ signal });
  network.watchOwned(['key'], { majorityOf: 2, signal });
}

slow('no map or set has a key for a left network once the reaper has come', async () => {
  await simulate({ nodes: 2, config }, async (world) => {
    const visit = async (name: string, using: AbortController): Promise<Network[]> => {
      const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork(name)));
      for (const network of networks) await useEverything(network, using.signal);
      for (const network of networks) network.leave();
      return networks;
    };
    const [early, late] = [new AbortController(), new AbortController()];
    const handles = [...(await visit('vacated-1', early)), ...(await visit('vacated-2', late))];
    early.abort();
    // The last leaver first keeps its deletes, by default for two hours. Only then does its own leave age.
    await world.sleep(4 * config.tables.reapEntryMs + 2 * UNTIL_REAPED_MS);
    late.abort();
    for (const handle of handles) {
      handle.table('afterwards', json());
      handle.table('secret afterwards', json(), { logKeys: false });
    }
    await world.sleep(10_000);
    assert.deepEqual(await fieldsKeyedBy(/vacated-\d/), CACHES);
  });
});

test('a table with logKeys: false still hides its keys if the node returns after the reaper', async () => {
  await simulate({ nodes: 1, config }, async (world) => {
    const { db } = world.nodes[0]!;
    const network = await db.joinNetwork('shop');
    const before = network.table('sessions', json(), { logKeys: false });
    network.leave();
    await world.sleep(UNTIL_REAPED_MS);
    const meanwhile = network.table('tokens', json(), { logKeys: false });
    await db.joinNetwork('shop');
    for (const table of [before, meanwhile, network.table('sessions', json())])
      assert.throws(() => table.update('secret', 1), /the key \(hidden\)/);
    assert.throws(() => network.table('prices', json()).update('apple', 1), /the key "apple"/);
  });
});

test('a subscription that stays open gets its messages if the node returns after the reaper', async () => {
  await simulate({ nodes: 2, config }, async (world) => {
    const [reader, sender] = world.nodes.map(({ db }) => db);
    const network = await reader!.joinNetwork('shop');
    const news = (await sender!.joinNetwork('shop')).channel('news', json(), { route: 'watchers' });
    const received: unknown[] = [];
    network.channel('news', json()).subscribe(({ message }) => received.push(message));
    // The first message goes to every member. The second one goes by the list of watches.
    const publishTwo = async (first: number): Promise<void> => {
      for (const message of [first, first + 1]) {
        await news.publish(message);
        await world.sleep(1_000);
      }
    };
    await publishTwo(1);
    network.leave();
    await world.sleep(UNTIL_REAPED_MS);
    await reader!.joinNetwork('shop');
    await publishTwo(3);
    assert.deepEqual(received, [1, 2, 3, 4]);
  });
});
