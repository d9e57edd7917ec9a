import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { quickOr, slow } from '../../../support/slow.ts';
import type { Member } from '../../replication/spread/outboxes/members.ts';
import { fill, memberOf, withMembers } from '../../replication/spread/outboxes/members.ts';

test('the last member warns if it forgets the entries that its file had kept', async () => {
  const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
    a.lasting.set('checkout', 'off');
    await a.network.flush();
    a.network.leave({ forget: true });
    await world.until(() => b.network.peers().length === 1);
    b.network.leave({ forget: true });
    await world.sleep(10);
    assert.deepEqual([a.warnings, b.warnings], [[], ['WARN_LASTING_LOST']]);
  };
  await withMembers(2, run, { tables: { file: '/tables' } });
});

/**
 * Lets a worker with a file leave beside a service without one, which is the only other member and has just begun to drain.
 *
 * @returns the warnings of both
 */
async function leaveBesideDraining(
  run: (world: World, worker: Member, service: Member) => Promise<void>,
): Promise<string[]> {
  const { value } = await simulate({ seed: 1, network: { latencyMs: 25 } }, async (world) => {
    const service = await memberOf(await world.spawn());
    const worker = await memberOf(await world.spawn({ config: { tables: { file: '/tables' } } }));
    service.lasting.set('checkout', 'off');
    await world.sleep(3_000);
    service.node.db.drain();
    await world.until(() => worker.node.db.member(service.node.name)?.isDraining === true);
    await run(world, worker, service);
    await world.sleep(3_000);
    return [...worker.warnings, ...service.warnings];
  });
  return value;
}

slow(
  'a loss is reported whenever a node forgets a network during the stop of the only other member',
  async () => {
    for (let delayMs = 0; delayMs <= 300; delayMs += 30) {
      const warnings = await leaveBesideDraining(async (world, worker, service) => {
        const stopped = service.node.db.stop();
        await world.sleep(delayMs);
        worker.network.leave({ forget: true });
        await stopped;
      });
      assert.ok(warnings.includes('WARN_LASTING_LOST'), `after ${delayMs} ms`);
    }
  },
);

slow(
  'forgetting beside a draining member is quiet if that stays, or hands the entries over',
  async () => {
    const sequels: Parameters<typeof leaveBesideDraining>[0][] = [
      (world) => world.sleep(1_000),
      async (world, _, service) => {
        await memberOf(await world.spawn());
        await service.node.db.stop();
      },
      async (_, worker, service) => {
        await worker.node.db.joinNetwork('prod');
        await service.node.db.stop();
      },
    ];
    for (const sequel of sequels) {
      const warnings = await leaveBesideDraining((world, worker, service) => {
        worker.network.leave({ forget: true });
        return sequel(world, worker, service);
      });
      assert.deepEqual(warnings, []);
    }
  },
);

const ENTRIES = 1_500;
const LOST = ['WARN_LASTING_LOST'];
const WITH_FILE = { config: { tables: { file: '/tables' } } };

const losses = (...members: Member[]): string[] =>
  members.flatMap(({ warnings }) => warnings.filter((code) => code === 'WARN_LASTING_LOST'));

slow('a member that leaves beside a joiner sends it the lasting entries', async () => {
  await simulate({ seed: 1, network: { latencyMs: 5 } }, async (world) => {
    const leaver = await memberOf(await world.spawn());
    const [next, busy] = [await world.spawn(), await world.spawn()];
    fill(leaver.lasting, ENTRIES);
    await world.sleep(3_000);
    // The join waits for this member, so the joiner does not become ready as soon as it has the tables.
    busy.pause(1_500);
    const joining = next.db.joinNetwork('prod');
    await world.until(() => leaver.network.peers().length === 2);
    assert.ok(leaver.network.isJoining(next.name));
    leaver.network.leave();
    await leaver.node.db.stop();
    const settings = (await joining).table('settings', utf8(), { lifetime: 'network' });
    assert.deepEqual([settings.size, leaver.warnings], [ENTRIES, []]);
  });
});

slow('the last members warn if they forget a network at once, or leave it and stop', async () => {
  for (const [count, stops] of [
    [2, false],
    [5, true],
  ] as const) {
    await withMembers(count, async (world, members) => {
      members[0].lasting.set('checkout', 'off');
      await members[0].network.flush();
      for (const { network } of members) network.leave({ forget: !stops });
      if (stops) await Promise.all(members.map(({ node }) => node.db.stop()));
      else await world.sleep(100);
      assert.equal(losses(...members).length, count);
    });
  }
});

