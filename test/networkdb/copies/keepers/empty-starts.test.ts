// A network starts empty while its files are down, and an old one returns first.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { quickOr, slow, smallOr } from '../../../support/slow.ts';
import type { Fleet } from './fleet.ts';
import { withFleet } from './fleet.ts';
import { policies } from './tenant.ts';

/** The keeper stops, the member replaces the secret, and the power fails. The last host then starts the network. */
async function startEmpty(world: World, hosts: Fleet, held: Network): Promise<Network> {
  const [member, keeper, third, fourth] = hosts;
  for (const it of [third, fourth, keeper]) await it.stop();
  await world.sleep(1_000);
  policies(held).set('secret', 'second');
  await held.flush();
  member.crash();
  // These two have lost their disks, and so know of no other file.
  for (const it of [third, fourth]) it.files.set('/tables', '');
  await third.start();
  assert.equal(await third.secret(), undefined);
  return third.join();
}

// @shows flush-13
slow('an old file and a member that started empty both wait for the newer file', async () => {
  await withFleet(4, async (world, hosts, held) => {
    const [member, keeper, third, fourth] = hosts;
    const started = await startEmpty(world, hosts, held);
    await fourth.start();
    const copied = await fourth.join();
    await keeper.start();
    const secret = keeper.secret();
    await world.sleep(5_000);
    const standings = [keeper.db.network('tenant'), started, copied].map((it) => it?.standing);
    assert.deepEqual(standings, ['joining', 'joining', 'joining']);
    await member.start();
    const secrets = await Promise.all([secret, third.secret(), fourth.secret()]);
    assert.deepEqual(secrets, ['second', 'second', 'second']);
    assert.ok(!hosts.some((it) => it.warnings.includes('WARN_READY_ALONE')));
  });
});

for (const joins of smallOr([true], [true, false]))
  slow(`they warn if that file does not return (${joins ? 'a member' : 'a keeper'})`, async () => {
    await withFleet(4, async (world, hosts, held) => {
      const [, keeper, third] = hosts;
      const started = await startEmpty(world, hosts, held);
      await keeper.start();
      if (joins) await keeper.join();
      await world.sleep(130_000);
      assert.deepEqual([started.standing, policies(started).get('secret')], ['ready', 'first']);
      assert.ok([third, keeper].some((it) => it.warnings.includes('WARN_READY_ALONE')));
    });
  });

slow('the keepers of a network that started empty do not vouch for an old file', async () => {
  await withFleet(4, async (world, hosts, held) => {
    const [member, keeper, third, fourth] = hosts;
    const started = await startEmpty(world, hosts, held);
    await fourth.start();
    policies(started).set('plan', 'free');
    await started.flush();
    started.leave();
    await keeper.start();
    await world.sleep(15_000);
    await keeper.stop();
    const secret = third.secret();
    await world.sleep(5_000);
    await member.start();
    assert.equal(await secret, 'second');
  });
});

for (const isFirst of [true, false])
  slow(
    `nor does the file of such a network, which returns ${isFirst ? 'first' : 'second'}`,
    async () => {
      await withFleet(4, async (world, hosts, held) => {
        const [, keeper, third] = hosts;
        policies(await startEmpty(world, hosts, held)).set('plan', 'free');
        await third.stop();
        for (const it of isFirst ? [third, keeper] : [keeper, third]) {
          await it.start();
          await it.db.joinNetwork('tenant', { waitForSync: false });
          await world.sleep(2_000);
        }
        const standings = [keeper, third].map(({ db }) => db.network('tenant')?.standing);
        assert.deepEqual(standings, ['joining', 'joining']);
      });
    },
  );

slow('a member that has the later writes ends the doubt, after any deploy', async () => {
  await withFleet(4, async (world, [member, keeper, third, fourth], held) => {
    for (const it of [fourth, keeper]) await it.stop();
    policies(held).set('secret', 'second');
    await third.join();
    await member.stop();
    await keeper.start();
    const since = world.now;
    assert.deepEqual([await keeper.secret(), keeper.warnings, third.warnings], ['second', [], []]);
    assert.ok(world.now - since < 1_000);
  });
});

// @shows flush-13
slow(
  'after a power cut, a host without a copy waits for one of the hosts that have it',
  async () => {
    await withFleet(3, async (world, hosts) => {
      const [member, keeper, third] = hosts;
      for (const it of hosts) it.crash();
      await third.start();
      const secret = third.secret();
      await world.sleep(5_000);
      for (const it of [keeper, member]) await it.start();
      assert.deepEqual([await secret, third.warnings], ['first', []]);
    });
  },
);

slow('beside one host that stays down, it starts a new network at once', async () => {
  await withFleet(3, async (_, hosts) => {
    const [, keeper, third] = hosts;
    for (const it of hosts) it.crash();
    for (const it of [third, keeper]) await it.start();
    await third.db.joinNetwork('new', { timeoutMs: 1_000 });
    assert.deepEqual(third.warnings, []);
  });
});

for (const second of ['keeper', 'member']) {
  test(`a power cut right after a network's first flush leaves no old keepers, beside a ${second}`, async () => {
    for (const pauseMs of quickOr([100], [0, 10, 30, 60, 100, 400, 900])) {
      await withFleet(3, async (world, hosts) => {
        const [writer, other, joiner] = hosts;
        const fresh = await writer.db.joinNetwork('fresh');
        if (second === 'member') await other.db.joinNetwork('fresh');
        await world.sleep(2_000);
        for (const value of ['first', 'second']) {
          policies(fresh).set('secret', value);
          await fresh.flush();
          await world.sleep(pauseMs);
        }
        for (const it of hosts) it.crash();
        for (const it of hosts) await it.start();
        await world.sleep(40_000);
        for (const it of hosts.slice(1)) world.cut(writer.address, it.address);
        await world.sleep(10_000);
        const joined = await joiner.db.joinNetwork('fresh', { timeoutMs: 5_000 });
        assert.deepEqual([policies(joined).get('secret'), joiner.warnings], ['second', []]);
      });
    }
  });
}
