// Members that are far apart: no wait ends before the answer that it waits for can arrive.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDBOptions } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import type { Member } from '../replication/spread/outboxes/members.ts';
import { counted, fill, memberOf } from '../replication/spread/outboxes/members.ts';

/** Runs a test with two members. @param latencyMs - one way */
async function apart(
  latencyMs: number,
  run: (world: World, a: Member, b: Member) => Promise<void>,
  options: NetworkDBOptions = {},
): Promise<void> {
  const config = { profile: 'wan', ...options } as const;
  await simulate({ seed: 2, nodes: 2, config, network: { latencyMs } }, async (world) => {
    const [a, b] = (await Promise.all(world.nodes.map(memberOf))) as [Member, Member];
    await world.sleep(10_000);
    await run(world, a, b);
  });
}

for (const latencyMs of [100, 600]) {
  slow(
    `a search for deleted entries ends beside a writer that is ${latencyMs} ms away`,
    async () => {
      await apart(
        latencyMs,
        async (world, a, b) => {
          for (let at = 0; at < 30; at += 1) a.lasting.delete(`gone-${at}`, { ifPresent: true });
          let count = 0;
          b.node.every(50, () => b.lasting.set(`key-${(count += 1) % 10}`, `${count}`));
          await world.sleep(400);
          const { holders } = await a.network.flush({ timeoutMs: 40 * latencyMs });
          assert.deepEqual(holders, [b.node.name]);
        },
        { limits: { maxTombstones: 20 }, tables: { route: 'gossip' } },
      );
    },
  );
}

test('a flushed write goes to a distant member once', async () => {
  await apart(200, async (world, a) => {
    const write = async (key: string): Promise<void> => {
      a.table.set(key, 'x');
      await a.network.flush();
    };
    for (const key of ['a', 'b', 'c']) await write(key);
    const before = counted([a], 'tables.sent.events');
    for (const key of ['d', 'e', 'f']) await write(key);
    await world.sleep(2_000);
    assert.equal(counted([a], 'tables.sent.events') - before, 3);
  });
});

slow(
  'distant members confirm the copy of a joiner in packets, without a sync of their own',
  async () => {
    await apart(150, async (world, a, b) => {
      fill(a.table, 3);
      await world.sleep(3_000);
      const before = counted([a, b], 'tables.sync.answered');
      await memberOf(await world.spawn());
      assert.equal(counted([a, b], 'tables.sync.answered') - before, 1);
    });
  },
);

slow('distant members agree on the owners of keys when a join resolves', async () => {
  await apart(150, async (world, a) => {
    const { network } = await memberOf(await world.spawn());
    for (let at = 0; at < 20; at += 1)
      assert.deepEqual(a.network.membersFor(`${at}`), network.membersFor(`${at}`));
  });
});

slow('a stop gives a distant member more time only if it has sent messages', async () => {
  const stopMs: number[] = [];
  for (const hasSent of [false, true]) {
    await apart(400, async (world, a, b) => {
      b.network.channel('news', utf8()).subscribe(() => undefined);
      await world.sleep(3_000);
      if (hasSent) void a.network.channel('news', utf8()).publish('x');
      a.table.set('key', 'x');
      await a.network.flush();
      await world.sleep(3_000);
      const began = world.now;
      await b.node.db.stop();
      stopMs.push(world.now - began);
    });
  }
  const [quietMs = Infinity, senderMs = 0] = stopMs;
  assert.ok(quietMs + 1_000 < senderMs, `${quietMs} and ${senderMs} ms`);
});

test('the first flush to a distant member that has joined later takes one round trip', async () => {
  await simulate({ seed: 1, nodes: 1, network: { latencyMs: 100 } }, async (world) => {
    const first = await memberOf(world.nodes[0]!);
    await memberOf(await world.spawn());
    await world.sleep(3_000);
    const began = world.now;
    first.table.set('key', 'x');
    await first.network.flush();
    assert.ok(world.now - began < 300, `${world.now - began} ms`);
  });
});

slow('a stop takes the messages that a distant member sends until it hears of it', async () => {
  await apart(400, async (world, a, b) => {
    const losses: unknown[] = [];
    a.node.db.on('messagesLost', (loss) => losses.push(loss));
    b.network.channel('news', utf8()).subscribe(() => undefined);
    const channel = a.network.channel('news', utf8());
    await world.sleep(3_000);
    a.node.every(20, () => void channel.publish('x'));
    await world.sleep(3_000);
    await b.node.db.stop();
    await world.sleep(5_000);
    assert.deepEqual(losses, []);
  });
});

slow(
  'the entries of a distant member that returns unchanged are shown before the limit of a second',
  async () => {
    await apart(
      100,
      async (world, a, b) => {
        fill(b.table, 3);
        await b.network.flush();
        world.partition([[b.node]]);
        await world.until(() => a.table.size === 0, { withinMs: 60_000 });
        world.heal();
        await world.until(() => a.network.peers().includes(b.node.name), { withinMs: 60_000 });
        const returnedAt = world.now;
        await world.until(() => a.table.size === 3);
        assert.ok(world.now - returnedAt < 700, `${world.now - returnedAt} ms`);
      },
      { profile: 'lan' },
    );
  },
);
