import keyvTestSuite from '@keyv/test-suite';
import { Keyv as Keyv5 } from 'keyv-5';
import { Keyv as Keyv6 } from 'keyv-6';
import { NetworkDB } from 'networkdb';
import { NetworkStore } from 'networkdb/keyv';
import { simulate } from 'networkdb/simulator';
import * as vitest from 'vitest';

/* Keyv's own tests of a store. A second member is there, so that every write waits for a replica. */

const options = { bindAddress: '127.0.0.1', bindPort: 0 };
const [db, other] = [await NetworkDB.create(options), await NetworkDB.create(options)];
await other.join([`127.0.0.1:${db.localMember.port}`]);
const [network] = await Promise.all([db.joinNetwork('shop'), other.joinNetwork('shop')]);
vitest.afterAll(() => Promise.all([db.close(), other.close()]));

/** Its types fit only one version of Keyv and of Vitest. */
const runSuite = keyvTestSuite as (...given: unknown[]) => void;
const store = () => new NetworkStore(network);
vitest.describe('Keyv 5', () => runSuite(vitest, Keyv5, store));
vitest.describe('Keyv 6', () => {
  // The suite expects one result, as Keyv 5 gives it. Keyv 6 gives one for each key, with any store.
  const outdated = '.deleteMany([keys]) with nonexistent keys resolves to false';
  const it = (name: string, run: () => unknown) =>
    vitest.it(name, { fails: name === outdated }, run);
  runSuite({ ...vitest, it }, Keyv6, store);
});

vitest.test(
  'Keyv 6 iterates over a namespace, and gets a result for each deleted key',
  async () => {
    const cache = new Keyv6(store(), { namespace: 'pages' });
    await new Keyv6(store()).set('other', 0);
    await cache.setMany([{ key: '/a b', value: 1, ttl: 60_000 }]);
    const entries: unknown[] = [];
    for await (const entry of cache.iterator()) entries.push(entry);
    vitest.expect(entries).toEqual([['/a b', 1]]);
    vitest.expect(await cache.deleteMany(['/a b', 'other'])).toEqual([true, false]);
  },
);

vitest.test(
  'in Keyv 6, a change that a replica does not confirm resolves without a listener',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const [own] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('shop')));
      world.node('n2').pause(20_000);
      vitest.expect(await new Keyv6(new NetworkStore(own!)).set('price', 12)).toBe(true);
    });
  },
);
