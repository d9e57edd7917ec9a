// Restarts under a fixed `nodeName`, and joins whose news reaches a member late.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { programOf } from '../../../testkit/released-program.ts';
import { utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';
import { hostOf, joinAll, startReplica } from '../copies/readiness/replicas.ts';

/** Probes and push/pulls would each tell a member of a joiner. In a large cluster, both can take many seconds. */
const ONLY_GOSSIP = { probe: { intervalMs: 600_000 }, pushPull: { intervalMs: 600_000 } };

for (const uptimeMs of [0, 3_000]) {
  slow(
    `a new member does not go back to the address of a process that crashed after ${uptimeMs} ms`,
    async () => {
      await simulate({ nodes: 3 }, async (world) => {
        await joinAll(world);
        await world.sleep(uptimeMs);
        const [seed, former, outdated] = [world.node('n1'), world.node('n2'), world.node('n3')];
        world.partition([[outdated]]);
        former.crash();
        const receiver = await world.spawn({ name: 'n2', join: [seed] });
        const received: string[] = [];
        const joined = await receiver.db.joinNetwork('prod', { waitForSync: false });
        joined.channel('news', utf8()).subscribe(({ message }) => void received.push(message));
        await world.until(() => seed.db.member('n2')?.host === receiver.host);
        const sender = await world.spawn({ join: [seed] });
        const network = await sender.db.joinNetwork('prod', { waitForSync: false });

        world.partition([[receiver]]);
        await outdated.db.join([sender.host]);
        await world.sleep(1_000);
        assert.equal(sender.db.member('n2')?.host, receiver.host);
        world.heal();
        await world.until(() => network.peers().includes('n2'), { withinMs: 3_000 });
        await network.channel('news', utf8()).publish('delivered');
        await world.until(() => received.includes('delivered'), { withinMs: 3_000 });
      });
    },
  );
}

test('a name moves to a process whose clock is behind, also on members that only hear of it', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    await joinAll(world);
    world.node('n2').crash();
    const { host } = await world.spawn({
      name: 'n2',
      join: [world.node('n1')],
      dateOffsetMs: -60_000,
    });
    await world.until(() => world.node('n3').db.member('n2')?.host === host, { withinMs: 2_500 });
  });
});

/** Kills two of three members, and starts them again at new addresses. */
async function restartTwo(world: World): Promise<void> {
  const networks = await joinAll(world);
  networks[0]!.table('settings', utf8(), { lifetime: 'network' }).set('vat', '19');
  await world.sleep(3_000);
  for (const name of ['n2', 'n3']) world.node(name).crash();
  await world.sleep(500);
  const seeds = [world.node('n1').host, hostOf(2), hostOf(3)];
  const replicas = await Promise.all(
    [2, 3].map((at) => startReplica(world, at, seeds, { nodeName: `n${at}` })),
  );
  await world.sleep(2_500);
  for (const { db, network, settings, warnings } of replicas) {
    assert.deepEqual([network.standing, settings.get('vat'), warnings], ['ready', '19', []]);
    assert.deepEqual(network.peers(), ['n1', 'n2', 'n3']);
    assert.deepEqual(
      ['n2', 'n3'].map((name) => db.member(name)?.host),
      [2, 3].map(hostOf),
    );
  }
}

slow(
  'two members that restart together at new addresses are soon ready, and list each other',
  async () => {
    for (const seed of seedsUpTo(4)) await simulate({ seed, nodes: 3 }, restartTwo);
  },
);

slow(
  'two members that are upgraded together beside one of the last release are soon ready',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    await simulate({}, async (world) => {
      world.createDb = create;
      for (let count = 0; count < 3; count += 1) await world.spawn();
      await restartTwo(world);
    });
  },
);

slow(
  'a restart at one address is ready at once beside a member that missed the end of the stop',
  async () => {
    await simulate({ seed: 1, nodes: 3, network: { latencyMs: 10 } }, async (world) => {
      const networks = await joinAll(world);
      await world.sleep(3_000);
      const [seed, former, uninformed] = [world.node('n1'), world.node('n2'), world.node('n3')];
      // A stop announces its leave twice: first to the tables, and then to the membership layer.
      const stopping = former.stop();
      await world.until(() => !networks[2]!.peers().includes('n2'));
      assert.equal(uninformed.db.member('n2')?.state, 'alive');
      world.partition([[uninformed]]);
      await stopping;
      await world.sleep(1_000);
      const { db } = await world.spawn({ name: 'n2', host: former.host, join: [seed] });
      world.heal();
      const beganAt = world.now;
      const network = await db.joinNetwork('prod');
      await network.ready();
      assert.ok(world.now - beganAt < 1_000, `${world.now - beganAt} ms`);
      network.table('t', utf8()).set('k', 'v');
      await network.flush();
      assert.equal(networks[2]!.table('t', utf8()).get('k'), 'v');
    });
  },
);

for (const [who, name] of [
  ['a joiner', 'n4'],
  ['the new address of a restarted member', 'n3'],
] as const) {
  slow(`a member that hears of ${who} long after its request answers at once`, async () => {
    await simulate({ seed: 2, nodes: 3, config: ONLY_GOSSIP }, async (world) => {
      await joinAll(world);
      const [seed, uninformed] = [world.node('n1'), world.node('n2')];
      world.partition([[uninformed]]);
      if (name === 'n3') world.node(name).crash();
      const { db, host } = await world.spawn({ name, join: [seed] });
      db.on('warning', () => undefined);
      await world.sleep(20_000);
      world.heal();
      const ready = db.joinNetwork('prod').then((network) => network.ready());
      await world.sleep(6_000);
      assert.notEqual(uninformed.db.member(name)?.host, host);
      const heardAt = world.now;
      await uninformed.db.join([host]);
      await ready;
      assert.ok(world.now - heardAt < 1_000, `${world.now - heardAt} ms`);
    });
  });
}
