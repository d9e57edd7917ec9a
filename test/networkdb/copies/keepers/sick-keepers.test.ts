// A flush counts only on a keeper that could serve the next join.
import assert from 'node:assert/strict';

import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { ingressAt, keepersIn, policies, vanish, withTenant } from './tenant.ts';

for (const pauseMs of [1_600, 90_000])
  slow(
    `a keeper that stalls at each of the flushes, ${pauseMs} ms apart, gets a stand-in`,
    async () => {
      await withTenant(async (world, [, keeper], held) => {
        const holders: (readonly string[])[] = [];
        for (let round = 0; round < 5; round += 1) {
          keeper.pause(1_500);
          policies(held).set('round', String(round));
          holders.push((await held.flush()).holders);
          await world.sleep(pauseMs);
        }
        assert.deepEqual(
          holders.map((it) => it.length),
          [1, 1, 1, 1, 1],
        );
      });
    },
  );

slow('the stand-in for a keeper that has stalled once goes again', async () => {
  await withTenant(async (world, [, keeper], held) => {
    keeper.pause(2_000);
    for (let round = 0; round < 20; round += 1) {
      policies(held).set('round', String(round));
      await held.flush();
      await world.sleep(300);
    }
    await world.sleep(140_000);
    assert.deepEqual(keepersIn(world), [keeper.name]);
  });
});

for (const pauseMs of [4_000, 7_000, 14_000])
  slow(
    `a keeper that stalls for ${pauseMs} ms while its only member is lost serves, with a warning`,
    async () => {
      await withTenant(async (world, [member, keeper, joiner], _, warnings) => {
        await world.sleep(5_000);
        vanish(world, member);
        await world.sleep(1_000);
        keeper.pause(pauseMs);
        await world.sleep(20_000);
        assert.deepEqual([await ingressAt(joiner), warnings.at(-1)], ['deny', 'WARN_READY_ALONE']);
      });
    },
  );

slow('a keeper that was frozen for a minute waits for that member', async () => {
  await withTenant(async (world, [member, keeper, joiner]) => {
    vanish(world, member);
    keeper.pause(60_000);
    await world.sleep(80_000);
    await assert.rejects(ingressAt(joiner), /may still run \(n1\)/);
  });
});

slow(
  'two jobs do not become the keepers of each other while a service runs beside them',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      const start = async (name: string, network: string) => {
        const node = await world.spawn({ name });
        await node.db.joinNetwork(network);
        return node;
      };
      const service = await start('service', 'hosts');
      await world.sleep(5_000);
      const jobs = [await start('job-1', 'jobs'), await start('job-2', 'jobs')];
      for (const job of jobs) {
        const tenant = await job.db.joinNetwork(`tenant-of-${job.name}`);
        policies(tenant).set('ingress', 'deny');
        assert.deepEqual((await tenant.flush()).holders, [service.name]);
      }
    });
  },
);

slow("a new network's first flush has a keeper among hosts that are 120 ms apart", async () => {
  await withTenant(async (world, [writer, , , joiner]) => {
    world.setLinks({ latencyMs: 60 });
    await world.sleep(20_000);
    const far = await writer.db.joinNetwork('far');
    policies(far).set('ingress', 'deny');
    await far.flush();
    vanish(world, writer);
    const joined = await joiner.db.joinNetwork('far', { timeoutMs: 30_000 });
    assert.equal(policies(joined).get('ingress'), 'deny');
  });
});

slow('300 new networks outlast a writer that vanishes as their flushes resolve', async () => {
  await withTenant(async (world, [writer, , , joiner]) => {
    const names = Array.from({ length: 300 }, (_, at) => `new-${at}`);
    const flushes = names.map(async (name) => {
      const network = await writer.db.joinNetwork(name);
      policies(network).set('ingress', 'deny');
      await network.flush();
    });
    await Promise.all(flushes);
    vanish(world, writer);
    await world.sleep(10_000);
    const joins = names.map((it) => joiner.db.joinNetwork(it, { timeoutMs: 15_000 }));
    for (const network of await Promise.all(joins))
      assert.equal(policies(network).get('ingress'), 'deny');
  });
});
