import assert from 'node:assert/strict';
import { test } from 'node:test';

import type {
  Network,
  NetworkDB,
  NetworkDBOptions,
  WatchOwnedOptions,
} from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { slow } from '../../support/slow.ts';

const KEYS = Array.from({ length: 60 }, (_, at) => `shard-${at}`);

interface Worker {
  readonly db: NetworkDB;
  readonly host: string;
  readonly network: Network;
  readonly owned: Set<string>;
  readonly ended: Promise<void>;
  crash(): void;
}

async function startWorker(
  cluster: DbCluster,
  options: NetworkDBOptions = {},
  watch: WatchOwnedOptions = {},
): Promise<Worker> {
  const seeds = cluster.dbs.filter(({ db }) => db.node.isOpen).map(({ host }) => host);
  const { db, host, runtime } = await cluster.spawnDb(options);
  await cluster.settle(db.join(seeds));
  const network = await cluster.settle(db.joinNetwork('work'));
  const owned = new Set<string>();
  const follow = async (): Promise<void> => {
    for await (const { gained, lost } of network.watchOwned(KEYS, watch)) {
      for (const key of lost) assert.ok(owned.delete(key));
      for (const key of gained) assert.ok(!owned.has(key) && owned.add(key));
    }
  };
  return { db, host, network, owned, ended: follow(), crash: () => runtime.crash() };
}

/** Lets virtual time pass while readers run. */
async function pass(cluster: DbCluster, ms: number): Promise<void> {
  await cluster.settle(new Promise<void>((resolve) => cluster.network.clock.schedule(ms, resolve)));
}

function assertOneOwner(workers: readonly Worker[]): void {
  assert.deepEqual(workers.flatMap(({ owned }) => [...owned]).sort(), [...KEYS].sort());
}

test('every key has one owner after a join, a drain, a resume, a leave and a close', async () => {
  const cluster = new DbCluster();
  const [a, b, c] = [
    await startWorker(cluster),
    await startWorker(cluster),
    await startWorker(cluster),
  ];
  const step = async (change: () => unknown, idle: readonly Worker[]): Promise<void> => {
    await cluster.settle(Promise.resolve(change()));
    await pass(cluster, 2_000);
    assertOneOwner([a, b, c]);
    for (const worker of [a, b, c]) assert.equal(worker.owned.size === 0, idle.includes(worker));
  };
  await step(() => undefined, []);
  for (const key of a.owned) assert.equal(b.network.membersFor(key)[0], a.db.name);
  await step(() => a.db.drain(), [a]);
  assert.equal(b.db.member(a.db.name)?.isDraining, true);
  await step(() => a.db.resume(), []);
  await step(() => b.network.leave(), [b]);
  await step(() => c.db.leave(), [b, c]);
  await cluster.close();
  await Promise.all([a.ended, b.ended, c.ended]);
  assert.equal(a.owned.size, 0);
});

test('draining never empties the list, and leaves the majority alone', async () => {
  const cluster = new DbCluster();
  const workers = [
    await startWorker(cluster),
    await startWorker(cluster),
    await startWorker(cluster),
  ] as const;
  const [a, b, c] = workers;
  a.db.drain();
  b.db.drain();
  await pass(cluster, 2_000);
  assert.deepEqual(a.network.membersFor('k', { majorityOf: 5 }), [c.db.name]);
  c.db.drain();
  await pass(cluster, 2_000);
  assert.equal(a.network.membersFor('k').length, 3);
  assertOneOwner(workers);
  await cluster.close();
  a.db.drain();
});

slow('a member that is cut off loses its keys to the majority, and gets them back', async () => {
  const cluster = new DbCluster();
  const start = (): Promise<Worker> => startWorker(cluster, {}, { majorityOf: 3 });
  const workers = [await start(), await start(), await start()] as const;
  const [a, b, c] = workers;
  cluster.network.partition([[a.host], [b.host, c.host]]);
  await pass(cluster, 60_000);
  assert.equal(a.owned.size, 0);
  assertOneOwner([b, c]);
  cluster.network.heal();
  await pass(cluster, 60_000);
  assert.notEqual(a.owned.size, 0);
  assertOneOwner(workers);
  await cluster.close();
});

