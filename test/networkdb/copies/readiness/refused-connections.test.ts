// A sidecar proxy that starts late, or a network policy that lags, refuses connections just as an empty host does.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { JoinClusterOptions, JoinedCluster, NetworkDBOptions } from '../../../../src/index.ts';
import { joinCluster } from '../../../../src/index.ts';
import type { SimProcess, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Replica } from './replicas.ts';
import { hostOf, reasonOf, startReplica } from './replicas.ts';

/** The periodic check of the seeds is off, so that only the new member makes contact. */
const OPTIONS: NetworkDBOptions = { rejoin: { bootstrapIntervalMs: false } };
const SEEDS = ['members'];

function list(world: World, ...hosts: number[]): void {
  world.names.set('members', hosts.map(hostOf));
}

/** Starts a replica with a setting on host 1, and refuses the connections from host 2 to it. */
async function startOldReplica(world: World): Promise<Replica> {
  list(world, 1);
  const old = await startReplica(world, 1, SEEDS, OPTIONS);
  await old.network.ready();
  old.settings.set('vat', '19');
  list(world, 1, 2);
  world.network.dropDial = (from, to) => from === hostOf(2) && to.host !== from && 'refuse';
  return old;
}

async function expectTablesOnceConnected(world: World, replica: Replica): Promise<void> {
  assert.equal(replica.network.standing, 'joining');
  world.network.dropDial = world.network.dropPacket = null;
  await world.until(() => replica.network.standing === 'ready', { withinMs: 12_000 });
  assert.equal(replica.settings.get('vat'), '19');
}

// @shows joins-9
slow(
  'a new member whose connections and packets are rejected for 115 s is ready only with the tables',
  async () => {
    await simulate({}, async (world) => {
      await startOldReplica(world);
      world.network.dropPacket = () => true;
      const fresh = await startReplica(world, 2, SEEDS, OPTIONS);
      await world.sleep(115_000);
      assert.match(reasonOf(fresh), /10\.1\.0\.1 refuses connections/);
      await expectTablesOnceConnected(world, fresh);
      assert.deepEqual(fresh.warnings, ['WARN_JOINING', 'WARN_JOINING']);
    });
  },
);

slow(
  'a new member waits without a limit while a seed that refuses it answers pings, even if some are lost',
  async () => {
    await simulate({}, async (world) => {
      await startOldReplica(world);
      const fresh = await startReplica(world, 2, SEEDS, OPTIONS);
      await world.sleep(20_000);
      world.network.dropPacket = () => true;
      await world.sleep(1_200);
      world.network.dropPacket = null;
      await world.sleep(130_000);
      assert.match(reasonOf(fresh), /answers over UDP.*start the sidecar first/);
      await expectTablesOnceConnected(world, fresh);
    });
  },
);

slow('a seed that has stopped answering pings counts as one with closed ports', async () => {
  await simulate({}, async (world) => {
    const old = await startOldReplica(world);
    const fresh = await startReplica(world, 2, SEEDS, OPTIONS);
    await world.sleep(12_000);
    assert.equal(fresh.network.standing, 'joining');
    old.process.crash();
    await world.until(() => fresh.network.standing === 'ready', { withinMs: 135_000 });
  });
});

test('a worker on the same host does not show that connections get through', async () => {
  await simulate({}, async (world) => {
    await startOldReplica(world);
    const options = { ...OPTIONS, bindPorts: { from: 7946, to: 7947 } };
    const workers = [];
    for (const nodeName of ['a', 'b'])
      workers.push(await startReplica(world, 2, SEEDS, { ...options, nodeName }));
    await world.sleep(4_000);
    assert.deepEqual(workers[0]!.network.peers(), ['a', 'b']);
    await expectTablesOnceConnected(world, workers[1]!);
  });
});

/** Lets the name list three hosts on which nothing listens. */
function listEmptyHosts(world: World): void {
  list(world, 1, 2, 3);
  for (const at of [2, 3]) world.start(`idle ${at}`, async () => undefined, { host: hostOf(at) });
}

for (const [what, seeds, options, seconds] of [
  ['a DNS name', SEEDS, {}, 120],
  ["a DNS name and 'wait'", SEEDS, { silentSeeds: 'wait' }, 120],
  ["a DNS name and 'ignore'", SEEDS, { silentSeeds: 'ignore' }, 0],
  ['a list of addresses', [1, 2, 3].map(hostOf), {}, 0],
] as const) {
  test(`with ${what}, a first member doubts closed ports for ${seconds} s, once`, async () => {
    await simulate({}, async (world) => {
      listEmptyHosts(world);
      const { db, network, warnings } = await startReplica(world, 1, seeds, options);
      await network.ready({ timeoutMs: 130_000 });
      await db.joinNetwork('other', { timeoutMs: 1_000 });
      assert.equal(Math.round(world.now / 1_000), seconds);
      assert.equal(warnings.length > 0, seconds > 0);
    });
  });
}

slow('the first members are ready as soon as the last one runs', async () => {
  await simulate({}, async (world) => {
    listEmptyHosts(world);
    const first = await Promise.all([1, 2].map((at) => startReplica(world, at, SEEDS, OPTIONS)));
    await world.sleep(30_000);
    assert.ok(first.every(({ network }) => network.standing === 'joining'));
    const all = [...first, await startReplica(world, 3, SEEDS, OPTIONS)];
    await Promise.all(all.map(({ network }) => network.ready({ timeoutMs: 1_000 })));
  });
});

/** Starts a process on a host. @returns its options for `joinCluster()` */
async function optionsOn(world: World, at: number): Promise<JoinClusterOptions> {
  const { host, runtime } = await new Promise<SimProcess>((resolve) => {
    world.start('hurried', (self) => resolve(self), { host: hostOf(at) });
  });
  const address = { bindAddress: host, bindPort: 7946, allowUnencrypted: true };
  return { ...OPTIONS, ...address, runtime, seeds: SEEDS };
}

