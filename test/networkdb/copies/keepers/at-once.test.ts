// A network that is on fewer than two machines gets a keeper at once, whatever has happened before.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDBOptions } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { ingressAt, keepersIn, keptBy, policies, vanish, withTenant } from './tenant.ts';

const SAVING: NetworkDBOptions = { tables: { file: '/tables' } };

slow('a service that is scaled down to one replica outlasts its kill a second later', async () => {
  await withTenant(async (world, [last, , second, joiner]) => {
    await second.db.joinNetwork('tenant');
    await world.sleep(180_000);
    await second.stop();
    await world.sleep(1_000);
    vanish(world, last);
    assert.equal(await ingressAt(joiner), 'deny');
  });
});

slow('if both replicas have files, the one that has stopped counts for 30 s', async () => {
  const run: Parameters<typeof withTenant>[0] = async (world, [, , second]) => {
    await second.db.joinNetwork('tenant');
    await world.sleep(180_000);
    await second.stop();
    await world.sleep(25_000);
    assert.deepEqual(keepersIn(world), []);
    await world.sleep(6_000);
    assert.equal(keepersIn(world).length, 1);
  };
  await withTenant(run, [SAVING, SAVING, SAVING, SAVING]);
});

slow('keepers that die one after the other do not pause the search for the next', async () => {
  await withTenant(async (world, [member]) => {
    for (let round = 0; round < 6; round += 1) {
      const keeper = world.nodes.find((it) => it.isRunning && it !== member && keptBy(it) > 0);
      assert.ok(keeper !== undefined, `round ${round}`);
      await (await world.spawn()).db.joinNetwork('hosts');
      keeper.crash();
      await world.until(() => member.db.member(keeper.name)?.state !== 'alive');
      await world.sleep(8_000);
    }
  });
});

test("a flush of a network's first delete gets a second copy", async () => {
  await simulate({ seed: 1, nodes: 3 }, async ({ nodes: [first] }) => {
    const network = await first!.db.joinNetwork('tenant');
    policies(network).delete('token');
    assert.equal((await network.flush()).holders.length, 1);
  });
});

slow("deletes use none of a keeper's room", async () => {
  const small = { limits: { maxKeptBytes: 30_000 } };
  const run: Parameters<typeof withTenant>[0] = async (
    world,
    [member, , , joiner],
    held,
    warnings,
  ) => {
    for (let at = 0; at < 500; at += 1) policies(held).delete(`token-${at}`);
    await held.flush();
    await world.sleep(20_000);
    assert.deepEqual(warnings, []);
    vanish(world, member);
    assert.equal(await ingressAt(joiner), 'deny');
  };
  await withTenant(run, [small, small, small, small]);
});

slow('the warning of one copy names only the hosts that were asked', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const [writer, full, draining] = await world.spawnMany(3, {
      config: { limits: { maxKeptBytes: 1 } },
    });
    draining!.db.drain();
    await world.sleep(1_000);
    const named: unknown[] = [];
    writer!.db.on('warning', ({ fields }) => named.push(fields['members']));
    const network = await writer!.db.joinNetwork('tenant');
    policies(network).set('ingress', 'deny');
    await network.flush();
    await world.sleep(61_000);
    assert.deepEqual(new Set(named.flat()), new Set([full!.name]));
  });
});

slow(
  'a flush of an ephemeral write does not wait for a host that turns out to be a keeper',
  async () => {
    for (const delayMs of [2, 4, 6, 8, 10, 15, 50, 100, 105])
      await simulate({ seed: 1, config: SAVING, network: { latencyMs: 1 } }, async (world) => {
        const [former, writer, other] = await world.spawnMany(3);
        const first = await former!.db.joinNetwork('tenant');
        policies(first).set('ingress', 'deny');
        await first.flush();
        await former!.stop();
        const network = await writer!.db.joinNetwork('tenant');
        await other!.db.joinNetwork('tenant');
        const restarted = world.restart(former!);
        await world.sleep(delayMs);
        network.table('workers', utf8()).set('writer', 'busy');
        await network.flush({ timeoutMs: 2_000 });
        await restarted;
      });
  },
);

test('`existing: false` starts a network that `existingNetworks` lists', async () => {
  await simulate(
    { seed: 1, nodes: 1, config: { existingNetworks: ['*'] } },
    async ({ nodes: [only] }) => {
      await assert.rejects(only!.db.joinNetwork('old', { timeoutMs: 5_000 }), /existingNetworks/);
      const network = await only!.db.joinNetwork('new', { existing: false, timeoutMs: 5_000 });
      assert.equal(network.standing, 'ready');
    },
  );
});
