// A keeper's copy that may lack a confirmed delete does not pass for current.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDBOptions } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { withFleet } from './fleet.ts';
import { ingressAt, keepersIn, policies, withTenant } from './tenant.ts';

const WITH_FILE = { tables: { file: '/tables' } };
const FILES = [WITH_FILE, WITH_FILE, WITH_FILE, WITH_FILE];
/** A leave is then remembered for under two minutes. */
const tables = { reapEntryMs: 60_000 };

async function restart(world: World, node: SimNode, warnings: string[]): Promise<SimNode> {
  const again = await world.restart(node, { join: world.nodes.filter((it) => it.isRunning) });
  await again.db.on('warning', ({ code }) => warnings.push(code)).joinNetwork('hosts');
  return again;
}

// @shows copies-2
test('a join on the smaller side of a partition waits for the holder on the other', async () => {
  await withTenant(async (world, [, keeper, joiner], held) => {
    await world.spawn();
    await world.sleep(5_000);
    world.partition([[keeper, joiner]]);
    await world.sleep(200_000);
    policies(held).delete('ingress');
    await held.flush();
    for (const it of [joiner, keeper]) await assert.rejects(ingressAt(it), /may still run \(n1\)/);
    const joins = [joiner, keeper].map(async ({ db }) =>
      policies(await db.joinNetwork('tenant')).get('ingress'),
    );
    world.heal();
    assert.deepEqual(await Promise.all(joins), [undefined, undefined]);
  });
});

for (const seed of [1, 2, 3])
  slow(`so does a join that begins with the partition (${seed})`, async () => {
    await withTenant(async (world, [, keeper, joiner]) => {
      await world.spawn();
      await world.sleep(5_000 + 700 * seed);
      world.partition([[keeper, joiner]]);
      await assert.rejects(ingressAt(joiner), { code: 'ERR_TIMEOUT' });
    });
  });

slow('hosts that vanish one by one are no larger side', async () => {
  await withTenant(async (world, hosts) => {
    const last = await world.spawn();
    for (const [at, host] of hosts.entries()) {
      await world.sleep(20_000);
      world.partition(hosts.slice(0, at + 1).map((it) => [it]));
      host.crash();
    }
    assert.equal(await ingressAt(last), 'deny');
  });
});

slow('on one of two equal sides, a keeper serves, and the joiner warns', async () => {
  await withTenant(async (world, [, keeper, joiner], _, warnings) => {
    world.partition([[keeper, joiner]]);
    await world.sleep(200_000);
    assert.deepEqual([await ingressAt(joiner), warnings.at(-1)], ['deny', 'WARN_READY_ALONE']);
  });
});

slow('the loss of a machine with most members blocks no join', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const keeper = await world.spawn();
    const workers: SimNode[] = [];
    for (const bindPort of [7001, 7002, 7003])
      workers.push(await world.spawn({ host: '10.0.9.1', config: { bindPort } }));
    const held = await workers[0]!.db.joinNetwork('tenant');
    policies(held).set('ingress', 'deny');
    await held.flush();
    world.partition([workers]);
    await world.sleep(30_000);
    assert.equal(await ingressAt(keeper), 'deny');
  });
});

// @shows flush-13
test('a joiner warns of the file of a keeper that had crashed, while the later holder is down', async () => {
  await withTenant(async (world, [member, keeper, next, last], held, warnings) => {
    await world.sleep(2_000);
    for (const it of [keeper, next]) it.crash();
    await last.stop();
    await world.sleep(20_000);
    policies(held).delete('ingress');
    await held.flush();
    assert.deepEqual(warnings.splice(0), ['WARN_ONE_COPY']);
    await member.stop();
    const again = await world.restart(keeper, { join: false });
    again.db.on('warning', ({ code }) => warnings.push(code));
    assert.deepEqual([await ingressAt(again), warnings], ['deny', ['WARN_READY_ALONE']]);
  }, FILES);
});

slow('after a power cut, the files of both holders serve without a warning', async () => {
  await withTenant(async (world, hosts, _, warnings) => {
    await world.sleep(2_000);
    for (const it of hosts) it.crash();
    const again: SimNode[] = [];
    for (const it of hosts) again.push(await restart(world, it, warnings));
    assert.deepEqual([await ingressAt(again[3]!), warnings], ['deny', []]);
  }, FILES);
});

