// What joinNetwork() promises, over the real membership, codec and tables in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDB } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { MAX_OTHERS } from '../../../../src/networkdb/replication/sync/join-sync.ts';
import { DbCluster } from '../../../../testkit/cluster.ts';
import { quickOr, slow } from '../../../support/slow.ts';

void test('after joinNetwork times out, the network stays joined and its initial sync continues', async () => {
  const cluster = new DbCluster();
  const [a, b] = await cluster.spawnJoinedDbs(2);
  assert.ok(a && b);
  assert.equal(a.db.network('prod'), undefined);
  (await cluster.settle(b.db.joinNetwork('prod'))).table('t', utf8()).set('k', 'v');
  assert.ok(cluster.runUntil(() => a.db.peers('prod').length === 1, 1_000));
  b.runtime.pause(1_000);
  const late = cluster.settle(a.db.joinNetwork('prod', { timeoutMs: 300 }));
  await assert.rejects(late, { code: 'ERR_TIMEOUT' });
  const again = a.db.joinNetwork('prod');
  const network = a.db.network('prod');
  assert.ok(network);
  assert.equal(a.db.network('prod'), network);
  assert.equal(network.table('t', utf8()).get('k'), undefined);
  assert.equal(await cluster.settle(again), network);
  assert.equal(network.table('t', utf8()).get('k'), 'v');
  network.leave();
  assert.equal(a.db.network('prod'), undefined);
  assert.equal(await cluster.settle(a.db.joinNetwork('prod')), a.db.network('prod'));
  await cluster.close();
  assert.throws(() => a.db.network('prod'), { code: 'ERR_CLOSED' });
});

slow(
  'a joiner gets the writes of a member that reuses the address of an undetected dead process',
  async () => {
    for (const [nodeName, lateName] of [
      ['a-new', 'late'],
      // This name sorts after the dead member's, so its record arrives later.
      ['z-new', 'later'],
    ] as const) {
      const cluster = new DbCluster();
      // A seed that probes would notice the restart before the joiner comes.
      const [seed, old] = await cluster.spawnJoinedDbs(2, { probe: { intervalMs: false } });
      assert.ok(seed && old);
      for (const { db } of [seed, old]) await cluster.settle(db.joinNetwork('prod'));
      old.runtime.crash();
      cluster.dbs.splice(cluster.dbs.indexOf(old), 1);
      const anew = await cluster.spawnDb({ nodeName }, old.host);
      await cluster.settle(anew.db.join([seed.host]));
      (await cluster.settle(anew.db.joinNetwork('prod'))).table('t', utf8()).set(nodeName, 'v');
      const late = await cluster.spawnDb({ nodeName: lateName });
      await cluster.settle(late.db.join([seed.host]));
      assert.ok(late.db.member(old.db.name), 'it is not known to be dead');
      const before = cluster.clock.now();
      const network = await cluster.settle(late.db.joinNetwork('prod'));
      assert.equal(network.table('t', utf8()).get(nodeName), 'v');
      assert.ok(cluster.clock.now() - before < 1_000, 'nor waited for');
      await cluster.close();
    }
  },
);

/** Each node joins right after the previous one has written. @returns the keys that joiners lacked */
async function joinInTurn(cluster: DbCluster, dbs: readonly NetworkDB[]): Promise<string[]> {
  const lacks: string[] = [];
  for (const [at, db] of dbs.entries()) {
    const table = (await cluster.settle(db.joinNetwork('prod'))).table('t', utf8());
    const before = dbs.slice(0, at).map(({ name }) => name);
    lacks.push(...before.filter((key) => !table.has(key)).map((key) => `${db.name} ${key}`));
    table.set(db.name, 'v');
  }
  return lacks;
}

// @shows joins-5
test('a joiner gets the writes of a member that joined the network just before', async () => {
  for (const count of quickOr([2, 5], [2, 5, 12])) {
    const cluster = new DbCluster({ seed: count, lossRate: 0.1 });
    const dbs = (await cluster.spawnJoinedDbs(count)).map(({ db }) => db);
    assert.deepEqual(await joinInTurn(cluster, dbs), []);
    await cluster.close();
  }
});

slow('a joiner gets recent writes even in a cluster too large to ask every node', async () => {
  const cluster = new DbCluster({ seed: 3 });
  const dbs = (await cluster.spawnJoinedDbs(MAX_OTHERS + 8)).map(({ db }) => db);
  assert.deepEqual(await joinInTurn(cluster, dbs.slice(0, 12)), []);
  await cluster.close();
});

void test('a node that is not on the network delays a join by 2 s at most, however long it hangs', async () => {
  const cluster = new DbCluster();
  const [a, b, hung] = await cluster.spawnJoinedDbs(3);
  assert.ok(a && b && hung);
  (await cluster.settle(a.db.joinNetwork('prod'))).table('t', utf8()).set('k', 'v');
  hung.runtime.pause(60_000);
  const before = cluster.clock.now();
  const network = await cluster.settle(b.db.joinNetwork('prod'));
  assert.ok(cluster.clock.now() - before <= 2_000);
  assert.equal(network.table('t', utf8()).get('k'), 'v');
  await cluster.close();
});

slow(
  'members that join a network at nearly the same moment do not wait for each other',
  async () => {
    for (let apartMs = 0; apartMs <= 12; apartMs += 0.5) {
      const cluster = new DbCluster({ seed: 1 + 2 * apartMs });
      const nodes = await cluster.spawnJoinedDbs(4);
      const startedAt = cluster.clock.now();
      const joins = [];
      for (const { db } of nodes) {
        joins.push(db.joinNetwork('prod'));
        cluster.runFor(apartMs);
      }
      await cluster.settle(Promise.all(joins));
      const tookMs = cluster.clock.now() - startedAt - 4 * apartMs;
      assert.ok(tookMs < 500, `${tookMs} ms, ${apartMs} ms apart`);
      await cluster.close();
    }
  },
);
