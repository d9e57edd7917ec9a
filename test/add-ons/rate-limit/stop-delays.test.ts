// What a limiter's stop waits for: its successor's question and the answer to it, but never a member that needs neither.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const OPTIONS = { name: 'exports', windowMs: 86_400_000 };
const open = async ({ db }: SimNode) => rateLimiter(await db.joinNetwork('shop'), OPTIONS);

/** Counts one hit for each key on a host whose turns of the event loop take 130 ms. */
async function busyFormer(world: World, keys: number): Promise<SimNode> {
  const former = world.node('n1');
  const limiter = await open(former);
  for (let key = 0; key < keys; key += 1) limiter.consume(`customer-${key}@example.com`, 1);
  await world.sleep(2_000);
  const { clock } = former.db.node;
  clock.afterPendingInput = (run) => clock.schedule(130, run);
  return former;
}

slow(
  'a successor gets all counts, whether the stop begins before its question arrives or during the answer',
  async () => {
    for (const waitMs of [0, 100]) {
      await simulate({ nodes: 1, network: { latencyMs: 10 } }, async (world) => {
        const former = await busyFormer(world, 9_000);
        const successor = await open(await world.spawn());
        if (waitMs > 0) await world.sleep(waitMs);
        await former.db.stop();
        await world.sleep(100);
        for (const key of [0, 4_500, 8_999])
          assert.equal(successor.consume(`customer-${key}@example.com`, 1).isAllowed, false);
      });
    }
  },
);

test('a member without a limiter delays a stop by a round trip, and no loss is reported', async () => {
  for (const ageMs of [0, 2_500]) {
    await simulate({ nodes: 1, network: { latencyMs: 5 } }, async (world) => {
      const former = world.node('n1');
      (await open(former)).consume('ann', 1);
      await (await world.spawn()).db.joinNetwork('shop');
      await world.sleep(ageMs);
      const losses: unknown[] = [];
      for (const { db } of world.nodes) db.on('messagesLost', (loss) => losses.push(loss));
      const began = world.now;
      let leftAt = Infinity;
      former.db.node.beforeLeave(() => (leftAt = world.now));
      await former.db.stop();
      // A link that is not open yet takes three round trips more.
      assert.ok(leftAt - began < 60, `${leftAt - began} ms`);
      assert.deepEqual(losses, []);
    });
  }
});

// @shows work-5
test('a limiter that exists when a stop begins gets the counts', async () => {
  for (const how of ['a restart under its name', 'a new join', 'a late limiter']) {
    await simulate({ nodes: 2, network: { latencyMs: 40 } }, async (world) => {
      const [former, other] = [world.node('n1'), world.node('n2')];
      (await open(former)).consume('ann', 1);
      let network = await other.db.joinNetwork('shop');
      const earlier = how === 'a late limiter' ? null : rateLimiter(network, OPTIONS);
      await world.sleep(3_300);
      if (how === 'a new join') {
        network.leave();
        await earlier?.close();
        network = await other.db.joinNetwork('shop');
      } else if (how === 'a restart under its name') {
        await other.db.stop();
        network = await (await world.restart(other)).db.joinNetwork('shop');
      }
      const limiter = rateLimiter(network, OPTIONS);
      await former.db.stop();
      assert.equal(limiter.consume('ann', 1).isAllowed, false, how);
    });
  }
});

slow('a stop does not wait for the answer to a frozen member', async () => {
  await simulate({ nodes: 1, network: { latencyMs: 2 } }, async (world) => {
    const former = world.node('n1');
    former.db.on('warning', () => undefined);
    const limiter = await open(former);
    for (let key = 0; key < 90_000; key += 1) limiter.consume(`customer-${key}@example.com`, 1);
    await world.sleep(2_000);
    const asker = await world.spawn();
    await open(asker);
    await world.sleep(16);
    asker.pause(60_000);
    const began = world.now;
    let leftAt = Infinity;
    former.db.node.beforeLeave(() => (leftAt = world.now));
    await former.db.stop();
    assert.ok(leftAt - began < 700, `${leftAt - began} ms`);
  });
});

slow('a limiter that was frozen gets the hits of a member that has ended meanwhile', async () => {
  for (const end of ['stop', 'crash'] as const) {
    await simulate({ nodes: 3 }, async (world) => {
      const [former, , frozen] = await Promise.all(world.nodes.map(open));
      await world.sleep(2_000);
      world.node('n3').pause(20_000);
      await world.sleep(10_000);
      former!.hit('ann', 50);
      await world.sleep(1_000);
      await world.node('n1')[end]();
      await world.sleep(15_000);
      assert.equal(frozen!.get('ann'), 50, end);
    });
  }
});