for (const [end, isFlushed] of [
  ['leaves', false],
  ['stops', true],
] as const) {
  test(`a leave and a stop are quiet if the only member with a file ${end} at the same moment`, async () => {
    await simulate({ seed: 1 }, async (world) => {
      const saver = await memberOf(await world.spawn(WITH_FILE));
      const leaver = await memberOf(await world.spawn());
      leaver.lasting.set('checkout', 'off');
      await (isFlushed ? leaver.network.flush() : world.sleep(500));
      leaver.network.leave();
      if (end === 'leaves') saver.network.leave();
      else await saver.node.db.stop();
      await world.sleep(1_000);
      await Promise.all([saver, leaver].map(({ node }) => node.db.stop()));
      assert.deepEqual(losses(saver, leaver), []);
    });
  });
}

/** Runs a test with three members, of which the first has a file, and the flushed write of the second. */
async function besideSaver(
  run: (world: World, saver: Member, keeper: Member, writer: Member) => Promise<void>,
): Promise<void> {
  await simulate({ seed: 1 }, async (world) => {
    const saver = await memberOf(await world.spawn(WITH_FILE));
    const keeper = await memberOf(await world.spawn());
    const writer = await memberOf(await world.spawn());
    keeper.lasting.set('checkout', 'off');
    await keeper.network.flush();
    await run(world, saver, keeper, writer);
  });
}

test("a keeper warns of a third member's write that the file lacks, although the file has its own", async () => {
  await besideSaver(async (world, saver, keeper, writer) => {
    world.partition([[saver.node], [keeper.node, writer.node]]);
    writer.lasting.set('order', 'paid');
    writer.network.leave();
    await world.sleep(500);
    keeper.network.leave();
    world.heal();
    for (const { node } of [saver, writer, keeper]) await node.db.stop();
    assert.deepEqual(losses(keeper, writer), LOST);
  });
});

slow(
  'a keeper warns of a write that was deposited with it after the member with the file had gone',
  async () => {
    for (const afterMs of [0.5, 1, 1.5, 2, 2.5, 3])
      await besideSaver(async (world, saver, keeper, writer) => {
        for (const { network } of [keeper, saver]) network.leave();
        await world.sleep(afterMs);
        writer.lasting.set('order', 'paid');
        writer.network.leave();
        for (const { node } of [saver, writer, keeper]) await node.db.stop();
        assert.ok(losses(keeper, writer).length > 0, `after ${afterMs} ms`);
      });
  },
);

test('a stop after a leave warns if the member with the file has gone without its last write', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const saver = await memberOf(await world.spawn(WITH_FILE));
    const leaver = await memberOf(await world.spawn());
    leaver.lasting.set('checkout', 'off');
    for (const { network } of [leaver, saver]) network.leave();
    await saver.node.db.stop();
    await leaver.node.db.stop();
    assert.deepEqual(losses(leaver), LOST);
  });
});

slow('a stop after a leave waits for the last writes on a slow uplink', async () => {
  const run: Parameters<typeof withMembers>[1] = async (world, [job, service]) => {
    world.network.setBandwidth(job.node.host, 250_000);
    fill(job.lasting, 1_000, 'x'.repeat(1_000));
    job.network.leave();
    await job.node.db.stop();
    assert.deepEqual([service.lasting.size, losses(job)], [1_000, []]);
  };
  await withMembers(2, run, { compression: false });
});

test("a leave passes on what the member that stays has missed, also another writer's entry", async () => {
  await withMembers(3, async (world, [leaver, heir, writer]) => {
    world.partition([[heir.node]]);
    writer.lasting.set('theirs', 'v');
    await world.sleep(20);
    writer.node.crash();
    leaver.lasting.set('ours', 'v');
    leaver.network.leave();
    await world.sleep(2_000);
    world.heal();
    await leaver.node.db.stop();
    assert.deepEqual([[...heir.lasting.keys()], losses(leaver)], [['ours', 'theirs'], []]);
  });
});

test('a stop after a leave waits for a frozen member only with unconfirmed writes, and then warns', async () => {
  for (const isFlushed of [true, false]) {
    await withMembers(2, async (world, [leaver, frozen]) => {
      leaver.lasting.set('checkout', 'off');
      if (isFlushed) await leaver.network.flush();
      await world.sleep(500);
      frozen.node.pause(4_500);
      leaver.network.leave();
      const beganAt = world.now;
      await leaver.node.db.stop().catch(() => undefined);
      assert.deepEqual(
        [losses(leaver), world.now - beganAt > 1_000],
        [isFlushed ? [] : LOST, !isFlushed],
      );
    });
  }
});

