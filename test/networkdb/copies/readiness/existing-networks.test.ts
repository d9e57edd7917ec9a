// With `existingNetworks`, a member becomes ready only with a copy of the tables, whatever its seeds show.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';

import type {
  JoinClusterOptions,
  JoinedCluster,
  Network,
  NetworkDBOptions,
} from '../../../../src/index.ts';
import { joinCluster, NetworkDB, utf8 } from '../../../../src/index.ts';
import { withVariables } from '../../../../src/networkdb/node/seeds-variable.ts';
import type { SimProcess, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../../support/slow.ts';
import type { Replica } from './replicas.ts';
import { hostOf, reasonOf, startReplica } from './replicas.ts';

const AT_ONCE = { waitForSync: false } as const;
const EXISTING: NetworkDBOptions = { existingNetworks: ['prod'] };
const NO_COPY =
  /^existingNetworks says that this network exists.*without NETWORKDB_EXISTING_NETWORKS/;
/** Longer than every wait that has a limit. */
const LONG_MS = 60_000;

async function idleHost(world: World, at: number): Promise<SimProcess> {
  return new Promise((resolve) => {
    world.start(`idle ${world.processes.length}`, (self) => resolve(self), { host: hostOf(at) });
  });
}

/** Starts the network on host 1, with some settings. */
async function startHolder(
  world: World,
  count = 1,
  options: NetworkDBOptions = {},
): Promise<Replica> {
  const holder = await startReplica(world, 1, [hostOf(1)], options);
  await holder.network.ready();
  for (let at = 0; at < count; at += 1) holder.settings.set(`key ${at}`, 'x'.repeat(200));
  await world.sleep(2_000);
  return holder;
}

/** Rejects what the other hosts send to host 1, as a network policy does that has not heard of them. */
function shieldHolder(world: World): void {
  const isRejected = (from: string, to: string): boolean => to === hostOf(1) && from !== to;
  world.network.dropDial = (from, to) => isRejected(from, to.host) && 'refuse';
  world.network.dropPacket = (from, to) => isRejected(from.host, to.host);
}

function assertWaiting(...replicas: readonly Replica[]): void {
  for (const replica of replicas) {
    assert.equal(replica.network.standing, 'joining');
    assert.match(reasonOf(replica), NO_COPY);
  }
}

/** @returns how many settings it had when it became ready */
async function sizeWhenReady({ network, settings }: Replica, timeoutMs = 5_000): Promise<number> {
  await network.ready({ timeoutMs });
  return settings.size;
}

for (const [what, seeds, options] of [
  ['addresses as seeds', [1, 2, 3].map(hostOf), {}],
  ["a DNS name and 'wait'", ['members'], { silentSeeds: 'wait' }],
  ["a DNS name and 'ignore'", ['members'], { silentSeeds: 'ignore' }],
] as const) {
  // @shows joins-8
  slow(
    `new members that reach only each other wait for the tables of an existing network, with ${what}`,
    async () => {
      await simulate({}, async (world) => {
        // Without the periodic check of its seeds, the holder never makes contact.
        await startHolder(world, 1, { rejoin: { bootstrapIntervalMs: false } });
        world.names.set('members', [1, 2, 3].map(hostOf));
        await Promise.all([2, 3].map((at) => idleHost(world, at)));
        shieldHolder(world);
        const fresh = await Promise.all(
          [2, 3].map((at) => startReplica(world, at, seeds, { ...EXISTING, ...options })),
        );
        await world.sleep(LONG_MS);
        assertWaiting(...fresh);
        world.network.dropDial = world.network.dropPacket = null;
        // By now they ask their seeds every 10 s.
        assert.deepEqual(await Promise.all(fresh.map((it) => sizeWhenReady(it, 11_000))), [1, 1]);
      });
    },
  );
}

slow(
  'a new member of an existing network waits for a frozen worker, although its successor answers for that host',
  async () => {
    await simulate({}, async (world) => {
      const options = { ...EXISTING, bindPorts: { from: 7946, to: 7949 } };
      const holder = await startHolder(world, 1, { bindPorts: options.bindPorts });
      holder.process.pause(2 * LONG_MS);
      const successor = await startReplica(world, 1, [hostOf(1)], { ...options, nodeName: 'next' });
      const fresh = await startReplica(world, 3, [`${hostOf(1)}:7947`], options);
      await world.sleep(LONG_MS);
      assertWaiting(successor, fresh);
      assert.equal(await sizeWhenReady(fresh, 120_000), 1);
    });
  },
);

slow(
  'the warning and the errors of timeouts say why it waits, what blocks it, and how to go on',
  async () => {
    await simulate({}, async (world) => {
      await startHolder(world, 1, { rejoin: { bootstrapIntervalMs: false } });
      world.names.set('members', [1, 2].map(hostOf));
      shieldHolder(world);
      const start = async (options: JoinClusterOptions): Promise<JoinedCluster> => {
        const { host: bindAddress, runtime } = await idleHost(world, 2);
        const cluster = { seeds: ['members'], bindPort: 7946, allowUnencrypted: true };
        return joinCluster('prod', { ...EXISTING, ...cluster, ...options, bindAddress, runtime });
      };
      const message =
        /still joining prod, because existingNetworks .*10\.1\.0\.1 refuses connections.*start one member without NETWORKDB_EXISTING_NETWORKS/;
      const timedOut = { code: 'ERR_TIMEOUT', message };
      await assert.rejects(start({ timeoutMs: 5_000 }), timedOut);

      const { db, network } = await start({ waitForReady: false });
      const warnings: string[] = [];
      db.on('warning', (it) => it.code === 'WARN_JOINING' && warnings.push(it.message));
      await assert.rejects(network.ready({ timeoutMs: 12_000 }), timedOut);
      assert.equal(warnings.length, 1);
      await world.sleep(2 * LONG_MS);
      assert.equal(warnings.length, 3);
      for (const text of warnings) assert.match(text, message);
      assert.equal(network.standing, 'joining');
    });
  },
);

slow(
  'after the loss of every copy, one member without the option ends the wait of all',
  async () => {
    await simulate({}, async (world) => {
      const seeds = [1, 2, 3].map(hostOf);
      await Promise.all([1, 2, 3].map((at) => idleHost(world, at)));
      const waiting = await Promise.all(
        [1, 2].map((at) => startReplica(world, at, seeds, EXISTING)),
      );
      await world.sleep(LONG_MS);
      assertWaiting(...waiting);
      const starter = await startReplica(world, 3, seeds, { silentSeeds: 'wait' });
      await Promise.all([starter, ...waiting].map((it) => sizeWhenReady(it, 2_000)));

      await Promise.all([starter.db.stop(), waiting[0]!.db.stop()]);
      await world.sleep(LONG_MS);
      assert.equal(waiting[1]!.network.standing, 'ready');
      waiting[1]!.network.leave();
      await waiting[1]!.db.joinNetwork('prod', AT_ONCE);
      await world.sleep(LONG_MS);
      assertWaiting(waiting[1]!);
    });
  },
);

test("only the listed networks wait, and '*' lists all but those of the add-ons", async () => {
  await simulate({}, async (world) => {
    const standings = async (existingNetworks: string[]): Promise<string[]> => {
      const { db } = await world.spawn({ config: { existingNetworks } });
      existingNetworks.length = 0;
      const names = ['shop', 'tenant', 'networkdb.agents'];
      const networks = await Promise.all(names.map((name) => db.joinNetwork(name, AT_ONCE)));
      await world.sleep(1_000);
      const result = networks.map(({ standing }) => standing);
      await db.stop();
      return result;
    };
    assert.deepEqual(await standings([]), ['ready', 'ready', 'ready']);
    assert.deepEqual(await standings(['shop']), ['joining', 'ready', 'ready']);
    assert.deepEqual(await standings(['*']), ['joining', 'joining', 'ready']);
  });
});

// @shows joins-8
test('a tables file counts as a copy only if it has entries of the network', async () => {
  for (const count of [0, 1]) {
    await simulate({}, async (world) => {
      const tables = { file: '/tables' };
      const former = await startHolder(world, count, { tables });
      await former.db.stop();
      const disk = { files: former.process.files };
      const options = { ...EXISTING, tables, nodeName: 'next' };
      const fresh = await startReplica(world, 1, [hostOf(1)], options, disk);
      if (count === 1) return assert.equal(await sizeWhenReady(fresh, 1_000), 1);
      await world.sleep(LONG_MS);
      assertWaiting(fresh);
    });
  }
});

slow('what another waiting member has written is no copy after a restart', async () => {
  await simulate({}, async (world) => {
    const options = { ...EXISTING, tables: { file: '/tables' } };
    const writer = await startReplica(world, 1, [hostOf(1)], EXISTING);
    const former = await startReplica(world, 2, [hostOf(1)], options);
    writer.settings.set('default', 'on');
    await world.sleep(2_000);
    assertWaiting(writer, former);
    await former.db.stop();
    const disk = { files: former.process.files };
    const next = await startReplica(world, 2, [hostOf(1)], { ...options, nodeName: 'next' }, disk);
    await world.sleep(LONG_MS);
    assertWaiting(next);
    assert.equal(next.settings.get('default'), 'on');
  });
});

slow('half of a first sync is no copy after a restart', async () => {
  await simulate({}, async (world) => {
    const options = { ...EXISTING, tables: { file: '/tables' } };
    const holder = await startHolder(world, 0);
    for (let at = 0; at < 3_000; at += 1)
      holder.settings.set(`key ${at}`, randomBytes(600).toString('base64'));
    await world.sleep(1_000);
    world.network.setBandwidth(hostOf(1), 200_000);
    const former = await startReplica(world, 2, [hostOf(1)], options);
    await world.until(() => former.settings.size > 0);
    holder.process.crash();
    await world.sleep(2_000);
    assert.equal(former.network.standing, 'joining');
    former.process.crash();
    const disk = { files: former.process.files };
    const next = await startReplica(world, 2, [hostOf(2)], { ...options, nodeName: 'next' }, disk);
    await world.sleep(LONG_MS);
    assertWaiting(next);
    const { size } = next.settings;
    assert.ok(size > 0 && size < 3_000, `${size}`);
  });
});

const DEPARTURES = {
  stops: async ({ db }: Replica) => db.stop(),
  leaves: ({ network }: Replica) => network.leave(),
};
for (const [how, depart] of Object.entries(DEPARTURES)) {
  slow(
    `new members inherit an existing network if its last holder ${how} during their join`,
    async () => {
      for (const seed of seedsUpTo(12)) {
        await simulate({ seed, network: { latencyMs: 20 } }, async (world) => {
          const holder = await startHolder(world, 500);
          const starts = [2, 3].map((at) => startReplica(world, at, [hostOf(1)], EXISTING));
          await world.until(() => holder.network.peers().length > 1);
          await world.sleep((seed - 1) * 15);
          await depart(holder);
          const fresh = await Promise.all(starts);
          const sizes = await Promise.all(fresh.map((it) => sizeWhenReady(it, LONG_MS)));
          assert.deepEqual(sizes, [500, 500], `seed ${seed}`);
        });
      }
    },
  );

  // @shows joins-8
  slow(`what a waiting member hands over when it ${how} is no copy`, async () => {
    await simulate({}, async (world) => {
      const first = await startReplica(world, 1, [hostOf(1)], EXISTING);
      const second = await startReplica(world, 2, [hostOf(1)], EXISTING);
      first.settings.set('default', 'on');
      await world.sleep(2_000);
      await depart(first);
      await world.sleep(LONG_MS);
      assert.equal(second.settings.get('default'), 'on');
      assertWaiting(second);
    });
  });
}

slow(
  "a holder that leaves without reaching the new members leaves them waiting, although they have each other's defaults",
  async () => {
    await simulate({ config: { tables: { copies: 1 } } }, async (world) => {
      const holder = await world.spawn();
      const held = await holder.db.joinNetwork('prod');
      const open = (network: Network) => network.table('settings', utf8(), { lifetime: 'network' });
      open(held).set('larger than a packet', 'x'.repeat(5_000));
      const fresh = [
        await world.spawn({ config: EXISTING }),
        await world.spawn({ config: EXISTING }),
      ];
      await world.sleep(2_000);
      world.network.dropDial = (from, to) => [from, to.host].includes(holder.host) && 'refuse';
      const networks = await Promise.all(fresh.map(({ db }) => db.joinNetwork('prod', AT_ONCE)));
      open(networks[0]!).set('default', 'on');
      await world.sleep(2_000);
      held.leave();
      await world.sleep(2 * LONG_MS);
      for (const network of networks)
        assert.deepEqual([network.standing, ...open(network).keys()], ['joining', 'default']);
    });
  },
);

slow(
  'a holder that leaves and joins again at once gets an existing network back from its heir',
  async () => {
    for (const seed of seedsUpTo(6)) {
      await simulate({ seed, network: { latencyMs: 20 } }, async (world) => {
        const founder = await startHolder(world, 500);
        const holder = await startReplica(world, 2, [hostOf(1)], EXISTING);
        await holder.network.ready();
        await founder.db.stop();
        await world.sleep(2_000);
        const starting = startReplica(world, 3, [hostOf(2)], EXISTING);
        await world.until(() => holder.network.peers().length > 1);
        holder.network.leave();
        await holder.db.joinNetwork('prod', AT_ONCE);
        const both = [holder, await starting];
        const sizes = await Promise.all(both.map((it) => sizeWhenReady(it, LONG_MS)));
        assert.deepEqual(sizes, [500, 500], `seed ${seed}`);
      });
    }
  },
);

slow('a hand-over that breaks off with a crash is no copy', async () => {
  await simulate({ network: { latencyMs: 20 } }, async (world) => {
    const holder = await startHolder(world, 5_000);
    const starting = startReplica(world, 2, [hostOf(1)], EXISTING);
    await world.until(() => holder.network.peers().length > 1);
    holder.network.leave();
    const fresh = await starting;
    await world.until(() => fresh.settings.size > 0);
    holder.process.crash();
    await world.sleep(2 * LONG_MS);
    assert.ok(fresh.settings.size < 5_000);
    assertWaiting(fresh);
  });
});

test('NETWORKDB_EXISTING_NETWORKS fills in the option, and what would protect nothing is refused', async (t) => {
  t.after(() => delete process.env['NETWORKDB_EXISTING_NETWORKS']);
  const read = (text: string, options: NetworkDBOptions = {}): unknown => {
    process.env['NETWORKDB_EXISTING_NETWORKS'] = text;
    return withVariables(options).existingNetworks;
  };
  assert.deepEqual(read('shop, billing,\r'), ['shop', 'billing']);
  assert.deepEqual(read("'*' # all"), ['*']);
  assert.equal(read(' '), undefined);
  assert.deepEqual(read('shop', { existingNetworks: [] }), []);
  for (const text of ['shop billing', 'shop;billing', '["shop"]', 'tenant-*', 'True']) {
    const message = /NETWORKDB_EXISTING_NETWORKS.*shop,billing/s;
    assert.throws(() => read(text), { code: 'ERR_CONFIG_INVALID', message }, text);
  }
  for (const existingNetworks of ['shop', true, null, [''], [7], ['tenant-*']] as never[]) {
    const message = /existingNetworks.*whole network names/s;
    await assert.rejects(NetworkDB.create({ existingNetworks }), { message });
  }
});

test('a member that joins just as the last holder stops is ready with its answer, which the leave has overtaken', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const open = (network: Network) => network.table('settings', utf8(), { lifetime: 'network' });
    const holder = world.node('n1');
    open(await holder.db.joinNetwork('prod')).set('key', 'value');
    await world.sleep(LONG_MS);
    const { db } = await world.spawn({ config: EXISTING });
    const [network] = await Promise.all([db.joinNetwork('prod'), holder.db.stop()]);
    await network.ready({ timeoutMs: 5_000 });
    assert.equal(open(network).size, 1);
  });
});

test('if that member had left the network before, the entries come in its hand-over', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const holder = world.node('n1');
    const held = await holder.db.joinNetwork('prod');
    held.table('settings', utf8(), { lifetime: 'network' }).set('key', 'value');
    await world.sleep(LONG_MS);
    const { db } = await world.spawn({ config: EXISTING });
    const joined = db.joinNetwork('prod');
    held.leave();
    const [network] = await Promise.all([joined, holder.db.stop()]);
    assert.equal(network.table('settings', utf8(), { lifetime: 'network' }).size, 1);
  });
});
