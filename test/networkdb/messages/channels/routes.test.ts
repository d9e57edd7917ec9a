import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Channel } from '../../../../src/index.ts';
import { json } from '../../../../src/index.ts';
import type { TableContext } from '../../../../src/networkdb/replica/context.ts';
import type { MemberWatches } from '../../../../src/networkdb/messages/channels/member-watches.ts';
import { Routes } from '../../../../src/networkdb/messages/channels/routes.ts';
import { LANE, laneId } from '../../../../src/codec/index.ts';
import { LOCAL_FEATURES } from '../../../../src/networkdb/replica/peers/kinds.ts';
import type { SimNode } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { gather, talker, talkers } from '../../../support/channels.ts';
import { slow } from '../../../support/slow.ts';

function routed({ db }: SimNode): Channel<string> {
  return db.network('n')!.channel('news', json<string>(), { route: 'watchers' });
}

const unwatched = ({ db }: SimNode): number =>
  db.stats().tables.counters['channels.unwatched'] ?? 0;

// @shows saving-22
test('once their lists are known, only watchers are sent messages, from ready until the watch ends', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [a, b, c] = (await talkers(world)).map(({ node }) => node);
    const early = gather(routed(b!).watch());
    await routed(a!).publish('first');
    await world.sleep(1_500);
    const before = unwatched(c!);
    await routed(a!).publish('second');
    const watch = routed(c!).watch();
    await watch.ready;
    await routed(a!).publish('third');
    assert.equal((await watch.next()).value?.message, 'third');
    await watch.return();
    await world.sleep(100);
    await routed(a!).publish('fourth');
    await world.sleep(100);
    assert.deepEqual(early, ['n1: first', 'n1: second', 'n1: third', 'n1: fourth']);
    assert.equal(unwatched(c!), before);
    assert.deepEqual([...a!.db.network('n')!.tables()], []);
  });
});

test('where nobody routes to watchers, a watch is ready at once and opens no link', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [a] = await talkers(world);
    const startedAt = world.now;
    await a!.channel.watch().ready;
    assert.equal(world.now, startedAt);
    await world.sleep(1_000);
    assert.deepEqual(a!.node.db.stats().tables.links, {});
  });
});

test('topics choose the receivers and the watches, and keep one order', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [a, b, c] = (await talkers(world)).map(({ node }) => node);
    const [rooms, all] = [routed(b!).watch({ topics: ['x'] }), routed(c!).watch()];
    const [heard, heardAll] = [gather(rooms), gather(all)];
    const round = async (): Promise<void> => {
      for (const topics of [['x'], ['y'], ['x', 'y'], undefined]) {
        await routed(a!).publish(topics?.join('+') ?? '', { topics });
      }
      await routed(a!).send('n2', 'direct');
      await world.sleep(100);
    };
    await round();
    rooms.deleteTopic('x');
    await rooms.addTopic('y');
    await round();
    const expected = ['x', 'x+y', '', 'direct', 'y', 'x+y', '', 'direct'];
    assert.deepEqual(
      heard,
      expected.map((text) => `n1: ${text}`),
    );
    assert.equal(heardAll.length, 8);
    assert.throws(() => void rooms.addTopic('x'.repeat(1_025)), { code: 'ERR_ARGUMENT_INVALID' });
  });
});

slow('a list of thousands of topics arrives whole', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [a, b] = (await talkers(world)).map(({ node }) => node);
    const topics = Array.from({ length: 2_048 }, (_, i) => `room-${i}`);
    const heard = gather(routed(b!).watch({ topics }));
    await routed(a!).publish('start');
    await world.sleep(100);
    for (const topic of [...topics, 'other']) await routed(a!).publish(topic, { topics: [topic] });
    await world.sleep(500);
    assert.equal(heard.length, 2_049);
  });
});

test('a restarted member is not judged by the list of its former process', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [a, b] = (await talkers(world)).map(({ node }) => node);
    await routed(a!).publish('nobody listens');
    await world.sleep(1_000);
    const { node } = await talker(await world.restart(b!));
    const watch = routed(node).watch();
    await watch.ready;
    await routed(a!).publish('hello');
    assert.equal((await watch.next()).value?.message, 'hello');
  });
});

