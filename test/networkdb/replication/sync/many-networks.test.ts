// Members that join many networks at once, all from one holder.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Network } from '../../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../../testkit/released.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';
import { names } from './scripted-node.ts';

const plans = (network: Network) => network.table('plans', utf8(), { lifetime: 'network' });

/** @returns how many joins resolved without their entry, and the warnings */
async function joinAll(holder: NetworkDB, joiners: readonly NetworkDB[], count: number) {
  const warnings: string[] = [];
  for (const db of [holder, ...joiners]) db.on('warning', ({ code }) => warnings.push(code));
  const joins = joiners.flatMap((db) =>
    names(count).map(async (name) => plans(await db.joinNetwork(name)).has('plan')),
  );
  return { empty: (await Promise.all(joins)).filter((has) => !has).length, warnings };
}

async function fill(holder: NetworkDB, count: number): Promise<void> {
  for (const name of names(count)) plans(await holder.joinNetwork(name)).set('plan', 'gold');
}

const WHOLE = { empty: 0, warnings: [] };

slow(
  'three members that each join 200 networks at once get all their tables, over a few connections',
  async () => {
    await simulate({ nodes: 1 }, async (world) => {
      const { db } = world.node('n1');
      await fill(db, 200);
      const joiners = (await world.spawnMany(3)).map((node) => node.db);
      await world.sleep(5_000);
      const accepted = (): number => db.stats().membership.counters['streams.accepted'] ?? 0;
      const before = accepted();
      assert.deepEqual(await joinAll(db, joiners, 200), WHOLE);
      assert.ok(accepted() - before < 60, `${accepted() - before} connections`);
    });
  },
);

slow('joiners take turns at a member with a low maxInboundStreams', async () => {
  for (const [networks, count] of [
    [20, 3],
    [1, 8],
  ] as const) {
    await simulate({ network: { latencyMs: 5 } }, async (world) => {
      const { db } = await world.spawn({ config: { limits: { maxInboundStreams: 2 } } });
      await fill(db, networks);
      const joiners: NetworkDB[] = [];
      while (joiners.length < count) joiners.push((await world.spawn()).db);
      await world.sleep(5_000);
      assert.deepEqual(await joinAll(db, joiners, networks), WHOLE);
      assert.ok(joiners.some((it) => it.stats().tables.counters['tables.sync.retried']));
    });
  }
});

slow(
  'a joiner with a low maxInboundStreams gets the answers of several members without a timeout',
  async () => {
    await simulate({ nodes: 6, network: { latencyMs: 5 } }, async (world) => {
      for (const [at, { db }] of world.nodes.entries())
        plans(await db.joinNetwork(`m${at}`)).set('plan', 'gold');
      const { db } = await world.spawn({ config: { limits: { maxInboundStreams: 1 } } });
      await world.sleep(5_000);
      const since = world.now;
      assert.deepEqual(await joinAll(world.node('n1').db, [db], 6), WHOLE);
      assert.ok(world.now - since < 3_000, `${world.now - since} ms`);
    });
  },
);

slow('a lone holder starts no syncs of its own with a joiner whose requests are late', async () => {
  await simulate({ nodes: 2, network: { latencyMs: 400 } }, async (world) => {
    const [holder, joiner] = [world.node('n1').db, world.node('n2').db];
    await fill(holder, 20);
    await world.sleep(10_000);
    const syncs = (): number => holder.stats().tables.counters['tables.sync.ok'] ?? 0;
    const before = syncs();
    assert.equal((await joinAll(holder, [joiner], 20)).empty, 0);
    await world.sleep(10_000);
    assert.equal(syncs(), before);
  });
});

slow('over real sockets, joins wait for a member that has no room for a connection', async (t) => {
  const local = { bindAddress: '127.0.0.1', bindPort: 0, encryption: { keys: ['ab'.repeat(32)] } };
  const holder = await NetworkDB.create({ ...local, limits: { maxInboundStreams: 1 } });
  const joiner = await NetworkDB.create(local);
  t.after(() => Promise.all([holder.close(), joiner.close()]));
  await fill(holder, 5);
  await holder.join([`127.0.0.1:${joiner.localMember.port}`]);
  while (joiner.knownNetworks().length < 5) await sleep(5);
  const idle = connect(holder.localMember.port, '127.0.0.1').on('error', () => undefined);
  t.after(() => idle.destroy());
  await once(idle, 'connect');
  let hasEnded = false;
  const joined = joinAll(holder, [joiner], 5).finally(() => (hasEnded = true));
  const isRetrying = (): boolean => 'tables.sync.retried' in joiner.stats().tables.counters;
  const isWaiting = (): boolean => !hasEnded && !isRetrying();
  while (isWaiting()) await sleep(5);
  idle.destroy();
  assert.equal((await joined).empty, 0);
});

slow(
  'a member of the last release answers the joins of hundreds of networks at once',
  needs(LAST_RELEASE),
  async () => {
    const { NetworkDB: Released } = await loadRelease(LAST_RELEASE);
    await simulate({}, async (world) => {
      const db = await new Promise<NetworkDB>((resolve) => {
        world.start('holder', ({ host, runtime }) =>
          Released.create({ nodeName: 'holder', bindAddress: host, runtime }).then(resolve),
        );
      });
      await fill(db, 200);
      const joiners = (await world.spawnMany(3, { join: [db.localMember.host] })).map(
        (it) => it.db,
      );
      await world.sleep(5_000);
      assert.equal((await joinAll(db, joiners, 200)).empty, 0);
    });
  },
);
