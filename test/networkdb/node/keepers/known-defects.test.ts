// Shows the known defects of keepers. Once one is cured, turn its test round, and take it off the manual's list.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { ingressAt, keepersIn, policies, vanish, withTenant } from './tenant.ts';

// @shows defect-2
test('a keeper that keeps stalling is not replaced, and flushes resolve without it', async () => {
  await withTenant(async (world, [, keeper], held) => {
    const holders: (readonly string[])[] = [];
    for (let round = 0; round < 10; round += 1) {
      keeper.pause(1_500);
      policies(held).set('round', String(round));
      holders.push((await held.flush()).holders);
      await world.sleep(1_600);
    }
    assert.deepEqual([holders.flat(), keepersIn(world)], [[], [keeper.name]]);
  });
});

// @shows defect-3
test('a keeper that stalls while its only member is lost blocks joins', async () => {
  await withTenant(async (world, [member, keeper, joiner]) => {
    await world.sleep(5_000);
    vanish(world, member);
    await world.sleep(1_000);
    keeper.pause(4_000);
    await world.sleep(150_000);
    await assert.rejects(ingressAt(joiner), { code: 'ERR_TIMEOUT' });
  });
});

// @shows defect-4
test('a joiner on the smaller side of a partition gets the outdated copy of a keeper', async () => {
  await withTenant(async (world, [, keeper, joiner], held, warnings) => {
    await world.spawn();
    await world.sleep(5_000);
    world.partition([[keeper, joiner]]);
    await world.sleep(60_000);
    policies(held).delete('ingress');
    await held.flush();
    assert.deepEqual(
      [await ingressAt(joiner), warnings.includes('WARN_READY_ALONE')],
      ['deny', false],
    );
  });
});

// @shows defect-5
test('two jobs keep the copies of each other, although a service runs beside them', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const start = async (name: string, network: string) => {
      const node = await world.spawn({ name });
      await node.db.joinNetwork(network);
      return node;
    };
    await start('service', 'hosts');
    const job = await start('job-1', 'jobs');
    await start('job-2', 'jobs');
    const tenant = await job.db.joinNetwork('tenant');
    policies(tenant).set('ingress', 'deny');
    await tenant.flush();
    tenant.leave();
    await world.sleep(5_000);
    assert.deepEqual(keepersIn(world), ['job-1', 'job-2']);
  });
});

// @shows defect-6
test('a keeper that had crashed serves a deleted entry while the later holder is down', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const [config, files] = [{ tables: { file: '/tables' } }, new MemoryFiles()];
    const member = await world.spawn({ config, files: new MemoryFiles() });
    const keeper = await world.spawn({ config, files });
    for (const { db } of [member, keeper]) await db.joinNetwork('hosts');
    const held = await member.db.joinNetwork('tenant');
    policies(held).set('ingress', 'deny');
    await held.flush();
    await world.sleep(9_000);
    keeper.crash();
    await world.sleep(60_000);
    policies(held).delete('ingress');
    await held.flush();
    await member.stop();
    const again = await world.spawn({ config, files, join: false });
    const warnings: string[] = [];
    again.db.on('warning', ({ code }) => warnings.push(code));
    assert.deepEqual([await ingressAt(again), warnings], ['deny', []]);
  });
});