slow('forgetting warns if the member that stays has no room for the entries', async () => {
  await simulate({ seed: 1 }, async (world) => {
    await memberOf(await world.spawn({ config: { limits: { maxEntries: 5 } } }));
    const leaver = await memberOf(await world.spawn());
    fill(leaver.lasting, 50);
    leaver.network.leave({ forget: true });
    await world.sleep(31_000);
    assert.deepEqual(losses(leaver), LOST);
  });
});

for (const [how, config, isFlushed, lossMs] of [
  ['forget it', WITH_FILE.config, true, 0],
  ['forget it without a flush', WITH_FILE.config, false, 0],
  ['forget it while packets are lost', WITH_FILE.config, true, 150],
  ['forget it without a file', {}, true, 0],
] as const) {
  slow(`a network stays empty if all members ${how}, and join it again at once`, async () => {
    for (const pauses of quickOr(
      [[0, 0, 0]],
      [
        [0, 0, 0],
        [20, 20, 20],
        [500, 0, 40],
      ],
    )) {
      const run: Parameters<typeof withMembers>[1] = async (world, members) => {
        members[0].lasting.set('plan', 'trial');
        await (isFlushed ? members[0].network.flush() : world.sleep(500));
        const lossEndsAt = world.now + lossMs;
        world.network.dropPacket = () => world.now < lossEndsAt;
        const rejoins = members.map(async ({ network, node }, at) => {
          network.leave({ forget: true });
          await world.sleep(pauses[at]!);
          return memberOf(node);
        });
        const after = await Promise.all(rejoins);
        await world.sleep(2_000);
        assert.deepEqual(
          after.map(({ lasting }) => lasting.size),
          [0, 0, 0],
          `after ${pauses.join()} ms`,
        );
      };
      await withMembers(3, run, config);
    }
  });
}

slow(
  'a member that joins again at once still passes its last writes on to one that stays',
  async () => {
    const run: Parameters<typeof withMembers>[1] = async (world, [job, service]) => {
      world.network.setBandwidth(job.node.host, 250_000);
      fill(job.lasting, 1_000, 'x'.repeat(1_000));
      job.network.leave();
      await job.node.db.joinNetwork('prod');
      await job.node.db.stop();
      assert.deepEqual([service.lasting.size, losses(job)], [1_000, []]);
    };
    await withMembers(2, run, { compression: false });
  },
);

slow('a member that restarts after a crash inherits the entries of a leave', async () => {
  await withMembers(2, async (world, [leaver, heir]) => {
    leaver.lasting.set('plan', 'trial');
    await leaver.network.flush();
    heir.node.crash();
    leaver.network.leave();
    const { lasting } = await memberOf(await world.restart(heir.node));
    await world.sleep(5_000);
    assert.deepEqual([lasting.get('plan'), losses(leaver)], ['trial', []]);
  });
});

for (const forget of [false, true]) {
  slow(
    `while the last holder waits for a dead member, a worker that returns gets the entries ${forget ? 'never after a forget' : 'after a leave'}`,
    async () => {
      for (const [beforeMs, afterMs] of [
        [15_000, 0],
        [100, 12_000],
      ] as const) {
        const run: Parameters<typeof withMembers>[1] = async (world, [holder, worker, dead]) => {
          holder.lasting.set('plan', 'gold');
          await holder.network.flush();
          worker.network.leave({ forget });
          await world.sleep(beforeMs);
          world.partition([[dead.node]]);
          holder.network.leave({ forget });
          await world.sleep(afterMs);
          const network = await worker.node.db.joinNetwork('prod', { waitForSync: false });
          await world.sleep(31_000);
          const plan = network.table('settings', utf8(), { lifetime: 'network' }).get('plan');
          assert.deepEqual([plan, losses(holder)], forget ? [undefined, LOST] : ['gold', []]);
        };
        await withMembers(3, run, { suspicion: { mult: 20 } });
      }
    },
  );
}

// @shows joins-19
slow(
  'gossip that is still queued does not undo a wipe if the members join again at once',
  async () => {
    await simulate({ nodes: 3, network: { latencyMs: 2 } }, async (world) => {
      world.network.refusesLinks = true;
      const before = await Promise.all(world.nodes.map(memberOf));
      before[0]!.lasting.set('plan', 'gold');
      await before[0]!.network.flush();
      for (const { network } of before) network.leave({ forget: true });
      const after = await Promise.all(world.nodes.map(memberOf));
      await world.sleep(3_000);
      assert.deepEqual(
        after.map(({ lasting }) => lasting.size),
        [0, 0, 0],
      );
    });
  },
);
