// What messages and calls cost on links, in bytes, in writes to a connection and in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { atMost, costOf, timeUntil } from '../../support/costs.ts';
import { slow } from '../../support/slow.ts';
import type { Member } from '../replication/spread/outboxes/members.ts';
import { withMembers } from '../replication/spread/outboxes/members.ts';

interface Pair {
  readonly sender: Member;
  readonly receiver: Member;
  readonly publish: (sizeBytes: number) => void;
  readonly received: () => number;
}

/** Runs a test with a channel between two members, whose link is open and quiet. */
async function withChannel(run: (world: World, pair: Pair) => Promise<void>): Promise<void> {
  await withMembers(2, async (world, [sender, receiver]) => {
    const channel = sender.network.channel('c');
    let count = -1;
    const subscription = receiver.network.channel('c').subscribe(() => void (count += 1));
    const publish = (sizeBytes: number): void => void channel.publish(new Uint8Array(sizeBytes));
    publish(1);
    await world.sleep(1_500);
    await run(world, { sender, receiver, publish, received: () => count });
    subscription.close();
  });
}

// @shows saving-22
test('messages that are published together share their headers and one write', async () => {
  await withChannel(async (world, { sender, publish, received }) => {
    const cost = await costOf(world, () => {
      for (let at = 0; at < 500; at += 1) publish(10);
      return world.until(() => received() === 500);
    });
    atMost(cost.writesOf(sender.node), 3, 'writes');
    atMost(cost.streamBytes / 500, 16, 'bytes per message');
  });
});

// @shows saving-22
test('a burst that goes on over several turns of the event loop shares writes', async () => {
  await withChannel(async (world, { sender, publish, received }) => {
    const { clock } = world.network;
    const cost = await costOf(world, async () => {
      for (let turn = 0; turn < 20; turn += 1) {
        for (let at = 0; at < 30; at += 1) publish(100);
        await new Promise<void>((resolve) => clock.afterPendingInput(resolve));
      }
      await world.until(() => received() === 600);
    });
    atMost(cost.writesOf(sender.node), 12, 'writes');
  });
});

// @shows saving-24
test('one acknowledgement covers many messages', async () => {
  await withChannel(async (world, { receiver, publish }) => {
    const cost = await costOf(world, async () => {
      for (let at = 0; at < 100; at += 1) {
        publish(10);
        await world.sleep(10);
      }
    });
    atMost(cost.writesOf(receiver.node), 10, 'acknowledgements');
  });
});

// @shows saving-24
slow('a flow of many megabytes never waits for a delayed acknowledgement', async () => {
  await withChannel(async (world, { publish, received }) => {
    for (let at = 0; at < 8; at += 1) publish(1_000_000);
    atMost(await timeUntil(world, () => received() === 8, 2_000), 400, 'ms');
  });
});

// @shows saving-23
slow('calls that follow each other wait for no turn of the event loop', async () => {
  await withMembers(2, async (world, [a, b]) => {
    world.setLinks({ latencyMs: 0.02 });
    b.network.service('echo', utf8()).serve((text) => text);
    const call = (): Promise<unknown> => a.network.service('echo', utf8()).call(b.node.name, 'x');
    assert.equal(await call(), 'x');
    const { turns } = await costOf(world, async () => {
      for (let at = 0; at < 50; at += 1) await call();
    });
    atMost(turns, 10, 'turns');
  });
});
