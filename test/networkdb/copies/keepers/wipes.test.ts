// A keeper misses a wipe, and returns with its file when the wiper's process has long ended.
import assert from 'node:assert/strict';

import type { World } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Host } from './fleet.ts';
import { withFleet } from './fleet.ts';
import { ingressAt, policies, vanish, withTenant } from './tenant.ts';

const BETWEEN: Record<string, (world: World, wiper: Host, third: Host) => Promise<void>> = {
  'a restart of the wiper': (_, wiper) => wiper.restart(),
  'a deploy': async (_, wiper, third) => {
    for (const it of [wiper, third]) await it.restart();
  },
  'a stop of all, after which the wiper stays down': async (_, wiper, third) => {
    for (const it of [wiper, third]) await it.stop();
    await third.start();
  },
  'a power cut': async (_, wiper, third) => {
    for (const it of [wiper, third]) it.crash();
    await wiper.start();
  },
  'a new tenant of that name': async (_, wiper, third) => {
    await wiper.restart();
    policies(await third.join()).set('plan', 'free');
  },
};

for (const [what, between] of Object.entries(BETWEEN))
  // @shows joins-19
  slow(`a wipe outlasts ${what}`, async () => {
    await withFleet(3, async (world, [wiper, keeper, third], held) => {
      await keeper.stop();
      held.leave({ forget: true });
      await world.sleep(what === 'a power cut' ? 50 : 1_000);
      await between(world, wiper, third);
      await keeper.start();
      assert.deepEqual([await keeper.secret(), keeper.warnings], [undefined, []]);
      await world.sleep(5_000);
      assert.equal(await keeper.secret(), undefined);
      assert.doesNotMatch(keeper.files.get('/tables') ?? '', /first/);
    });
  });

slow('a member that waits with its old file drops it when it hears of the wipe', async () => {
  await withFleet(3, async (world, [wiper, keeper, third], held) => {
    await keeper.stop();
    held.leave({ forget: true });
    await world.sleep(1_000);
    for (const it of [wiper, third]) await it.stop();
    await keeper.start();
    const secret = keeper.secret();
    await world.sleep(20_000);
    await third.start();
    assert.equal(await secret, undefined);
    assert.ok(!keeper.warnings.includes('WARN_READY_ALONE'));
  });
});

slow('a member that has given up that wait deletes the wiped entries, and no others', async () => {
  await withFleet(3, async (world, [wiper, keeper, third], held) => {
    await keeper.stop();
    held.leave({ forget: true });
    await world.sleep(1_000);
    for (const it of [wiper, third]) it.crash();
    await keeper.start();
    const alone = policies(await keeper.join());
    alone.set('plan', 'free');
    assert.equal(alone.get('secret'), 'first');
    await third.start();
    await world.sleep(1_000);
    const copied = policies(await third.join());
    assert.deepEqual([[...alone.keys()], [...copied.keys()]], [['plan'], ['plan']]);
  });
});

slow('the entries of a new tenant outlast the news of the wipe before it', async () => {
  await withFleet(3, async (world, hosts, held) => {
    held.leave({ forget: true });
    const next = await hosts[0].join();
    policies(next).set('secret', 'second');
    await next.flush();
    next.leave();
    await world.sleep(1_000);
    for (const it of hosts) it.crash();
    for (const it of hosts) await it.start();
    assert.equal(await hosts[2].secret(), 'second');
  });
});

slow('a member that was cut off undoes a wipe, so that its entries outlast its leave', async () => {
  await withTenant(async (world, [, , survivor, joiner], held) => {
    const kept = await survivor.db.joinNetwork('tenant');
    world.partition([[survivor]]);
    await world.sleep(150_000);
    held.leave({ forget: true });
    await world.sleep(5_000);
    world.heal();
    await world.sleep(60_000);
    kept.leave();
    await world.sleep(60_000);
    await survivor.stop();
    assert.equal(await ingressAt(joiner), 'deny');
  });
});

// @follows WARN_NOT_WIPED
slow(
  'a forget beside a failed member says that it has not wiped, and its advice works',
  async () => {
    await withTenant(async (world, [member, , job, joiner], held, warnings) => {
      await job.db.joinNetwork('tenant');
      vanish(world, job);
      await world.sleep(30_000);
      const texts: string[] = [];
      member.db.on('warning', ({ message }) => texts.push(message));
      warnings.length = 0;
      policies(held).set('egress', 'deny');
      held.leave({ forget: true });
      await world.sleep(100_000);
      assert.deepEqual(warnings, ['WARN_NOT_WIPED']);
      assert.match(texts.join(), new RegExp(`${job.name}.*two minutes after their failure`));
      const again = await member.db.joinNetwork('tenant');
      assert.equal(policies(again).size, 2);
      again.leave({ forget: true });
      await world.sleep(1_000);
      assert.deepEqual(
        [await ingressAt(joiner), warnings.slice(1)],
        [undefined, ['WARN_LASTING_LOST']],
      );
    });
  },
);

for (const config of [{}, { tables: { file: '/tables' } }]) {
  const how = 'tables' in config ? 'with' : 'without';
  const configs = [config, config, config, config];

  slow(`members that forget a network and stop together wipe it, ${how} files`, async () => {
    await withTenant(async (world, [member, , second, joiner], held) => {
      const other = await second.db.joinNetwork('tenant');
      for (const it of [held, other]) it.leave({ forget: true });
      await Promise.all([member.stop(), second.stop()]);
      await world.sleep(1_000);
      assert.equal(await ingressAt(joiner), undefined);
    }, configs);
  });

  for (const end of ['leaves', 'stops'])
    slow(
      `a forget says that it has not wiped if the other member ${end} just then, ${how} files`,
      async () => {
        await withTenant(async (world, [, , second, joiner], held, warnings) => {
          const other = await second.db.joinNetwork('tenant');
          await held.flush();
          if (end === 'leaves') other.leave();
          const ended = end === 'stops' ? second.db.stop() : null;
          held.leave({ forget: true });
          await ended;
          await world.sleep(3_000);
          assert.deepEqual([await ingressAt(joiner), warnings], ['deny', ['WARN_NOT_WIPED']]);
        }, configs);
      },
    );
}
