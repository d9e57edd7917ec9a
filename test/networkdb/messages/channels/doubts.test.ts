// The losses that a receiver reports by itself, because their sender cannot.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { json, utf8 } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow, smallOr } from '../../../support/slow.ts';

/** A member that reads a channel, and notes the senders whose messages it may have missed. */
async function reader(node: SimNode, network = 'shop') {
  const { db } = node;
  const missed: string[] = [];
  db.on('messagesLost', ({ from, to }) => to === db.name && missed.push(from));
  const channel = (await db.joinNetwork(network)).channel('changed', utf8());
  channel.subscribe(() => undefined);
  return { node, channel, missed };
}

type Reader = Awaited<ReturnType<typeof reader>>;

async function withReaders(
  nodes: number,
  run: (readers: [Reader, Reader, ...Reader[]], world: World) => Promise<void>,
): Promise<void> {
  await simulate({ nodes }, async (world) => {
    const readers = await Promise.all(world.nodes.map((node) => reader(node)));
    await world.sleep(3_000);
    await run(readers as never, world);
  });
}

// @shows messages-4
slow(
  'a crash is reported to the readers on its network, also if the sender restarts at once',
  async () => {
    for (const restarts of [false, true]) {
      await withReaders(2, async ([receiver, sender], world) => {
        const stranger = await reader(await world.spawn(), 'other');
        sender.node.crash();
        if (restarts) await world.restart(sender.node);
        await world.sleep(15_000);
        assert.deepEqual([receiver.missed, stranger.missed], [['n2'], []]);
      });
    }
  },
);

// @shows messages-4
test('a stop names the receiver that it could not reach, and only that one reports a loss', async () => {
  await withReaders(3, async ([cutOff, sender, other], world) => {
    world.cut(cutOff.node, sender.node);
    await sender.channel.publish('price');
    await sender.node.db.stop();
    await world.sleep(3_000);
    assert.deepEqual([cutOff.missed, other!.missed], [['n2'], []]);
  });
});

slow('a receiver that has missed the announcement of a stop reports only a real loss', async () => {
  for (const isLost of [true, false]) {
    await withReaders(3, async ([deaf, sender, other], world) => {
      if (isLost) world.cut(deaf.node, sender.node);
      world.network.dropPacket = (_, to) => to.host === deaf.node.host;
      await sender.channel.publish('price');
      await sender.node.db.stop();
      await world.sleep(2_000);
      world.network.dropPacket = null;
      // A push/pull brings the leave, but not what the sender has said in it.
      await deaf.node.db.join([other!.node.host]);
      await world.sleep(10_000);
      assert.deepEqual([deaf.missed, other!.missed], [isLost ? ['n2'] : [], []]);
    });
  }
});

// @shows messages-4
test('members that were ready without knowing of each other both report a loss', async () => {
  await withReaders(2, async ([a, b], world) => {
    const apart = await reader(await world.spawn({ join: false }));
    await world.sleep(1_500);
    await apart.channel.publish('price');
    await apart.node.db.join([a.node.host]);
    await world.sleep(5_000);
    assert.deepEqual([a.missed[0], b.missed[0], apart.missed.length > 0], ['n3', 'n3', true]);
  });
});

test('a message that a subscriber cannot decode is reported to it', async () => {
  await withReaders(3, async ([receiver, sender, other], world) => {
    const network = receiver.node.db.network('shop')!;
    network.channel('changed', json()).subscribe(() => undefined);
    await sender.channel.publish('{');
    await world.sleep(100);
    assert.deepEqual([receiver.missed, other!.missed], [['n2'], []]);
  });
});

slow('a crash loop is reported once a minute, and its last crash too', async () => {
  await withReaders(2, async ([receiver], world) => {
    for (let count = 0; count < 10; count += 1) {
      const { node } = await reader(await world.spawn({ name: `loop-${count}` }));
      await world.sleep(2_000);
      node.crash();
    }
    await world.sleep(20_000);
    assert.deepEqual(receiver.missed, ['loop-0']);
    await world.sleep(150_000);
    assert.deepEqual(receiver.missed, ['loop-0', 'loop-9']);
  });
});

slow('a deploy that replaces several publishing members at a time reports no loss', async () => {
  await withReaders(40, async (first, world) => {
    const all = [...first];
    for (let at = 0; at < smallOr(8, first.length); at += 4) {
      const stops = first.slice(at, at + 4).map(async ({ channel, node }) => {
        await channel.publish('last');
        await node.db.stop();
      });
      const join = [all.at(-1)!.node];
      const starts = stops.map(async () => reader(await world.spawn({ join })));
      all.push(...(await Promise.all(starts)));
      await Promise.all(stops);
      await world.sleep(500);
    }
    await world.sleep(10_000);
    assert.deepEqual(
      all.flatMap(({ missed }) => missed),
      [],
    );
  });
});

slow(
  'a loss is reported when a sender that ran on behind a partition is replaced in its place',
  async () => {
    for (const name of ['sender', 'successor']) {
      await simulate({ nodes: 1 }, async (world) => {
        const { db } = world.node('n1');
        (await db.joinNetwork('prod')).channel('news').subscribe(() => undefined);
        const sender = await world.spawn({ name: 'sender', host: '10.0.9.1' });
        const news = (await sender.db.joinNetwork('prod')).channel('news');
        await world.sleep(2_000);
        world.partition([[sender]]);
        await world.sleep(90_000);
        let reports = 0;
        db.on('messagesLost', () => (reports += 1));
        await news.publish(new Uint8Array(1));
        sender.crash();
        world.heal();
        await (await world.spawn({ name, host: '10.0.9.1' })).db.joinNetwork('prod');
        await world.sleep(2_000);
        assert.equal(reports, 1, name);
      });
    }
  },
);

