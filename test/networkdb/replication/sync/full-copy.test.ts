// A joiner's source: how it is replaced when it is slow or its connections fail, and what a start from a file waits for.
import assert from 'node:assert/strict';

import { Sidecar } from '../../../../testkit/peers/sidecar.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { atMost } from '../../../support/costs.ts';
import { slow, slowAfterFirst } from '../../../support/slow.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { counted, fill, memberOf, withMembers } from '../spread/outboxes/members.ts';

const PLAIN = { compression: false };
const ENTRIES = 100;
const VALUE_BYTES = 10_000;

/** Runs a test with members that hold a megabyte. */
function withTables(count: number, run: (world: World, members: Member[]) => Promise<void>) {
  return withMembers(
    count,
    async (world, members) => {
      fill(members[0].lasting, ENTRIES, 'x'.repeat(VALUE_BYTES));
      await members[0].network.flush();
      await run(world, members);
    },
    PLAIN,
  );
}

/**
 * Starts a join, and returns how long it took.
 *
 * @param faults - one for each source in turn, applied when it begins to send the copy
 */
async function timeJoin(world: World, members: Member[], ...faults: ((node: SimNode) => void)[]) {
  const sentBy = (member: Member): number => counted([member], 'tables.sync.bytes');
  const others = new Map(members.map((member) => [member, sentBy(member)]));
  const node = await world.spawn();
  const began = world.now;
  const watch = async (): Promise<void> => {
    while (faults.length > 0) {
      await node.sleep(2);
      for (const [member, before] of others)
        if (sentBy(member) > before + VALUE_BYTES && others.delete(member))
          faults.shift()?.(member.node);
    }
  };
  void watch();
  const joiner = await memberOf(node);
  await joiner.network.ready();
  assert.deepEqual([joiner.lasting.size, joiner.warnings], [ENTRIES, []]);
  assert.equal(faults.length, 0);
  return world.now - began;
}

function stutter(node: SimNode): void {
  node.every(400, () => node.pause(400));
  node.pause(400);
}

const stutters = slowAfterFirst();
for (const sickCount of [1, 2]) {
  // @shows sick-10
  stutters(`a joiner leaves sources that stutter for a faster one: ${sickCount} of 3`, async () => {
    await withTables(3, async (world, members) => {
      const tookMs = await timeJoin(
        world,
        members,
        ...Array.from({ length: sickCount }, () => stutter),
      );
      atMost(tookMs, 2_200 + 6_000 * sickCount, 'ms');
      assert.equal(counted(members, 'tables.sync.tooSlow'), sickCount);
      assert.equal(counted(members, 'tables.sync.answerFailed'), 0);
    });
  });
}

slow(
  'if all members are slow, the last one keeps sending, and no entry is sent twice',
  async () => {
    await withTables(3, async (world, members) => {
      for (const { node } of members) world.network.setBandwidth(node.host, 100_000);
      const before = counted(members, 'tables.sync.bytes');
      atMost(await timeJoin(world, members), 12_000, 'ms');
      atMost(counted(members, 'tables.sync.bytes') - before, 1.02 * ENTRIES * VALUE_BYTES, 'bytes');
      assert.equal(counted(members, 'tables.sync.tooSlow'), 2);
    });
  },
);

slow('a joiner returns to a slow source if the next one is slower still', async () => {
  await withTables(2, async (world, members) => {
    const limit = (rate: number) => (node: SimNode) => world.network.setBandwidth(node.host, rate);
    const tookMs = await timeJoin(world, members, limit(100_000), limit(20_000));
    // The slower one sends one chunk in 13 s. All the rest would take it 37 s.
    atMost(tookMs, 25_000, 'ms');
    assert.equal(counted(members, 'tables.sync.tooSlow'), 2);
  });
});

