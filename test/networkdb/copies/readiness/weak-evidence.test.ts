// What a leave, a start alone and a shorter list of seeds show about a silent host.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Seeds } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { withOrigin } from '../../../../src/cluster/join/seed-source.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Replica } from './replicas.ts';
import { hostOf, reasonOf, startReplica } from './replicas.ts';

const FILE = { tables: { file: '/tables' } };

function list(world: World, ...hosts: number[]): void {
  world.names.set('members', hosts.map(hostOf));
}

/** Cuts a host off from host 2, on which an idle process runs. */
function cutOff(world: World, at: number): void {
  world.start('idle', () => new Promise(() => undefined), { host: hostOf(2) });
  world.partition([[hostOf(at)]]);
}

async function startAll(world: World, ...hosts: number[]): Promise<Replica[]> {
  list(world, ...hosts);
  const all = await Promise.all(hosts.map((at) => startReplica(world, at, ['members'])));
  await Promise.all(all.map(({ network }) => network.ready()));
  all[0]!.settings.set('vat', '19');
  await world.sleep(2_000);
  return all;
}

/** Restarts a replica on host 1 from its file, while host 2 is silent or the lookup fails. */
async function readyAlone(world: World, fault: 'silence' | 'lookup'): Promise<Replica> {
  list(world, 1);
  const old = await startReplica(world, 1, ['members'], FILE);
  await old.network.ready();
  old.settings.set('vat', '19');
  await old.db.stop();
  list(world, 1, 2);
  cutOff(world, 1);
  world.names.setFailing(fault === 'lookup');
  const next = await startReplica(
    world,
    1,
    ['members'],
    { ...FILE, nodeName: 'n' },
    { files: old.process.files },
  );
  await next.network.ready();
  return next;
}

slow(
  'the hosts of members that have left are no side of a partition, also for later members',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      const [survivor, ...others] = await startAll(world, 1, 2, 3);
      for (const { db } of others) await db.stop();
      world.partition([[2, 3].map(hostOf)]);
      await world.sleep(60_000);
      list(world, 1, 2, 3, 4);
      await (await startReplica(world, 4, ['members'])).network.ready({ timeoutMs: 3_000 });
      await survivor!.db.stop();
      list(world, 2, 3, 4, 5);
      const last = await startReplica(world, 5, ['members']);
      await last.network.ready({ timeoutMs: 3_000 });
      assert.equal(last.settings.get('vat'), '19');
    });
  },
);

for (const fault of ['silence', 'lookup'] as const) {
  // @shows limit-1
  slow(
    `a member that its file has let past the ${fault} starts further networks at once, and warns`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        const { db, warnings } = await readyAlone(world, fault);
        const warnsOf = async (network: string): Promise<boolean> => {
          await world.sleep(70_000);
          const { length } = warnings;
          await db.joinNetwork(network, { timeoutMs: 500 });
          await world.sleep(1);
          return warnings.includes('WARN_READY_ALONE', length);
        };
        assert.equal(await warnsOf('second'), true);
        world.heal();
        world.names.setFailing(false);
        await startReplica(world, 2, ['members']);
        assert.equal(await warnsOf('third'), false);
      });
    },
  );
}

slow('a ready member of another service does not excuse a name that does not exist', async () => {
  await simulate({ seed: 1 }, async (world) => {
    await startAll(world, 3);
    const other = await world.spawn({ name: 'other', host: hostOf(1), join: false });
    await other.db.joinNetwork('billing');
    list(world);
    const fresh = await startReplica(world, 2, ['members', hostOf(1)]);
    await world.sleep(30_000);
    assert.match(reasonOf(fresh), /DNS has no address for members/);
    list(world, 2, 3);
    await fresh.network.ready({ timeoutMs: 10_000 });
    assert.equal(fresh.settings.get('vat'), '19');
  });
});

// A limit of the design: a pod that was deleted before this start looks the same.
// @shows limit-1
test('a silent host that DNS drops within the time of its cache ends the wait, with a warning', async () => {
  await simulate({ seed: 1 }, async (world) => {
    await startAll(world, 1);
    cutOff(world, 1);
    list(world, 1, 2);
    const fresh = await startReplica(world, 2, ['members']);
    await world.sleep(15_000);
    list(world, 2);
    await fresh.network.ready({ timeoutMs: 10_000 });
    await world.sleep(1);
    assert.ok(fresh.warnings.includes('WARN_READY_ALONE'));
  });
});

test('a ready member of another service does not excuse a failed lookup', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const other = await world.spawn({ name: 'other', host: hostOf(1), join: false });
    await other.db.joinNetwork('billing');
    world.names.setFailing(true);
    const fresh = await startReplica(world, 2, ['members', hostOf(1)]);
    await world.sleep(20_000);
    assert.equal(fresh.db.members().length, 2);
    assert.match(reasonOf(fresh), /the lookup of members failed/);
  });
});

slow('a host that was silent for long keeps its doubt for a while when DNS drops it', async () => {
  await simulate({ seed: 1 }, async (world) => {
    await startAll(world, 1);
    cutOff(world, 1);
    list(world, 1, 2);
    const fresh = await startReplica(world, 2, ['members']);
    for (let round = 0; round < 2; round += 1) {
      await world.sleep(60_000);
      list(world, 2);
      await world.sleep(35_000);
      assert.match(reasonOf(fresh), /no longer list 10\.1\.0\.1/);
      list(world, 1, 2);
    }
    await world.sleep(15_000);
    list(world, 2);
    await fresh.network.ready({ timeoutMs: 60_000 });
    await world.sleep(1);
    assert.ok(fresh.warnings.includes('WARN_READY_ALONE'));
  });
});

slow(
  'a silent holder whose lease has lapsed gets two minutes, and the start a warning',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      let hosts = [1, 2];
      const registry: Seeds = async function* (node) {
        for (;;) {
          yield withOrigin(hosts.map(hostOf), {
            isDiscovered: true,
            unregistered: () => undefined,
          });
          await node.pause(1_000);
        }
      };
      const [holder, next] = await Promise.all(
        hosts.map((at) => startReplica(world, at, registry, { tables: { copies: 1 } })),
      );
      const tenant = await holder!.db.joinNetwork('tenant');
      tenant.table('rules', utf8(), { lifetime: 'network' }).set('ingress', 'deny');
      await world.sleep(3_000);
      world.partition([[hostOf(1)]]);
      await world.sleep(60_000);
      hosts = [2];
      await world.sleep(5_000);
      const network = await next!.db.joinNetwork('tenant', { waitForSync: false });
      await world.sleep(110_000);
      assert.equal(network.standing, 'joining');
      await network.ready({ timeoutMs: 20_000 });
      await world.sleep(1);
      assert.ok(next!.warnings.includes('WARN_READY_ALONE'));
    });
  },
);