test('tags choose the owners, and a change of tags moves the keys', async () => {
  const cluster = new DbCluster();
  const tags = { role: 'worker' };
  const web = await startWorker(cluster, { tags: { role: 'web' } }, { tags });
  const worker = await startWorker(cluster, { tags: { ...tags, zone: 'a' } }, { tags });
  await pass(cluster, 1_000);
  assert.deepEqual([web.owned.size, worker.owned.size], [0, KEYS.length]);
  assert.deepEqual(web.network.membersFor('k', { tags: { role: 'worker', zone: 'b' } }), []);
  web.db.setTags(tags);
  worker.db.setTags({});
  await pass(cluster, 1_000);
  assert.deepEqual([web.owned.size, worker.owned.size], [KEYS.length, 0]);
  await cluster.close();
});

test('the peers event follows each change on a joined network, and no other', async () => {
  const cluster = new DbCluster();
  const a = await startWorker(cluster);
  const seen: string[] = [];
  a.db.on('peers', ({ network, peers }) => seen.push(`${network}: ${peers.join(' ')}`));
  const b = await startWorker(cluster);
  await cluster.settle(b.db.joinNetwork('other'));
  await pass(cluster, 1_000);
  b.db.drain();
  await pass(cluster, 1_000);
  b.crash();
  await pass(cluster, 30_000);
  const [joining, ready, draining, failed] = ['d1 d2', 'd1 d2', 'd1 d2', 'd1'];
  assert.deepEqual(
    seen,
    [joining, ready, draining, failed].map((peers) => `work: ${peers}`),
  );
  await cluster.settle(a.db.close());
});

slow(
  'a slow reader of many keys gets the net change, and wrong arguments are refused',
  async () => {
    const cluster = new DbCluster();
    const a = await startWorker(cluster);
    const keys = Array.from({ length: 50_000 }, (_, at) => String(at));
    const watch = a.network.watchOwned([...keys, '0']);
    assert.deepEqual((await cluster.settle(watch.next())).value, { gained: keys, lost: [] });
    const b = await startWorker(cluster);
    await cluster.settle(b.db.leave());
    await pass(cluster, 1_000);
    a.network.leave();
    await pass(cluster, 10);
    assert.deepEqual((await cluster.settle(watch.next())).value, { gained: [], lost: keys });
    for (const wrong of ['text', [1], null]) {
      assert.throws(() => a.network.watchOwned(wrong as never), { code: 'ERR_ARGUMENT_INVALID' });
    }
    assert.throws(() => a.network.watchOwned([], { count: 1 } as never), {
      code: 'ERR_ARGUMENT_INVALID',
    });
    await cluster.close();
  },
);

test('a member that has left ranks the others as they do, and says so with a peers event', async () => {
  const cluster = new DbCluster();
  const [a, b] = [await startWorker(cluster), await startWorker(cluster)];
  await pass(cluster, 1_000);
  const seen: (readonly string[])[] = [];
  a.db.on('peers', () => seen.push(a.network.membersFor('key')));
  await cluster.settle(a.db.leave());
  await pass(cluster, 100);
  assert.deepEqual(seen, [[b.db.name]]);
  await cluster.settle(b.db.leave());
  assert.deepEqual(b.network.membersFor('key'), [b.db.name]);
  await cluster.close();
});

// @shows work-3
test('if all members drain, each keeps working on its share, whether they begin together or apart', async () => {
  for (const apartMs of [0, 1_000]) {
    const cluster = new DbCluster();
    const workers = [
      await startWorker(cluster),
      await startWorker(cluster),
      await startWorker(cluster),
    ] as const;
    await pass(cluster, 1_000);
    const shares = (): string[][] => workers.map(({ owned }) => [...owned].sort());
    const before = shares();
    for (const { db } of workers) {
      db.drain();
      if (apartMs > 0) await pass(cluster, apartMs);
    }
    await pass(cluster, 2_000);
    assert.deepEqual(shares(), before);
    workers[0].crash();
    workers[0].ended.catch(() => undefined);
    await pass(cluster, 20_000);
    assertOneOwner(workers.slice(1));
    workers[1].db.resume();
    await pass(cluster, 2_000);
    assertOneOwner([workers[1]]);
    assert.equal(workers[2].owned.size, 0);
  }
});

test('a member that stops after all others have drained can save the state of the keys that it loses', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [last, other] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    const statesOf = (network: Network) => network.table('states', json(), { lifetime: 'network' });
    world.node('n2').db.drain();
    await world.sleep(1_000);
    const working = (async () => {
      for await (const { lost } of last!.watchOwned(KEYS))
        for (const key of lost) statesOf(last!).set(key, 'saved');
    })();
    await world.sleep(100);
    await Promise.all([world.node('n1').db.stop(), working]);
    assert.equal(statesOf(other!).size, KEYS.length);
  });
});