async function joinWithin(world: World, at: number, timeoutMs: number): Promise<JoinedCluster> {
  return joinCluster('prod', { ...(await optionsOn(world, at)), timeoutMs });
}

// @shows joins-9
test('the timeout of joinCluster() only rejects, and says why', async () => {
  for (const timeoutMs of [600, 5_000, 20_000]) {
    await simulate({}, async (world) => {
      listEmptyHosts(world);
      const message = new RegExp(`refuses connections.*'ignore'.* after ${timeoutMs} ms`);
      await assert.rejects(joinWithin(world, 1, timeoutMs), { code: 'ERR_TIMEOUT', message });
    });
  }
});

test('the timeout of ready() does not make a member ready without its tables', async () => {
  await simulate({}, async (world) => {
    await startOldReplica(world);
    world.network.dropPacket = () => true;
    const fresh = await startReplica(world, 2, SEEDS, OPTIONS);
    for (const timeoutMs of [250, 3_000, 10_000])
      await assert.rejects(fresh.network.ready({ timeoutMs }), { code: 'ERR_TIMEOUT' });
    await expectTablesOnceConnected(world, fresh);
  });
});

/** The periodic check of the seeds is too rare to play a part. */
const RARE_CHECKS: NetworkDBOptions = { rejoin: { bootstrapIntervalMs: 86_400_000 } };

for (const [what, seeds, options] of [
  ["a DNS name and 'ignore'", SEEDS, { silentSeeds: 'ignore' }],
  ['a list of addresses', [1, 2, 3].map(hostOf), {}],
  ['a range of ports', [1, 2, 3].map(hostOf), { bindPorts: { from: 7946, to: 7949 } }],
] as const) {
  test(`with ${what}, two new members that trusted refusals fetch the tables once those end`, async () => {
    await simulate({}, async (world) => {
      await startOldReplica(world);
      await world.sleep(1_000);
      list(world, 1, 2, 3);
      world.network.dropDial = (from, to) => to.host === hostOf(1) && from !== to.host && 'refuse';
      world.network.dropPacket = (_, to) => to.host === hostOf(1);
      const starts = [2, 3].map((at) =>
        startReplica(world, at, seeds, { ...RARE_CHECKS, ...options }),
      );
      const fresh = await Promise.all(starts);
      await Promise.all(fresh.map(({ network }) => network.ready()));
      await world.sleep(5_000);
      world.network.dropDial = world.network.dropPacket = null;
      // The fourth pause is the longest that can be running by now.
      await world.until(() => fresh.every(({ settings }) => settings.has('vat')), {
        withinMs: 3_500,
      });
    });
  });
}

test('a first member asks a refusing seed again with growing pauses, however many networks it starts, and not after its leave', async () => {
  for (const [leaves, expected] of [
    [false, 7],
    [true, 0],
  ] as const) {
    await simulate({}, async (world) => {
      listEmptyHosts(world);
      const { db, network, warnings } = await startReplica(
        world,
        1,
        [1, 2, 3].map(hostOf),
        RARE_CHECKS,
      );
      await network.ready();
      let dials = 0;
      world.network.dropDial = (_, to) => ((dials += Number(to.host === hostOf(2))), false);
      if (leaves) await db.leave();
      await world.sleep(35_000);
      if (!leaves) await db.joinNetwork('other');
      await world.sleep(5_000);
      assert.deepEqual([dials, warnings], [expected, []]);
    });
  }
});

test('a first member keeps asking another address of its machine, but not its own or localhost', async () => {
  for (const [host, isAsked] of [
    ['127.0.0.2', true],
    ['127.0.0.1', false],
    [hostOf(1), false],
  ] as const) {
    await simulate({}, async (world) => {
      const { network } = await startReplica(world, 1, [hostOf(1), `${host}:7000`], RARE_CHECKS);
      await network.ready();
      let dials = 0;
      world.network.dropDial = () => ((dials += 1), 'refuse');
      await world.sleep(10_000);
      assert.equal(dials > 0, isAsked, host);
    });
  }
});

test('a program that changes a seed object after the join does not disturb the member', async () => {
  await simulate({}, async (world) => {
    listEmptyHosts(world);
    const seed = { host: 'members', port: 7946 };
    const { network } = await startReplica(
      world,
      1,
      async function* () {
        yield [seed];
      },
      OPTIONS,
    );
    seed.port = 0;
    await world.sleep(5_000);
    assert.equal(network.standing, 'joining');
  });
});

// A limit of the design. Without `existingNetworks`, these starts look like first starts, which must end.
for (const [what, seeds, hosts] of [
  ['its seeds are addresses', [1, 2].map(hostOf), [2]],
  ['that lasts over two minutes', SEEDS, [2, 3]],
] as const) {
  // @shows limit-1
  slow(
    `a new member whose connections are refused is ready with empty tables if ${what}`,
    async () => {
      await simulate({}, async (world) => {
        await startOldReplica(world);
        list(world, 1, ...hosts);
        for (const at of hosts)
          world.start(`idle ${at}`, async () => undefined, { host: hostOf(at) });
        world.network.dropDial = (from, to) =>
          to.host === hostOf(1) && from !== to.host && 'refuse';
        world.network.dropPacket = () => true;
        const fresh = await Promise.all(hosts.map((at) => startReplica(world, at, seeds, OPTIONS)));
        for (const { network, settings } of fresh) {
          await network.ready({ timeoutMs: 125_000 });
          assert.equal(settings.size, 0);
        }
      });
    },
  );
}
