// What stop() and leave() deliver and report when the sender's uplink carries 1 Mbit/s.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';

import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import type { Member } from '../replication/spread/outboxes/members.ts';
import { memberOf } from '../replication/spread/outboxes/members.ts';

interface Receiver extends Member {
  /** The sizes of the messages that arrived on the channel `files`. */
  readonly sizes: number[];
  readonly losses: string[];
}

async function withSlowSender(
  run: (world: World, sender: Member, receivers: readonly Receiver[]) => Promise<void>,
): Promise<void> {
  await simulate({ seed: 1, nodes: 5, network: { latencyMs: 10 } }, async (world) => {
    const [sender, ...others] = await Promise.all(world.nodes.map(memberOf));
    assert.ok(sender);
    const receivers = others.map((member): Receiver => ({ ...member, sizes: [], losses: [] }));
    for (const { network, node, sizes, losses } of receivers) {
      network.channel('files').subscribe(({ message }) => void sizes.push(message.length));
      node.db.on('messagesLost', ({ from, reason }) => losses.push(`${from} ${reason}`));
    }
    await sender.network.channel('files').publish(new Uint8Array(1));
    await world.sleep(2_000);
    world.network.setBandwidth(sender.node.host, 125_000);
    await run(world, sender, receivers);
  });
}

async function publish({ network }: Member, ...sizes: number[]): Promise<void> {
  for (const size of sizes) await network.channel('files').publish(new Uint8Array(size));
}

function assertAllTold(receivers: readonly Receiver[]): void {
  for (const { losses } of receivers) assert.deepEqual([...new Set(losses)], ['n1 missed']);
}

slow('stop() delivers the messages that a slow uplink is still carrying', async () => {
  await withSlowSender(async (_world, sender, receivers) => {
    await publish(sender, 200_000, 9);
    await sender.node.db.stop();
    for (const { sizes, losses } of receivers) {
      assert.deepEqual([sizes, losses], [[1, 200_000, 9], []]);
    }
  });
});

slow('stop() delivers a reply that a slow uplink is still carrying', async () => {
  await withSlowSender(async (world, sender, [caller]) => {
    sender.network.service('files').serve(() => new Uint8Array(600_000));
    const reply = caller?.network.service('files').call('n1', new Uint8Array(1));
    await world.sleep(100);
    const [bytes] = await Promise.all([reply, sender.node.db.stop()]);
    assert.equal(bytes?.length, 600_000);
  });
});

slow('receivers hear of the messages that a leave has no time for', async () => {
  await withSlowSender(async (world, sender, receivers) => {
    await publish(sender, ...Array.from({ length: 100 }, () => 4_000));
    await sender.node.db.leave();
    await sender.node.db.close();
    await world.sleep(5_000);
    assertAllTold(receivers);
  });
});

slow('receivers report a message whose sender crashed in the middle of it', async () => {
  await withSlowSender(async (world, sender, receivers) => {
    await publish(sender, 500_000);
    await world.sleep(1_000);
    sender.node.crash();
    await world.until(() => receivers.every(({ losses }) => losses.length > 0));
    assertAllTold(receivers);
  });
});

slow(
  'stop() hands over lasting entries before messages, and reports the rest after 20 s',
  async () => {
    await withSlowSender(async (world, sender, receivers) => {
      for (const name of ['a', 'b', 'c', 'd']) {
        await sender.network.channel(name).publish(new Uint8Array(1_000_000));
      }
      sender.lasting.set('large', 'x'.repeat(200_000));
      const startedAt = world.now;
      await sender.node.db.stop();
      assert.ok(world.now - startedAt <= 25_000);
      assert.ok(receivers.some(({ lasting }) => lasting.size === 1));
      assertAllTold(receivers);
    });
  },
);

slow(
  'a hand-over of large values goes on past 20 s, although four members share the uplink',
  async () => {
    await withSlowSender(async (_world, { node, lasting }, receivers) => {
      for (let at = 0; at < 4; at += 1) lasting.set(`${at}`, 'x'.repeat(1_000_000));
      await node.db.stop();
      assert.ok(receivers.some((it) => it.lasting.size === 4));
    });
  },
);

slow('stop() does not wait out its 20 s for members that take nothing', async () => {
  await withSlowSender(async (world, sender, receivers) => {
    for (const { node } of receivers) world.cut(sender.node, node, 'both', 'streams');
    await publish(sender, 200_000);
    const startedAt = world.now;
    await sender.node.db.stop();
    assert.ok(world.now - startedAt < 5_000);
  });
});

slow('stop() goes on while a repair after a partition carries the lasting entries', async () => {
  await withSlowSender(async (world, sender, receivers) => {
    world.partition([[sender.node]]);
    await world.sleep(30_000);
    for (let at = 0; at < 20; at += 1) {
      const noise = createHash('shake128', { outputLength: 75_000 }).update(String(at));
      sender.lasting.set(`key-${at}`, noise.digest('base64'));
    }
    await world.sleep(5_000);
    world.heal();
    await world.sleep(5_000);
    await sender.node.db.stop();
    assert.ok(receivers.some(({ lasting }) => lasting.size === 20));
  });
});
