// DNS lists addresses of both IP versions, but only IPv4 gets through.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../../src/index.ts';
import { NetworkDB } from '../../../../src/index.ts';
import { silentTwin } from '../../../../src/cluster/join/blockers.ts';
import { withoutTwins } from '../../../../src/cluster/join/ip-families.ts';
import { outnumbering } from '../../../../src/networkdb/copies/readiness/smaller-side.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { hostOf, reasonOf, startReplica } from './replicas.ts';

const SEEDS = ['members'];

function twinOf(at: number): string {
  return `fd00::${at}`;
}

function listTwice(world: World, ...machines: number[]): void {
  world.names.set('members', [...machines.map(hostOf), ...machines.map(twinOf)]);
}

/** Starts a replica on a machine that has its IPv6 address on an interface, behind a firewall. */
async function startDualStack(world: World, at: number): Promise<Network> {
  return new Promise((resolve) => {
    world.start(
      `dual ${at}`,
      async ({ host, runtime }) => {
        const { transport } = runtime;
        const [first] = transport.interfaceAddresses();
        transport.interfaceAddresses = () =>
          [host, twinOf(at)].map((it) => ({ ...first!, host: it }));
        const db = await NetworkDB.create({ bindAddress: host, runtime });
        db.on('warning', () => undefined);
        await db.join(SEEDS).catch(() => undefined);
        resolve(db.joinNetwork('prod', { waitForSync: false }));
      },
      { host: hostOf(at) },
    );
  });
}

for (const [beside, machines] of [
  ['healthy replicas', [1, 2, 3]],
  ['a dead machine', [1, 2, 3, 4]],
] as const) {
  test(`silent second addresses do not outnumber the ready members beside ${beside}`, async () => {
    await simulate({}, async (world) => {
      world.names.set('members', [1, 2].map(hostOf));
      const old = await Promise.all([1, 2].map((at) => startReplica(world, at, SEEDS)));
      await Promise.all(old.map(({ network }) => network.ready()));
      listTwice(world, ...machines);
      const { network } = await startReplica(world, 3, SEEDS);
      await world.until(() => network.standing === 'ready', { withinMs: 2_000 });
    });
  });
}

test('an IPv6 address is no second address if members use IPv6, or one has failed there', () => {
  const [ours, theirs] = [[1, 2].map(hostOf), [8, 9].map(twinOf)];
  const reasonWith = (memberHosts: string[], failedHosts: string[]): string => {
    const hosts = [...ours, ...theirs];
    const blockers = withoutTwins(theirs.map(silentTwin), {
      ownHost: hostOf(2),
      hosts,
      allHosts: hosts,
      memberHosts,
      isOurs: (host) => host === hostOf(2),
      hasAnswered: (host) => ours.includes(host),
    });
    const blocker = outnumbering(blockers, [hostOf(1)], new Set(failedHosts));
    return blocker === null ? 'none' : `${blocker.text}; ${blocker.cause.cure}`;
  };
  assert.equal(reasonWith(ours, []), 'none');
  assert.match(reasonWith([...ours, twinOf(8)], []), /more seeds are silent.*both IP versions/);
  assert.match(reasonWith(ours, theirs), /more seeds are silent/);
});

test('replicas that DNS lists under both of their addresses start a cluster', async () => {
  await simulate({}, async (world) => {
    listTwice(world, 1, 2);
    const networks = await Promise.all([1, 2].map((at) => startDualStack(world, at)));
    await world.until(() => networks.every((it) => it.standing === 'ready'), { withinMs: 3_000 });
  });
});

for (const [what, others] of [
  ['a machine has only an IPv6 address', [twinOf(9)]],
  ['a machine is silent at both of its addresses', [hostOf(9), twinOf(9)]],
] as const) {
  slow(`replicas with two addresses start no cluster if ${what}`, async () => {
    await simulate({}, async (world) => {
      world.names.set('members', [...[1, 2].flatMap((at) => [hostOf(at), twinOf(at)]), ...others]);
      const networks = await Promise.all([1, 2].map((at) => startDualStack(world, at)));
      await world.sleep(50_000);
      for (const { standing } of networks) assert.equal(standing, 'joining');
    });
  });
}

slow(
  'replicas without IPv6 start no cluster beside equally many IPv6 addresses, and advise deleting no pod',
  async () => {
    await simulate({}, async (world) => {
      listTwice(world, 1, 2);
      const replicas = await Promise.all([1, 2].map((at) => startReplica(world, at, SEEDS)));
      await world.sleep(50_000);
      for (const reason of replicas.map(reasonOf)) {
        assert.match(reason, /fd00::1 has not answered over IPv6.*a name that lists only/);
        assert.doesNotMatch(reason, /delete/);
      }
    });
  },
);