slow('a source that is only distant is kept', async () => {
  await simulate(
    { seed: 3, nodes: 2, config: PLAIN, network: { latencyMs: 250 } },
    async (world) => {
      const members = await Promise.all(world.nodes.map(memberOf));
      fill(members[0]!.lasting, ENTRIES, 'x'.repeat(VALUE_BYTES));
      await members[0]!.network.flush();
      await timeJoin(world, members);
      assert.equal(counted(members, 'tables.sync.tooSlow'), 0);
    },
  );
});

slow('a joiner waits for no timeout if the connections of its answer are reset', async () => {
  await withTables(2, async (world, members) => {
    const tookMs = await timeJoin(world, members, (node) => {
      const endsAt = world.now + 100;
      new Sidecar(node).resets = () => world.now < endsAt;
    });
    atMost(tookMs, 1_000, 'ms');
  });
});

slow('a source that cannot connect any more says so, and another one takes over', async () => {
  await withTables(2, async (world, members) => {
    const tookMs = await timeJoin(world, members, ({ runtime: { transport } }) => {
      const dial = transport.dial.bind(transport);
      // Nothing listens at this port of the simulated host.
      transport.dial = (to, handlers) => dial({ ...to, port: 1 }, handlers);
    });
    atMost(tookMs, 1_000, 'ms');
    assert.ok(counted(members, 'tables.sync.answerFailed') > 0);
  });
});

slow('a distant restart among writers takes no longer than a start without a file', async () => {
  const config = { ...PLAIN, tables: { file: 'tables' } };
  await simulate({ nodes: 3, config, network: { latencyMs: 100 } }, async (world) => {
    const [one, two, restarted] = (await Promise.all(world.nodes.map(memberOf))) as [
      Member,
      Member,
      Member,
    ];
    fill(one.lasting, 1_500, 'x'.repeat(300));
    await one.network.flush();
    await restarted.node.db.stop();
    for (let at = 0; at < 1_500; at += 5) two.lasting.set(`key-${at}`, 'y'.repeat(300));
    await two.network.flush();
    for (const { lasting, node } of [one, two])
      node.every(50, () => lasting.set(node.name, `${world.now}`));
    const timeStart = async (start: () => Promise<SimNode>): Promise<number> => {
      const began = world.now;
      const { lasting, network } = await memberOf(await start());
      await network.ready();
      assert.equal(lasting.get('key-5'), 'y'.repeat(300));
      return world.now - began;
    };
    const withFileMs = await timeStart(() => world.restart(restarted.node));
    atMost(withFileMs, await timeStart(() => world.spawn()), 'ms');
  });
});

slow('a start from a large file is not ready with an entry whose tombstone has gone', async () => {
  const config = { ...PLAIN, tables: { file: 'tables' }, limits: { maxTombstones: 20 } };
  await withMembers(
    3,
    async (world, [one, , restarted]) => {
      fill(one.lasting, 300);
      await one.network.flush();
      await restarted.node.db.stop();
      for (let at = 0; at < 30; at += 1) {
        one.lasting.delete(`key-${at}`);
        await one.network.flush();
      }
      await world.sleep(3_000);
      assert.equal((await memberOf(await world.restart(restarted.node))).lasting.size, 270);
    },
    config,
  );
});

slow(
  'a joiner that tries a slower source takes less than twice what the best one needs',
  async () => {
    await simulate({ nodes: 2, config: { compression: false } }, async (world) => {
      const members = await Promise.all(world.nodes.map(memberOf));
      fill(members[0]!.lasting, 100, 'x'.repeat(10_000));
      await members[0]!.network.flush();
      // At this rate the megabyte takes five seconds.
      for (const { host } of world.nodes) world.network.setBandwidth(host, 200_000);
      const node = await world.spawn();
      const began = world.now;
      const before = members.map((member) => counted([member], 'tables.sync.bytes'));
      const joining = memberOf(node);
      const idle = () =>
        members.filter((it, at) => counted([it], 'tables.sync.bytes') < before[at]! + 10_000);
      await world.until(() => idle().length === 1);
      world.network.setBandwidth(idle()[0]!.node.host, 25_000);
      assert.equal((await joining).lasting.size, 100);
      atMost(world.now - began, 10_000, 'ms');
    });
  },
);
