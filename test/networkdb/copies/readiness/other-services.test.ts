// What another service in the cluster shows about a network's tables, and what it does not.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network, NetworkDBOptions, Table } from '../../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../../src/index.ts';
import type { SimProcess, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../../testkit/released.ts';
import { readyWorker, Worker } from '../../../../testkit/shared-host.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';
import { hostOf } from './replicas.ts';

const OPTIONS: NetworkDBOptions = {
  bindPorts: { from: 7946, to: 7948 },
  dns: { cacheMs: 5_000 },
  // Otherwise the other service would keep a copy, and answer for a silent replica.
  limits: { maxKeptBytes: 0 },
  // Only the contact of a seed finds a failed member again, as when many have failed.
  rejoin: { reconnectIntervalMs: false },
};

interface Service {
  readonly process: SimProcess;
  readonly db: NetworkDB;
  readonly network: Network;
  readonly rates: Table<string>;
}

/** Starts a replica whose seed is a name that lists these hosts. */
async function start(
  world: World,
  name: string,
  at: number,
  hosts: readonly number[],
  release: Pick<typeof NetworkDB, 'create'> = NetworkDB,
): Promise<Service> {
  world.names.set('members', hosts.map(hostOf));
  return new Promise((resolve) => {
    const main = async (process: SimProcess): Promise<void> => {
      const { host: bindAddress, runtime } = process;
      // The last release keeps no second copies, and has no option for them.
      const limits = release === NetworkDB ? OPTIONS.limits : {};
      const db = await release.create({
        ...OPTIONS,
        ...(limits && { limits }),
        bindAddress,
        runtime,
      });
      db.on('warning', () => undefined);
      await db.join(['members']).catch(() => undefined);
      const network = await db.joinNetwork(name, { waitForSync: false });
      const rates = network.table('rates', utf8(), { lifetime: 'network' });
      resolve({ process, db, network, rates });
    };
    world.start(`${name} on ${at} at ${world.now}`, main, { host: hostOf(at) });
  });
}

/** Starts the only replica of billing on host 1, and one of shop. */
async function startBoth(world: World, shopAt = 2): Promise<[billing: Service, shop: Service]> {
  const billing = await start(world, 'billing', 1, [1]);
  await billing.network.ready();
  billing.rates.set('vat', '19');
  const shop = await start(world, 'shop', shopAt, [1, shopAt]);
  await shop.network.ready();
  await world.sleep(2_000);
  return [billing, shop];
}

async function ratesOnceReady({ network, rates }: Service): Promise<string | undefined> {
  await network.ready({ timeoutMs: 120_000 });
  return rates.get('vat');
}

const HOSTS = [
  ['three hosts', 2, 3],
  ['the host of the other service', 1, 3],
  ['one host', 1, 1],
] as const;

for (const [where, shopAt, nextAt] of HOSTS) {
  // @shows joins-11
  test(`another service does not end the wait for a frozen replica, on ${where}`, async () => {
    await simulate({ seed: 1 }, async (world) => {
      const [old, shop] = await startBoth(world, shopAt);
      old.process.pause(50_000);
      await world.until(() => shop.db.members().length === 1);
      const next = await start(world, 'billing', nextAt, [1, shopAt, nextAt]);
      await world.sleep(15_000);
      assert.match(
        next.db.stats().tables.networks['billing']?.joiningReason ?? '',
        new RegExp(`failed member .*${old.db.name}`),
      );
      assert.equal(await ratesOnceReady(next), '19');
    });
  });
}

slow('a successor also waits for a replica that the other service only suspects', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const [old, shop] = await startBoth(world);
    old.process.pause(30_000);
    await world.until(() => shop.db.member(old.db.name)?.state === 'suspect');
    assert.equal(await ratesOnceReady(await start(world, 'billing', 3, [1, 2, 3])), '19');
  });
});

slow(
  'a successor that hears of the replica from a third member waits until it knows its networks',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      const [old, shop] = await startBoth(world);
      old.process.pause(25_000);
      await world.until(() => shop.db.members().length === 1);
      world.partition([[hostOf(1)]]);
      const next = await start(world, 'billing', 3, [1, 2, 3]);
      world.heal();
      world.cut(hostOf(1), hostOf(3));
      const rates = ratesOnceReady(next);
      await world.until(() => next.db.members().length === 3);
      await world.sleep(2_000);
      world.heal();
      assert.equal(await rates, '19');
    });
  },
);

slow(
  'a running member that joins the network waits until a returning replica has refuted its failure',
  async () => {
    await simulate({ seed: 1, network: { latencyMs: 50 } }, async (world) => {
      const [old, shop] = await startBoth(world);
      await (await start(world, 'shop', 3, [1, 2, 3])).network.ready();
      world.partition([[old.process.host]]);
      await world.until(() => shop.db.members().length === 2);
      await world.sleep(15_000);
      const network = await shop.db.joinNetwork('billing', { waitForSync: false });
      world.heal();
      // Without packets, the replica answers as a seed well before its refutation arrives.
      world.partition([[old.process.host]], 'packets');
      await network.ready({ timeoutMs: 60_000 });
      assert.equal(network.table('rates', utf8(), { lifetime: 'network' }).get('vat'), '19');
    });
  },
);

