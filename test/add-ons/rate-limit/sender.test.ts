// How a limiter sends its hits: in numbered batches, in slices, and not after it has closed.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { RateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import { rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { HOUR, limiterOn } from './limiters.ts';
import { keysIn, kindsOf, limiterAndPeer } from './scripted-peer.ts';

const MANY = 1_500;

/** Hits so many keys that sending them takes several turns, and returns after the first. */
async function sendFirstSlice(world: World, limiter: RateLimiter): Promise<void> {
  for (let key = 0; key < MANY; key += 1) limiter.hit(key);
  await new Promise<void>((resolve) => world.node('n1').db.node.clock.afterPendingInput(resolve));
}

async function midSend(world: World) {
  const { limiter, peer } = await limiterAndPeer(world);
  await sendFirstSlice(world, limiter);
  return { limiter, peer };
}

test('steady hits go out a hundred times a second, in messages that are numbered without gaps', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { limiter, peer } = await limiterAndPeer(world);
    for (let ms = 0; ms < 45; ms += 1) {
      limiter.hit('ann');
      await world.sleep(1);
    }
    const numbers = (await peer.hear()).map(({ seq }) => seq);
    assert.deepEqual(numbers, [1, 2, 3, 4, 5, 6]);
  });
});

test('a large batch takes few turns, and a hit that comes meanwhile follows it', async (t) => {
  await simulate({ nodes: 2 }, async (world) => {
    const { limiter, peer } = await midSend(world);
    const turns = t.mock.method(world.node('n1').db.node.clock, 'afterPendingInput');
    limiter.hit('meanwhile');
    const keys = keysIn(await peer.hear(200));
    assert.deepEqual([keys.length, keys.at(-1)], [MANY + 1, 'meanwhile']);
    assert.ok(turns.mock.callCount() < MANY / 10, `${turns.mock.callCount()} turns`);
  });
});

test('the rest of a batch is not sent once its window has ended', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { limiter, peer } = await limiterAndPeer(world);
    const node = world.node('n1');
    const nearEndMs = HOUR.windowMs - (Math.floor(world.date) % HOUR.windowMs) - 100;
    node.setDateOffset(nearEndMs);
    await sendFirstSlice(world, limiter);
    // A larger step would count as a jump of the date, which ends the batch for another reason.
    node.setDateOffset(nearEndMs + 200);
    const { length } = keysIn(await peer.hear(200));
    assert.ok(length > 0 && length < MANY / 2, `${length} keys`);
  });
});

test('a limiter that closes during a batch sends all its hits before it says that it has closed', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { limiter, peer } = await midSend(world);
    await limiter.close();
    const heard = await peer.hear(200);
    assert.equal(new Set(keysIn(heard)).size, MANY);
    assert.equal(kindsOf(heard).at(-1), 'closed');
  });
});

test('a closed limiter sends nothing, even if it takes hits or its date jumps', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { limiter, peer } = await limiterAndPeer(world);
    limiter.hit('ann');
    void limiter.close();
    limiter.hit('bob');
    assert.deepEqual(kindsOf(await peer.hear()), ['news', 'closed']);
    world.node('n1').setDateOffset(2 * HOUR.windowMs);
    limiter.hit('eve');
    assert.deepEqual(await peer.hear(), []);
  });
});

slow(
  'the hits of a limiter that closes as soon as it has started reach limiters that start later',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      await limiterOn(world.node('n1').db);
      const network = await world.node('n2').db.joinNetwork('web');
      await world.sleep(1_000);
      const brief = rateLimiter(network, HOUR);
      brief.hit('ann');
      await brief.close();
      await world.sleep(1_000);
      const late = await limiterOn(world.node('n3').db);
      await world.sleep(1_000);
      assert.equal(late.get('ann'), 1);
    });
  },
);

test('an answer that cannot be delivered raises no warning of a limit', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { limiter } = await limiterAndPeer(world);
    const warnings: string[] = [];
    world.node('n1').db.on('warning', ({ message }) => warnings.push(message));
    await limiter.shared.exchange.sender.answer({ member: 'gone', isWatching: true }, () => true);
    await world.sleep(10);
    assert.deepEqual(warnings, []);
  });
});

test('refunds for a key without hits send nothing', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { limiter, peer } = await limiterAndPeer(world);
    limiter.refund('ann');
    assert.deepEqual(await peer.hear(), []);
  });
});

slow('a busy host passes 20,000 counts to its successor within half a second', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const old = world.node('n1');
    const keys = Array.from({ length: 20_000 }, (_, key) => key);
    const limiter = await limiterOn(old.db);
    for (const key of keys) limiter.hit(key);
    await world.sleep(1_000);
    // Each turn of its event loop takes 30 ms.
    const { clock } = old.db.node;
    clock.afterPendingInput = (run) => clock.schedule(30, run);
    const next = await limiterOn(world.node('n2').db);
    await world.sleep(500);
    await old.db.stop();
    assert.equal(keys.filter((key) => next.get(key) === 1).length, keys.length);
  });
});