slow(
  '`existing` starts from the file of a keeper that stopped before the member, with a warning',
  async () => {
    await withTenant(async (world, [member, keeper, ...others]) => {
      for (const it of [...others, keeper, member]) await it.stop();
      const { db } = await world.restart(keeper, { join: false });
      const warnings: string[] = [];
      db.on('warning', ({ code }) => warnings.push(code));
      const network = await db.joinNetwork('tenant', { existing: true, timeoutMs: 200_000 });
      await world.sleep(10);
      assert.deepEqual(
        [policies(network).get('ingress'), warnings],
        ['deny', ['WARN_READY_ALONE']],
      );
    }, FILES);
  },
);

slow("with `silentSeeds: 'wait'` too, it does not accept that file", async () => {
  await withTenant(async (world, [member, keeper, ...others], held) => {
    for (const it of [...others, keeper]) await it.stop();
    policies(held).delete('ingress');
    await member.stop();
    const { db } = await world.restart(keeper, { join: false, config: { silentSeeds: 'wait' } });
    const joined = db.joinNetwork('tenant', { existing: true, timeoutMs: 200_000 });
    await assert.rejects(joined, /start the member that stopped last/);
    await world.restart(member, { join: world.nodes.filter((it) => it.isRunning) });
    assert.equal(policies(await db.joinNetwork('tenant')).get('ingress'), undefined);
  }, FILES);
});

const SAVING = { tables: { ...tables, file: '/tables' } };

/**
 * A keeper with a file stops, and returns after the last delete and a deploy.
 * @param other - the options of the other hosts
 * @returns the keepers then, and the entry that the returned one reads
 */
async function afterLongStop(
  other: NetworkDBOptions,
  awayMs: number,
  forget: boolean,
): Promise<unknown[]> {
  let result: unknown[] = [];
  await withTenant(
    async (world, [member, keeper, ...others], held, warnings) => {
      await keeper.stop();
      policies(held).delete('ingress');
      held.leave({ forget });
      await world.sleep(awayMs);
      for (const old of [member, ...others]) {
        await (await world.spawn()).db.joinNetwork('hosts');
        await old.stop();
      }
      const again = await restart(world, keeper, warnings);
      await world.sleep(10_000);
      result = [keepersIn(world), await ingressAt(again)];
    },
    [other, SAVING, other, other],
  );
  return result;
}

for (const forget of [false, true]) {
  const how = forget ? ', also with `forget`' : '';
  slow(`a last delete outlasts a deploy and the long stop of a keeper${how}`, async () => {
    assert.deepEqual(await afterLongStop(SAVING, 300_000, forget), [[], undefined]);
    assert.deepEqual(await afterLongStop({ tables }, 150_000, forget), [[], undefined]);
  });
}

test('hosts without a file keep a last delete for as long as those with one', async () => {
  assert.deepEqual(await afterLongStop({ tables }, 300_000, true), [[], undefined]);
});

slow(
  'files that may be old wait two minutes for one host of three that does not answer',
  async () => {
    await withFleet(3, async (world, [member, keeper, third], held) => {
      for (const it of [third, keeper]) await it.stop();
      policies(held).delete('secret');
      await held.flush();
      member.crash();
      world.partition([[member.address]]);
      const joined = Promise.all([keeper.start(), third.start()]).then(() => keeper.secret());
      await world.sleep(100_000);
      world.heal();
      await member.start();
      assert.equal(await joined, undefined);
    });
  },
);

for (const second of ['keeper', 'member'])
  slow(
    `the file of a ${second} that is killed just after a network's first write does not pass for the latest`,
    async () => {
      for (const gapMs of [0, 30, 100])
        await withFleet(2, async (world, [writer, other]) => {
          const fresh = await writer.db.joinNetwork('fresh');
          if (second === 'member') await other.db.joinNetwork('fresh');
          await world.sleep(2_000);
          policies(fresh).set('secret', 'first');
          await fresh.flush();
          await world.sleep(gapMs);
          other.crash();
          await world.sleep(60_000);
          policies(fresh).delete('secret');
          await writer.stop();
          await other.start();
          const joined = other.db.joinNetwork('fresh').then((it) => policies(it).get('secret'));
          await world.sleep(30_000);
          await writer.start();
          assert.equal(await joined, undefined, `killed after ${gapMs} ms`);
        });
    },
  );

slow(
  'a joiner waits two minutes in all for a killed holder whose file is newer than the one that is back',
  async () => {
    await withFleet(3, async (world, [member, keeper, joiner]) => {
      await keeper.stop();
      await world.sleep(10_000);
      member.crash();
      await keeper.start();
      const since = world.now;
      const joined = await joiner.db.joinNetwork('tenant', { timeoutMs: 300_000 });
      assert.equal(policies(joined).get('secret'), 'first');
      assert.ok(
        world.now - since > 110_000 && world.now - since < 135_000,
        `${world.now - since} ms`,
      );
    });
  },
);
