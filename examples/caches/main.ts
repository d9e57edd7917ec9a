import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';

import { Keyv } from 'keyv';
import { NetworkDB } from 'networkdb';
import { NetworkStore } from 'networkdb/keyv';

import { localCache } from './local-cache.ts';

/* Two replicas in one process, each with both kinds of cache. A service has one, and calls `joinCluster()`. */

const keys = [randomBytes(32)];
const database = new Map([['price', 10]]);

async function startReplica(seeds: string[]) {
  const db = await NetworkDB.create({
    bindAddress: '127.0.0.1',
    bindPort: 0,
    encryption: { keys },
  });
  await db.join(seeds);
  const network = await db.joinNetwork('shop');
  const shared = new Keyv<string>(new NetworkStore(network));
  const local = localCache(db, network, 'prices', (key) => Promise.resolve(database.get(key)));
  return { db, shared, local };
}

const a = await startReplica([]);
const b = await startReplica([`127.0.0.1:${a.db.localMember.port}`]);

await a.shared.set('/products/7', '<h1>Lamp</h1>', 60_000);
assert.equal(await b.shared.get('/products/7'), '<h1>Lamp</h1>');
console.log('one replica has cached a page, and the other has it too');

assert.equal(await b.local.get('price'), 10);
database.set('price', 12);
await a.local.invalidate('price');
assert.equal(await a.local.get('price'), 12);
for (let tries = 0; (await b.local.get('price')) !== 12; tries += 1) {
  assert.ok(tries < 1_000, 'the old price is still cached');
  await delay(10);
}
console.log('one replica has changed a price, and the other has dropped its copy');

for (const { db } of [a, b]) await db.close();
