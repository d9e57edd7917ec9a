// A network's lasting entries are on two hosts, and the program of a keeper hardly notices.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDBOptions } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { programOf } from '../../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';
import { ingressAt, keepersIn, keptBy, policies, vanish, withTenant } from './tenant.ts';

const WITH_FILE: NetworkDBOptions = { tables: { file: '/tables' } };

// @shows copies-1
test('a flushed write outlasts the loss of its only member, and then that of its keeper', async () => {
  await withTenant(async (world, [member, keeper, , last], _, warnings) => {
    vanish(world, member);
    await world.sleep(20_000);
    assert.deepEqual(keepersIn(world), ['n2', 'n3']);
    keeper.crash();
    assert.deepEqual([await ingressAt(last), warnings], ['deny', []]);
  });
});

// @shows copies-3
test('a keeper is in `holders`, but in no list of peers, and its program sees nothing', async () => {
  await withTenant(async (world, [member, { db, name }], held) => {
    held.table('endpoints', utf8()).set('web', 'v');
    policies(held).set('egress', 'deny');
    const { holders, missing } = await held.flush({ members: 1 });
    await world.sleep(2_000);
    assert.deepEqual([holders, missing, held.peers()], [[name], [], [member.name]]);
    assert.deepEqual([db.networks(), db.network('tenant')], [['hosts'], undefined]);
    assert.deepEqual([db.peers('tenant').length, db.stats().tables.entries], [1, 2]);
  });
});

// @shows copies-3
test('a frozen keeper delays one flush by half a second, and another host gets the writes', async () => {
  await withTenant(async (_, [, keeper, standIn], held) => {
    keeper.pause(3_000);
    const tookMs: number[] = [];
    for (const value of ['a', 'b', 'c']) {
      policies(held).set('egress', value);
      const result = await held.flush();
      assert.deepEqual(result.holders, [standIn.name]);
      tookMs.push(Math.floor(result.tookMs / 100) * 100);
    }
    assert.deepEqual(tookMs, [500, 0, 0]);
  });
});

test("a keeper's file saves a flush, but a slow one holds it up only once", async () => {
  await simulate({ seed: 1 }, async (world) => {
    const { db } = await world.spawn();
    const keeper = await world.spawn({
      config: WITH_FILE,
      files: new MemoryFiles({ syncMs: 3_000 }),
    });
    const held = await db.joinNetwork('tenant');
    policies(held).set('ingress', 'deny');
    await world.sleep(10_000);
    const flushed = async (value: string, durable?: true) => {
      policies(held).set('egress', value);
      const { saved, tookMs } = await held.flush(durable && { durable });
      return [saved, Math.floor(tookMs / 500)];
    };
    assert.deepEqual(
      [await flushed('a'), await flushed('b')],
      [
        [[], 1],
        [[], 0],
      ],
    );
    assert.deepEqual((await flushed('c', true))[0], [keeper.name]);
  });
});

// @shows copies-2
test('a keeper that was frozen does not serve its old copy while the holders of the new one are silent', async () => {
  await withTenant(async (world, [member, keeper, second, joiner], held) => {
    keeper.pause(30_000);
    await world.sleep(20_000);
    policies(held).set('ingress', 'allow');
    assert.deepEqual((await held.flush()).holders, [second.name]);
    world.partition([[member, second]]);
    await world.sleep(40_000);
    await assert.rejects(ingressAt(joiner), { code: 'ERR_TIMEOUT' });
    world.heal();
    assert.equal(policies(await joiner.db.joinNetwork('tenant')).get('ingress'), 'allow');
  });
});

slow('a keeper that its member cannot reach gets a stand-in, which stays', async () => {
  await withTenant(async (world, [member, keeper, standIn, joiner], held) => {
    world.cut(member, keeper);
    policies(held).set('ingress', 'log');
    await held.flush();
    for (const value of ['audit', 'allow']) {
      await world.sleep(80_000);
      policies(held).set('ingress', value);
      assert.deepEqual((await held.flush()).holders, [standIn.name]);
    }
    vanish(world, member);
    await world.sleep(10_000);
    assert.equal(await ingressAt(joiner), 'allow');
  });
});

for (const forget of [false, true]) {
  slow(
    `the delete of a last entry outlasts a keeper's long absence${forget ? ', also with `forget`' : ''}`,
    async () => {
      const config = { tables: { reapEntryMs: 60_000 } };
      await withTenant(
        async (world, [, keeper, next], held) => {
          world.partition([[keeper]]);
          await world.sleep(20_000);
          policies(held).delete('ingress');
          held.leave({ forget });
          await world.sleep(240_000);
          world.heal();
          await world.sleep(60_000);
          assert.equal(await ingressAt(next), undefined);
        },
        [config, config, config, config],
      );
    },
  );
}