for (const [where, billingAt] of [
  ['another host', 2],
  ['its own host', 1],
] as const) {
  slow(
    `a running member waits for a frozen replica on ${where}, whose port it had once found closed`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        const hosts = [1, billingAt, 3];
        // An idle process makes the host exist, so that its ports refuse connections.
        world.start('idle', () => new Promise(() => undefined), { host: hostOf(2) });
        await (await start(world, 'shop', 3, [3])).network.ready();
        const shop = await start(world, 'shop', 1, hosts);
        await shop.network.ready();
        await world.sleep(1_000);
        const billing = await start(world, 'billing', billingAt, hosts);
        await billing.network.ready();
        billing.rates.set('vat', '19');
        await world.sleep(1_000);
        billing.process.pause(20_000);
        await world.until(() => shop.db.members().length === 2);
        const network = await shop.db.joinNetwork('billing', { waitForSync: false });
        await network.ready({ timeoutMs: 60_000 });
        assert.equal(network.table('rates', utf8(), { lifetime: 'network' }).get('vat'), '19');
      });
    },
  );
}

slow(
  'the wait for a cut-off replica outlasts a deploy of the other service and an outage of DNS',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      const [, shop] = await startBoth(world);
      world.partition([[hostOf(1)]]);
      await world.until(() => shop.db.members().length === 1);
      await (await start(world, 'shop', 4, [1, 2, 4])).network.ready();
      await shop.db.stop();
      const next = await start(world, 'billing', 3, [1, 3, 4]);
      world.names.setFailing(true);
      await world.sleep(15_000);
      assert.equal(next.network.standing, 'joining');
      world.names.setFailing(false);
      world.heal();
      assert.equal(await ratesOnceReady(next), '19');
    });
  },
);

slow('a name that is gone for a moment does not take a cut-off replica off the seeds', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const [, shop] = await startBoth(world);
    world.partition([[hostOf(1)]]);
    await world.until(() => shop.db.members().length === 1);
    const next = await start(world, 'billing', 3, [1, 2, 3]);
    world.names.set('members', []);
    await world.sleep(12_000);
    world.names.set('members', [1, 2, 3].map(hostOf));
    assert.equal(next.network.standing, 'joining');
    world.heal();
    assert.equal(await ratesOnceReady(next), '19');
  });
});

slow(
  'a crashed replica delays its successor only while its host is a seed, and never another network',
  async () => {
    for (const isHostOff of [false, true]) {
      await simulate({ seed: 1 }, async (world) => {
        const [old, shop] = await startBoth(world);
        await (await start(world, 'shop', 4, [1, 2, 4])).network.ready();
        if (isHostOff) world.partition([[hostOf(1)]]);
        old.process.crash();
        await world.until(() => shop.db.members().length === 2);
        await (await shop.db.joinNetwork('tenant')).ready({ timeoutMs: 1_000 });
        const next = await start(world, 'billing', 3, isHostOff ? [2, 3] : [1, 2, 3]);
        await world.sleep(2_000);
        assert.equal(next.network.standing, isHostOff ? 'ready' : 'joining');
        world.names.set('members', [2, 3].map(hostOf));
        await next.network.ready({ timeoutMs: 5_000 });
      });
    }
  },
);

slow(
  "the dead hosts of another service do not outnumber a network's ready one, but its own do",
  async () => {
    for (const [dead, standing] of [
      ['shop', 'ready'],
      ['billing', 'joining'],
    ] as const) {
      await simulate({ seed: 1 }, async (world) => {
        const old = await start(world, 'billing', 1, [1]);
        await start(world, dead, 2, [1, 2]);
        await start(world, dead, 3, [1, 2, 3]);
        await world.sleep(2_000);
        world.partition([[hostOf(2), hostOf(3)]]);
        await world.until(() => old.db.members().length === 1);
        const next = await start(world, 'billing', 4, [1, 2, 3, 4]);
        await world.sleep(3_000);
        assert.equal(next.network.standing, standing);
      });
    }
  },
);

slow(
  'a member of the last release joins one that reports a failed member',
  needs(LAST_RELEASE),
  async () => {
    const { NetworkDB: Released } = await loadRelease(LAST_RELEASE);
    await simulate({ seed: 1 }, async (world) => {
      const [old, shop] = await startBoth(world);
      shop.rates.set('vat', '7');
      old.process.crash();
      await world.until(() => shop.db.members().length === 1);
      const older = await start(world, 'shop', 3, [2, 3], Released);
      assert.equal(await ratesOnceReady(older), '7');
      assert.deepEqual(older.db.knownNetworks(), ['shop']);
    });
  },
);