test('a watch stops waiting for a silent sender, and both hear of what it left out', async () => {
  const config = { probe: { intervalMs: false } } as const;
  await simulate({ seed: 1, nodes: 2, config }, async (world) => {
    const [a, b] = await talkers(world);
    await routed(a!.node).publish('nobody listens');
    await world.sleep(1_000);
    world.cut(a!.node, b!.node);
    const watch = routed(b!.node).watch();
    await watch.ready;
    await routed(a!.node).publish('left out');
    world.heal();
    await world.until(() => b!.lost.length > 0, { withinMs: 20_000 });
    assert.deepEqual(a!.lost, [{ from: 'n1', to: 'n2', reason: 'gone' }]);
    await routed(a!.node).publish('after');
    assert.equal((await watch.next()).value?.message, 'after');
  });
});

test('the limit of 1,024 counts the actual receivers', () => {
  const names = Array.from({ length: 1_026 }, (_, i) => `n${i}`);
  const routes = new Routes({
    localName: 'n0',
    attachments: { members: () => names },
    nodes: { get: () => ({ features: LOCAL_FEATURES }), inactive: () => [] },
  } as unknown as TableContext);
  const everyone = routes.everyone('n');
  const toWatchers = (watches: (member: string) => boolean) =>
    routes.toWatchers(everyone, laneId(LANE.channel, 'n', 'c'), [], {
      watches,
    } as unknown as MemberWatches);
  assert.throws(() => routes.toAll(everyone), { code: 'ERR_CHANNEL_LIMIT' });
  assert.throws(() => toWatchers(() => true), { code: 'ERR_CHANNEL_LIMIT' });
  assert.equal(toWatchers((member) => member !== 'n7').linked.length, 1_024);
});

test('a local watch reads what this node publishes, and every watch what it sends itself', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [a, b] = await talkers(world);
    await a!.channel.publish('before');
    const local = gather(a!.channel.watch({ local: true }));
    await a!.channel.publish('all');
    await a!.channel.send('n1', 'me');
    await a!.channel.send('n2', 'you');
    await world.sleep(100);
    assert.deepEqual([local, a!.heard], [['n1: all', 'n1: me'], ['n1: me']]);
    assert.deepEqual(b!.heard, ['n1: before', 'n1: all', 'n1: you']);
  });
});

test('a slow local reader makes this node wait', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const files = (await talker(world.node('n1'))).node.db.network('n')!.channel('files');
    const watch = files.watch({ local: true });
    void (async () => {
      while ((await watch.next()).done !== true) await world.sleep(100);
    })();
    for (let i = 0; i < 50; i += 1) await files.publish(new Uint8Array(200_000));
    assert.ok(watch.bufferedCount <= 6, `${watch.bufferedCount} are queued`);
  });
});

slow(
  'bad options, unknown members and oversized messages are refused before anything is sent',
  async () => {
    await simulate(
      { seed: 1, nodes: 2, config: { limits: { maxStreamMessageBytes: 65_536 } } },
      async (world) => {
        const [a] = await talkers(world);
        const network = a!.node.db.network('n')!;
        const code = 'ERR_ARGUMENT_INVALID';
        assert.throws(() => network.channel('c', json(), { route: 'some' } as never), { code });
        assert.throws(() => a!.channel.watch({ local: 1 } as never), { code });
        await assert.rejects(a!.channel.publish('x', { topics: 'x' } as never), { code });
        await assert.rejects(a!.channel.send('n9', 'x'), { code: 'ERR_MEMBER_UNKNOWN' });
        await assert.rejects(a!.channel.publish('x'.repeat(65_536)), {
          code: 'ERR_MESSAGE_TOO_LARGE',
        });
        await world.sleep(100);
        assert.deepEqual(a!.node.db.stats().tables.links, {});
      },
    );
  },
);
