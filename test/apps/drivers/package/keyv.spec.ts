import keyvTestSuite from '@keyv/test-suite';
import { Keyv } from 'keyv';
import { NetworkDB } from 'networkdb';
import { NetworkStore } from 'networkdb/keyv';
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
// The suite expects one result, as Keyv 5 gives it. Keyv 6 gives one for each key, with any store.
const outdated = '.deleteMany([keys]) with nonexistent keys resolves to false';
const isKeyv6 = Array.isArray(await new Keyv().deleteMany([]));
const it = (name: string, run: () => unknown) =>
  vitest.it(name, { fails: isKeyv6 && name === outdated }, run);
runSuite({ ...vitest, it }, Keyv, store);
