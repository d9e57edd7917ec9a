// Holders that the seeds list late or not at all, and members that must not speak for them.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Replica } from './replicas.ts';
import { hostOf, reasonOf, startReplica } from './replicas.ts';

const SEEDS = ['members'];

function list(world: World, ...hosts: number[]): void {
  world.names.set('members', hosts.map(hostOf));
}

async function startHolder(world: World, at: number): Promise<Replica> {
  list(world, at);
  const holder = await startReplica(world, at, SEEDS);
  await holder.network.ready();
  holder.settings.set('vat', '19');
  return holder;
}

/** Lets a policy refuse all connections of a host, and drop its packets. @returns the function that ends that */
function refuse(world: World, at: number): () => void {
  world.partition([[hostOf(at)]], 'packets');
  world.network.dropDial = (from, to) =>
    from !== to.host && [from, to.host].includes(hostOf(at)) && 'refuse';
  return () => {
    world.network.dropDial = null;
    world.heal();
  };
}

async function vatOnceReady({ network, settings }: Replica): Promise<string | undefined> {
  await network.ready({ timeoutMs: 60_000 });
  return settings.get('vat');
}

slow('a refusing holder that is listed late gets the whole wait', async () => {
  for (const joinsLate of [false, true]) {
    await simulate({ seed: 1 }, async (world) => {
      await startHolder(world, 1);
      world.start('idle', () => undefined, { host: hostOf(9) });
      const allow = refuse(world, 1);
      list(world, 2, 9);
      const { db } = await world.spawn({ host: hostOf(2), join: false });
      db.on('warning', () => undefined);
      await db.join(SEEDS).catch(() => undefined);
      if (!joinsLate) await db.joinNetwork('prod', { waitForSync: false });
      await world.sleep(100_000);
      list(world, 1, 2, 9);
      await world.sleep(15_000);
      const network = db.network('prod') ?? (await db.joinNetwork('prod', { waitForSync: false }));
      await world.sleep(95_000);
      assert.equal(network.standing, 'joining');
      allow();
      await network.ready({ timeoutMs: 15_000 });
      assert.equal(network.table('settings', utf8(), { lifetime: 'network' }).get('vat'), '19');
    });
  }
});

slow('a pod that crashes at ever new addresses delays a first start by four minutes', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const replace = (at: number): void => {
      world.start(`idle ${at}`, () => undefined, { host: hostOf(at) });
      list(world, 1, at);
    };
    replace(10);
    const { network } = await startReplica(world, 1, SEEDS);
    for (let at = 11; at < 20; at += 1) await world.sleep(25_000).then(() => replace(at));
    assert.equal(network.standing, 'joining');
    await world.sleep(15_000).then(() => replace(20));
    await network.ready({ timeoutMs: 15_000 });
  });
});

slow('an old answer that lists only a reused address does not hide the holder', async () => {
  for (const pauseMs of [100, 3_000, 8_000, 30_000]) {
    await simulate({ seed: 1 }, async (world) => {
      const first = await startHolder(world, 2);
      // The name keeps its answer, as a cache does.
      await (await startReplica(world, 1, SEEDS)).network.ready();
      void world.sleep(38_000).then(() => list(world, 1, 2));
      await first.db.stop();
      first.process.crash();
      await world.sleep(pauseMs);
      const third = await startReplica(world, 2, SEEDS, { nodeName: 'third' });
      assert.equal(await vatOnceReady(third), '19', `after ${pauseMs} ms`);
    });
  }
});

slow('a member pings an address that was left only while it is new itself', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const first = await startHolder(world, 2);
    await (await startReplica(world, 1, SEEDS)).network.ready();
    await first.db.stop();
    let packets = 0;
    world.network.dropPacket = (_, to) => to.host === hostOf(2) && (packets += 1) < 0;
    await world.sleep(125_000);
    const early = packets;
    await world.sleep(60_000);
    assert.ok(early > 60 && early < 100 && packets === early, `${early}, then ${packets}`);
  });
});

for (const hasMetHolder of [true, false]) {
  const who = hasMetHolder ? 'has seen it fail' : 'has never met it';
  slow(`a policy's refusal is not a holder's end beside a service that ${who}`, async () => {
    await simulate({ seed: 1 }, async (world) => {
      await startHolder(world, 1);
      const { db } = await world.spawn({
        host: hostOf(3),
        join: false,
        config: { limits: { maxKeptBytes: 0 } },
      });
      db.on('warning', () => undefined);
      if (hasMetHolder) await db.join([hostOf(1)]);
      await db.joinNetwork('billing');
      await world.sleep(3_000);
      const allow = refuse(world, 1);
      await world.sleep(15_000);
      list(world, 1, 2, 3);
      const fresh = await startReplica(world, 2, SEEDS);
      await world.sleep(100_000);
      assert.match(reasonOf(fresh), /^the seed 10.1.0.1 refuses connections/);
      allow();
      assert.equal(await vatOnceReady(fresh), '19');
    });
  });
}

test('another service speaks for the closed ports of its own members', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const [billing, crashed] = await Promise.all(
      [3, 4].map((at) => world.spawn({ host: hostOf(at), join: false })),
    );
    await crashed?.db.join([hostOf(3)]);
    for (const { db } of world.nodes)
      await db.on('warning', () => undefined).joinNetwork('billing');
    crashed?.crash();
    await world.until(() => billing?.db.members().length === 1);
    list(world, 2, 3, 4);
    await (await startReplica(world, 2, SEEDS)).network.ready({ timeoutMs: 2_000 });
  });
});

// @shows limit-2
test('a deploy on one of two equal sides loses the writes of the other with a warning', async () => {
  for (const stopsTogether of [false, true]) {
    await simulate({ seed: 1 }, async (world) => {
      const old = [await startHolder(world, 1)];
      list(world, 1, 2, 3, 4, 5);
      for (const at of [2, 3, 4]) old.push(await startReplica(world, at, SEEDS));
      await world.sleep(3_000);
      world.partition([[3, 4].map(hostOf)]);
      const far = old.slice(2);
      far[0]?.settings.set('vat', '7');
      await world.sleep(stopsTogether ? 500 : 20_000);
      assert.equal(await vatOnceReady(await startReplica(world, 5, SEEDS)), '19');
      if (stopsTogether) await Promise.all(far.map(({ db }) => db.stop()));
      else for (const { db } of far) await db.stop();
      assert.ok(far.some(({ warnings }) => warnings.includes('WARN_LASTING_LOST')));
    });
  }
});