slow('a receiver that only the sender cannot reach hears of the loss from the others', async () => {
  await withReaders(3, async ([cutOff, sender, other], world) => {
    world.cut(cutOff.node, sender.node);
    await sender.channel.publish('price');
    await world.sleep(25_000);
    assert.deepEqual(cutOff.missed, ['n2']);
    await world.sleep(180_000);
    assert.deepEqual([cutOff.missed, other!.missed], [['n2'], []]);
    await sender.channel.publish('price');
    await world.sleep(25_000);
    assert.deepEqual(cutOff.missed, ['n2', 'n2']);
  });
});

slow('a loss is reported at whatever moment of its stop the sender is killed', async () => {
  for (const afterMs of [0, 5, 300, 1_100, 1_300]) {
    await withReaders(3, async ([cutOff, sender], world) => {
      world.cut(cutOff.node, sender.node);
      await sender.channel.publish('price');
      sender.node.db.stop().catch(() => undefined);
      await world.sleep(afterMs);
      sender.node.crash();
      await world.sleep(30_000);
      assert.deepEqual(cutOff.missed, ['n2'], `${afterMs} ms`);
    });
  }
});

slow('a crash is not reported again by a later deploy', async () => {
  await withReaders(3, async ([receiver, sender], world) => {
    sender.node.crash();
    await world.sleep(120_000);
    await reader(await world.spawn());
    await world.sleep(120_000);
    assert.deepEqual(receiver.missed, ['n2']);
  });
});

slow(
  'a sender that ends behind a partition is reported again, also without a successor',
  async () => {
    await withReaders(3, async ([receiver, sender], world) => {
      world.partition([[sender.node]]);
      await world.sleep(30_000);
      await sender.channel.publish('price');
      sender.node.crash();
      assert.deepEqual(receiver.missed, ['n2']);
      world.heal();
      await world.sleep(200_000);
      assert.deepEqual(receiver.missed, ['n2', 'n2']);
    });
  },
);

// @shows messages-5
slow(
  'a sender that stays silent is reported again after one minute, after two, and after four',
  async () => {
    await withReaders(2, async ([receiver, sender], world) => {
      world.partition([[sender.node]]);
      const counts: number[] = [];
      for (const waitMs of [30_000, 60_000, 60_000, 60_000, 60_000]) {
        await world.sleep(waitMs);
        counts.push(receiver.missed.length);
      }
      assert.deepEqual(counts, [1, 2, 3, 3, 4]);
    });
  },
);

// @shows messages-5
slow('a frozen subscriber is told, although the sender came and went meanwhile', async () => {
  await withReaders(3, async ([frozen, other], world) => {
    frozen.node.pause(30_000);
    await world.sleep(20_000);
    const job = await reader(await world.spawn({ join: [other.node] }));
    await job.channel.publish('price');
    await job.node.db.stop();
    await world.sleep(20_000);
    assert.deepEqual(frozen.missed, ['n1']);
  });
});

// @shows messages-5
test('a subscription that lives through a leave of its network is told at the next join', async () => {
  await withReaders(3, async ([lasting, sender, other], world) => {
    const { db } = other!.node;
    const closed = new AbortController();
    (await db.joinNetwork('tenant')).channel('c').subscribe(() => 0, { signal: closed.signal });
    closed.abort();
    db.network('tenant')!.leave();
    lasting.node.db.network('shop')!.leave();
    await world.sleep(2_000);
    await sender.channel.publish('price');
    await Promise.all([lasting.node.db.joinNetwork('shop'), db.joinNetwork('tenant')]);
    await world.sleep(100);
    assert.deepEqual([lasting.missed, other!.missed], [['n1'], []]);
  });
});

slow(
  'a joiner whose first packets are lost has missed nothing that was published before it was ready',
  async () => {
    await withReaders(2, async ([sender, seed], world) => {
      sender.node.every(20, () => void sender.channel.publish('price'));
      const node = await world.spawn({ join: [seed.node] });
      await world.until(() => sender.node.db.members().length === 3);
      await world.sleep(50);
      // The join stays open, and the sender hears of it only in the answer to its question.
      seed.node.pause(600);
      world.network.dropPacket = (_, to) => to.host === sender.node.host;
      const joiner = reader(node);
      await world.sleep(100);
      world.network.dropPacket = null;
      const { missed } = await joiner;
      await world.sleep(2_000);
      assert.deepEqual(missed, []);
    });
  },
);

test("a subscriber whose name Go's wire still refuses is told of what it has missed, after the last loss", async () => {
  await simulate({ nodes: 2, config: { wire: 'memberlist' } }, async (world) => {
    const [sender, former] = await Promise.all(world.nodes.map((node) => reader(node)));
    former!.node.crash();
    await world.until(() => sender!.node.db.members().length === 1);
    const { db } = await world.spawn({ name: former!.node.name, join: [sender!.node] });
    const heard: string[] = [];
    db.on('messagesLost', () => heard.push('a report'));
    const network = await db.joinNetwork('shop', { waitForSync: false });
    network.channel('changed', utf8()).subscribe(({ message }) => heard.push(message));
    await world.sleep(5_000);
    await sender!.channel.publish('early');
    assert.deepEqual(heard, []);
    await world.sleep(120_000);
    await sender!.channel.publish('late');
    await world.sleep(1_000);
    assert.deepEqual(heard, ['a report', 'late']);
  });
});
