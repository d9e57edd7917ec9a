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

async function stopMs(world: World, { db }: SimNode): Promise<number> {
  const began = world.now;
  await db.stop();
  return world.now - began;
}

test('a successor gets all counts, whether the stop begins before its question arrives or during the answer', async () => {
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
});

test('a member without a limiter delays a stop only briefly, and only if it has just joined', async () => {
  const times: number[] = [];
  for (const ageMs of [0, 2_500]) {
    await simulate({ nodes: 1 }, async (world) => {
      (await open(world.node('n1'))).consume('ann', 1);
      await (await world.spawn()).db.joinNetwork('shop');
      await world.sleep(ageMs);
      times.push(await stopMs(world, world.node('n1')));
    });
  }
  const [fresh, settled] = times as [number, number];
  assert.ok(settled < 250 && fresh < settled + 600, `${times.join(' and ')} ms`);
});

// A known defect: only a member's arrival makes a stop expect a question.
test('a stop within moments of a new limiter loses the counts, unless that member has just appeared under a new name', async () => {
  for (const how of ['a restart under its name', 'a late limiter']) {
    for (const waitMs of [0, 100]) {
      await simulate({ nodes: 2, network: { latencyMs: 5 } }, async (world) => {
        const [former, other] = [world.node('n1'), world.node('n2')];
        (await open(former)).consume('ann', 1);
        const isRestart = how === 'a restart under its name';
        const network = await other.db.joinNetwork('shop');
        if (isRestart) rateLimiter(network, OPTIONS);
        await world.sleep(3_300);
        if (isRestart) await other.db.stop();
        const limiter = isRestart
          ? await open(await world.restart(other))
          : rateLimiter(network, OPTIONS);
        if (waitMs > 0) await world.sleep(waitMs);
        await former.db.stop();
        assert.equal(limiter.consume('ann', 1).isAllowed, waitMs === 0, `${how}, ${waitMs} ms`);
      });
    }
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
    await world.sleep(12);
    asker.pause(60_000);
    const began = world.now;
    let leftAt = Infinity;
    former.db.node.beforeLeave(() => (leftAt = world.now));
    await former.db.stop();
    assert.ok(leftAt - began < 700, `${leftAt - began} ms`);
  });
});