// @shows joins-9
slow(
  'a new member waits for a frozen worker on another host, although its successor answers for that host',
  async () => {
    for (const [afterMs, hasMarkerSockets] of [
      [0, true],
      [4_000, false],
      [20_000, true],
    ] as const) {
      await simulate({ seed: 1 }, async (world) => {
        const options = { seeds: [1, 3].map(hostOf), bindPorts: { from: 7946, to: 7948 } };
        world.start('idle', () => undefined, { host: hostOf(3) });
        const holder = await readyWorker(world, 'billing', {
          host: hostOf(1),
          options,
          hasMarkerSockets,
        });
        holder.setFlag('on');
        holder.process.pause(60_000);
        const successor = new Worker(world, 'billing', { host: hostOf(1), options });
        await world.sleep(afterMs);
        const fresh = new Worker(world, 'billing', { host: hostOf(3), options });
        await world.until(() => fresh.joined !== null && successor.joined !== null, {
          withinMs: 90_000,
        });
        assert.deepEqual([fresh.flagWhenReady, successor.flagWhenReady], ['on', 'on']);
        assert.match(
          fresh.log,
          /the seed 10.1.0.1 answers, but another replica on that host does not/,
        );
      });
    }
  },
);

slow(
  'a new member waits for a frozen holder, although a later process of another service answers for its host',
  async () => {
    for (const [end, afterMs] of [
      ['wakes', 0],
      ['wakes', 20_000],
      ['is killed', 20_000],
    ] as const) {
      await simulate({ seed: 1 }, async (world) => {
        const bindPorts = { from: 7946, to: 7948 };
        const options = { seeds: [1, 3].map(hostOf), bindPorts };
        world.start('idle', () => undefined, { host: hostOf(3) });
        const holder = await readyWorker(world, 'shop', { host: hostOf(1), options });
        holder.setFlag('on');
        holder.process.pause(90_000);
        await readyWorker(world, 'billing', { host: hostOf(1), options: { bindPorts } });
        await world.sleep(afterMs);
        const fresh = new Worker(world, 'shop', { host: hostOf(3), options });
        await world.sleep(30_000);
        assert.equal(fresh.joined, null);
        if (end === 'is killed') holder.process.crash();
        await world.until(() => fresh.joined !== null, { withinMs: 90_000 });
        assert.equal(fresh.flagWhenReady, end === 'wakes' ? 'on' : undefined);
      });
    }
  },
);

slow('the report of a frozen holder also reaches a member that only pings its host', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const bindPorts = { from: 7946, to: 7948 };
    const hosts = [2, 3, 4, 5, 1, 6].map(hostOf);
    world.names.set('members', hosts);
    const options = { seeds: ['members'], bindPorts };
    const start = async (name: string, at: number, more: object): Promise<Worker> =>
      readyWorker(world, name, { host: hostOf(at), options: { bindPorts, ...more } });
    const holder = await start('shop', 1, {});
    holder.setFlag('on');
    holder.process.pause(90_000);
    await start('billing', 1, {});
    await world.sleep(12_000);
    for (const at of [2, 3, 4, 5]) await start('billing', at, { seeds: [hostOf(1)] });
    const fresh = new Worker(world, 'shop', { host: hostOf(6), options });
    await world.until(() => fresh.joined !== null, { withinMs: 120_000 });
    assert.equal(fresh.flagWhenReady, 'on');
  });
});

slow(
  'a ready process of another service does not excuse a frozen holder on the same host',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      const [host, bindPorts] = [hostOf(1), { from: 7946, to: 7948 }];
      const launch = { host, options: { seeds: [host], bindPorts } };
      const holder = await readyWorker(world, 'shop', launch);
      holder.setFlag('on');
      holder.process.pause(70_000);
      await readyWorker(world, 'billing', { host, options: { bindPorts } });
      const fresh = new Worker(world, 'shop', launch);
      await world.sleep(11_000);
      assert.match(fresh.log, /still joining shop.*:7946, .* has not answered.*let it run/);
      await world.until(() => fresh.joined !== null, { withinMs: 90_000 });
      assert.equal(fresh.flagWhenReady, 'on');
    });
  },
);

slow('a node from create() reports a frozen holder on its host too', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const old = await start(world, 'billing', 1, [1]);
    await old.network.ready();
    old.rates.set('vat', '19');
    old.process.pause(90_000);
    const { db } = await world.spawn({ host: hostOf(1), join: false, config: OPTIONS });
    await db.on('warning', () => undefined).joinNetwork('shop');
    assert.equal(await ratesOnceReady(await start(world, 'billing', 3, [1, 3])), '19');
  });
});

slow('so does a node that is on no network', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const old = await start(world, 'billing', 1, [1]);
    await old.network.ready();
    old.rates.set('vat', '19');
    old.process.pause(90_000);
    await world.spawn({ host: hostOf(1), join: false, config: OPTIONS });
    assert.equal(await ratesOnceReady(await start(world, 'billing', 3, [1, 3])), '19');
  });
});

test('a frozen process with another label beside such a node delays no first start', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const config = { ...OPTIONS, label: 'other' };
    const other = await world.spawn({ host: hostOf(1), join: false, config });
    await other.db.joinNetwork('billing');
    other.pause(90_000);
    await world.spawn({ host: hostOf(1), join: false, config: OPTIONS });
    await world.sleep(1_000);
    await (await start(world, 'billing', 3, [1, 3])).network.ready({ timeoutMs: 2_000 });
  });
});