slow('an idle network has two copies all through a deploy that gives new names', async () => {
  await withTenant(async (world, hosts, held) => {
    held.leave();
    for (const old of hosts) {
      await (await world.spawn()).db.joinNetwork('hosts');
      await old.stop();
      await world.sleep(3_000);
      assert.equal(keepersIn(world).length, 2, `after the stop of ${old.name}`);
    }
  });
});

slow('a write that is flushed just after a holder has stopped outlasts its writer', async () => {
  await withTenant(async (world, [writer, , second, joiner], held) => {
    await second.db.joinNetwork('tenant');
    await world.sleep(180_000);
    await second.stop();
    policies(held).set('ingress', 'allow');
    assert.equal((await held.flush()).holders.length, 1);
    vanish(world, writer);
    assert.equal(await ingressAt(joiner), 'allow');
  });
});

slow("a network outlasts the loss of its keeper just after its only member's stop", async () => {
  await withTenant(async (world, [member, keeper, , joiner]) => {
    await member.stop();
    await world.sleep(1_000);
    vanish(world, keeper);
    assert.equal(await ingressAt(joiner), 'deny');
  });
});

slow('a job that comes and goes does not keep a network at one copy', async () => {
  await withTenant(async (world, [member]) => {
    await member.stop();
    for (let run = 0; run < 3; run += 1) {
      await world.sleep(20_000);
      const job = await world.spawn();
      await ingressAt(job);
      await job.stop();
    }
    await world.sleep(1_000);
    assert.equal(keepersIn(world).length, 2);
  });
});

for (const deletes of [true, false]) {
  slow(
    `a removal ${deletes ? 'with' : 'without'} deletes beside a silent keeper blocks no join, and holds at its return`,
    async () => {
      await withTenant(async (world, [, keeper, next, last], held) => {
        world.partition([[keeper]]);
        await world.sleep(20_000);
        if (deletes) policies(held).delete('ingress');
        held.leave({ forget: true });
        await world.sleep(10_000);
        assert.equal(await ingressAt(next), undefined);
        next.db.network('tenant')?.leave();
        world.heal();
        await world.sleep(60_000);
        assert.deepEqual([keepersIn(world), await ingressAt(last)], [[], undefined]);
      });
    },
  );
}

slow('a removal outlasts a deploy, for a keeper that returns from its file', async () => {
  await withTenant(
    async (world, [member, keeper, ...others], held) => {
      await world.sleep(2_000);
      await keeper.stop();
      policies(held).delete('ingress');
      held.leave({ forget: true });
      for (const host of [member, ...others]) {
        await world.sleep(5_000);
        await host.stop();
        await (await world.restart(host)).db.joinNetwork('hosts');
      }
      const returned = await world.restart(keeper);
      await world.sleep(10_000);
      assert.equal(await ingressAt(returned), undefined);
    },
    [WITH_FILE, WITH_FILE, WITH_FILE, WITH_FILE],
  );
});

test('a new keeper fetches the entries that were written before it was asked', async () => {
  await withTenant(async (world, [member, keeper, next], held) => {
    for (let at = 0; at < 50; at += 1) policies(held).set(`${at}`, 'v');
    await held.flush();
    keeper.crash();
    await world.until(() => keptBy(next) > 0 || next.db.stats().tables.kept.networks > 0);
    await world.sleep(100);
    member.crash();
    assert.equal(keptBy(next), 51);
  });
});

slow('the keeper goes once two members have stayed, and a visit moves nothing', async () => {
  await withTenant(async (world, [, , visitor]) => {
    (await visitor.db.joinNetwork('tenant')).leave();
    await world.sleep(5_000);
    assert.deepEqual(keepersIn(world), ['n2']);
    await visitor.db.joinNetwork('tenant');
    await world.sleep(140_000);
    assert.deepEqual(keepersIn(world), []);
  });
});

slow(
  "the last member's `forget` empties the keeper, also one that was cut off meanwhile",
  async () => {
    await withTenant(async (world, [, keeper, next], held) => {
      world.partition([[keeper]]);
      await world.sleep(20_000);
      held.leave({ forget: true });
      await world.sleep(60_000);
      world.heal();
      await world.sleep(60_000);
      assert.deepEqual([keepersIn(world), await ingressAt(next)], [[], undefined]);
    });
  },
);

