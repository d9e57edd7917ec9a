// A crashed process restarts under the same name at a new address while its peers still have the old
// one. Its initial sync must not wait for replies that go to the old address, and its gossip must
// resume once the name is free.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../src/networkdb/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { slow } from '../../support/slow.ts';

for (const isAddressTaken of [false, true]) {
  const where = isAddressTaken ? 'an old address where another node is now' : 'a dead old address';
  slow(`a joiner whose peers know ${where} has its tables within 1.5 s`, async () => {
    const cluster = new DbCluster();
    const [a, b, c] = await cluster.spawnJoinedDbs(3);
    assert.ok(a && b && c);
    for (const { db } of [a, b, c]) {
      const network = await cluster.settle(db.joinNetwork('prod'));
      network.table('t', utf8()).set(db.name, 'v');
    }
    cluster.runFor(2_000);
    c.runtime.crash();
    cluster.dbs.splice(cluster.dbs.indexOf(c), 1);
    if (isAddressTaken) await cluster.spawnDb({ nodeName: 'd9' }, c.host);
    const again = await cluster.spawnDb({ nodeName: c.db.name }, '10.1.0.77');
    await cluster.settle(again.db.join([a.host]));
    const before = cluster.clock.now();
    const network = await cluster.settle(again.db.joinNetwork('prod'));
    const tookMs = cluster.clock.now() - before;
    assert.ok(tookMs < 1_500, `it took ${tookMs} ms`);
    assert.equal(network.table('t', utf8()).get(a.db.name), 'v');
    assert.equal(network.table('t', utf8()).get(b.db.name), 'v');
    await cluster.close();
  });
}

test('a process on no network sends the gossip that it queued while it waited for its name', async () => {
  const cluster = new DbCluster();
  const [a, b, c] = await cluster.spawnJoinedDbs(3);
  assert.ok(a && b && c);
  cluster.runFor(5_000);
  // The old machine vanishes, so the new process waits for a whole probe timeout, and its gossip goes quiet.
  cluster.network.partition([[c.host], [a.host, b.host, '10.1.0.77']]);
  c.runtime.crash();
  cluster.dbs.splice(cluster.dbs.indexOf(c), 1);
  const again = await cluster.spawnDb({ nodeName: c.db.name }, '10.1.0.77');
  await cluster.settle(again.db.join([a.host]));
  assert.equal(again.db.stats().tables.queued.cluster, 1);
  cluster.runFor(30_000);
  assert.equal(a.db.member(c.db.name)?.host, again.host);
  assert.equal(again.db.stats().tables.queued.cluster, 0);
  await cluster.close();
});