slow(
  'a copy that outgrows every budget is given up and reported, until a member with room starts',
  async () => {
    const small = { limits: { maxKeptBytes: 10_000 } };
    await withTenant(
      async (world, [{ db }], held) => {
        for (let at = 0; at < 50; at += 1) policies(held).set(`${at}`, 'v');
        await world.sleep(130_000);
        assert.deepEqual(
          [keepersIn(world), db.stats().tables.underReplicated],
          [[], { networks: 1, names: ['tenant'] }],
        );
        await world.spawn();
        await world.sleep(5_000);
        assert.deepEqual(
          [keepersIn(world), db.stats().tables.underReplicated.networks],
          [['n5'], 0],
        );
      },
      [{}, small, small, small],
    );
  },
);

test('a keeper that runs out of room gives its copy to another, without a warning', async () => {
  await withTenant(
    async (world, [, , next], held, warnings) => {
      for (let at = 0; at < 30; at += 1) policies(held).set(`${at}`, 'v');
      await world.sleep(10_000);
      assert.deepEqual([keepersIn(world), keptBy(next), warnings], [['n3'], 31, []]);
    },
    [{}, { limits: { maxEntries: 20 } }],
  );
});

for (const limits of [{ maxEntries: 100 }, { maxBytes: 100_000 }])
  slow(
    `a second copy makes way for the keeper's own network at ${Object.keys(limits).join()}`,
    async () => {
      await withTenant(
        async (world, [, keeper, peer, next], held, warnings) => {
          for (let at = 0; at < 30; at += 1) policies(held).set(`${at}`, 'v'.repeat(400));
          assert.deepEqual((await held.flush()).holders, [keeper.name]);
          const [own, other] = [
            await keeper.db.joinNetwork('own'),
            await peer.db.joinNetwork('own'),
          ];
          await world.sleep(1_000);
          const writer = 'maxEntries' in limits ? other : own;
          for (let at = 0; at < 80; at += 1) policies(writer).set(`${at}`, 'v'.repeat(1_150));
          await writer.flush({ timeoutMs: 1_000 });
          await world.sleep(10_000);
          assert.deepEqual([policies(own).size, keepersIn(world), warnings], [80, [next.name], []]);
        },
        [{}, { limits }, { limits }],
      );
    },
  );

test('a keeper without a file stops quietly after the member that has one', async () => {
  await withTenant(
    async (_world, hosts, _, warnings) => {
      await Promise.all(hosts.map(({ db }) => db.stop()));
      assert.deepEqual(warnings, []);
    },
    [WITH_FILE],
  );
});

slow('with `copies: 1`, nobody is asked', async () => {
  await withTenant(
    async (world) => {
      await world.sleep(90_000);
      assert.deepEqual(keepersIn(world), []);
    },
    [{ tables: { copies: 1 } }],
  );
});

slow('`db.forget()` ends the wait for silent holders, and a repeated join resolves', async () => {
  await withTenant(async (world, [member, keeper, joiner]) => {
    world.partition([[member, keeper]]);
    await world.sleep(30_000);
    await assert.rejects(ingressAt(joiner), { code: 'ERR_TIMEOUT' });
    for (const { name } of [member, keeper]) await joiner.db.forget(name);
    assert.equal(await ingressAt(joiner), undefined);
    assert.equal(await joiner.db.joinNetwork('tenant'), joiner.db.network('tenant'));
  });
});

slow(
  '100 idle tenants without files outlast an upgrade and a rollback',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    const names = Array.from({ length: 100 }, (_, at) => `tenant-${at}`);
    await simulate({ seed: 1 }, async (world) => {
      const running = (): SimNode[] => world.nodes.filter(({ isRunning }) => isRunning);
      const start = async (): Promise<void> => {
        const { db } = await world.spawn({ join: running().length > 0 && running() });
        await db.joinNetwork('hosts');
      };
      const visit = async (
        { db }: SimNode,
        expected: string | undefined,
        next: string,
      ): Promise<void> => {
        for (const network of await Promise.all(names.map((it) => db.joinNetwork(it)))) {
          assert.equal(policies(network).get('ingress'), expected, network.name);
          policies(network).set('ingress', next);
          network.leave();
        }
        await world.sleep(5_000);
      };
      const deploy = async (createDb: World['createDb']): Promise<void> => {
        world.createDb = createDb;
        for (const old of running()) {
          await start();
          await old.db.stop();
          await old.stop();
          await world.sleep(5_000);
        }
      };
      world.createDb = create;
      for (let at = 0; at < 3; at += 1) await start();
      await visit(running()[0]!, undefined, 'old');
      await deploy(undefined);
      await visit(running()[1]!, 'old', 'new');
      await deploy(create);
      await visit(running()[2]!, 'new', 'old again');
    });
  },
);
