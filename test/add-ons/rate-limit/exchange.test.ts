// When a limiter asks another for its counts, and how it answers.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MAX_SHARES } from '../../../src/add-ons/rate-limit/counts.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { HOUR, limiterOn } from './limiters.ts';
import { keysIn, kindsOf, limiterAndPeer, scriptedPeer } from './scripted-peer.ts';

slow('a limiter asks a member whose news has gaps, at most once a second', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { peer } = await limiterAndPeer(world);
    for (const seq of [1, 2]) peer.say({ seq });
    assert.deepEqual(await peer.hear(), []);
    for (const seq of [4, 6, 8, 10]) peer.say({ seq });
    assert.deepEqual(kindsOf(await peer.hear()), ['ask']);
    assert.deepEqual(kindsOf(await peer.hear(3_000)), ['ask']);
  });
});

slow(
  'a limiter drops the hits of an ended window, and asks again for those with a wrong date',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const { limiter, peer } = await limiterAndPeer(world);
      const rows = [['ann', 0, 'scripted', 5, 0]] as const;
      peer.say({ seq: 1, rows, time: Math.floor(world.date) - HOUR.windowMs });
      assert.deepEqual(await peer.hear(), []);
      peer.say({ seq: 2, rows, time: Math.floor(world.date) + 5 * HOUR.windowMs });
      assert.deepEqual(kindsOf(await peer.hear()), ['ask']);
      assert.equal(limiter.get('ann'), 0);
    });
  },
);

test('a limiter asks a member that appears later, and only once', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    await limiterOn(world.node('n1').db);
    const peer = await scriptedPeer(world, await world.spawn());
    assert.deepEqual(kindsOf(await peer.hear(4_000)), ['ask']);
  });
});

test('when the agreed date jumps, a limiter asks for all counts, and shows a gap so that it is asked too', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { peer } = await limiterAndPeer(world);
    const later = Math.floor(world.date) + 5 * HOUR.windowMs;
    peer.say({ time: later, date: later });
    const heard = (await peer.hear()).map(({ kind, seq }) => [kind, seq]);
    assert.deepEqual(heard, [['ask', 1]]);
  });
});

test('a limiter answers every question, even without counts, but a burst of them at most twice', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { limiter, peer } = await limiterAndPeer(world);
    peer.say({ kind: 'ask' });
    assert.deepEqual(kindsOf(await peer.hear()), ['last']);
    for (let key = 0; key < 600; key += 1) limiter.hit(key);
    await peer.hear();
    for (let count = 0; count < 10; count += 1) peer.say({ kind: 'ask' });
    const rows = keysIn(await peer.hear(200)).length;
    assert.ok(rows === 600 || rows === 1_200, `${rows} rows`);
  });
});

slow(
  'a limiter passes on the hits of a member that has just left, also if it leaves itself',
  async () => {
    for (const isLeaving of [false, true]) {
      await simulate({ nodes: 3 }, async (world) => {
        (await limiterOn(world.node('n3').db)).hit('ann');
        const { peer } = await limiterAndPeer(world);
        const network = world.node('n1').db.network('web')!;
        if (isLeaving) peer.say({ kind: 'ask' });
        assert.deepEqual(keysIn(await peer.hear()), []);
        const stopping = world.node('n3').stop();
        await world.until(() => !network.peers().includes('n3'));
        if (isLeaving) await world.node('n1').db.leave();
        else peer.say({ kind: 'ask' });
        assert.deepEqual(keysIn(await peer.hear()), ['ann']);
        await stopping;
      });
    }
  },
);

test('a limiter whose watch has failed asks again, and goes on counting the hits of others', async (t) => {
  await simulate({ nodes: 2 }, async (world) => {
    const { limiter, peer } = await limiterAndPeer(world);
    // An error in the reader ends the watch, as an overflow after a stall does.
    t.mock.method(limiter.shared.windows, 'at', () => assert.fail('staged'), { times: 1 });
    peer.say({ seq: 1 });
    assert.deepEqual(kindsOf(await peer.hear(500)), ['ask']);
    peer.say({ kind: 'last', seq: 1, rows: [['ann', 0, 'scripted', 5, 0]] });
    await world.sleep(50);
    assert.equal(limiter.get('ann'), 5);
  });
});

slow(
  'past the limit of processes for one key, a limiter warns and counts only the known ones',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const { limiter, peer } = await limiterAndPeer(world);
      const warnings: string[] = [];
      world.node('n1').db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
      const rowOf = (process: number, hits: number) => ['ann', 0, `p${process}`, hits, 0] as const;
      peer.say({ seq: 1, rows: Array.from({ length: MAX_SHARES }, (_, at) => rowOf(at, 1)) });
      await world.sleep(100);
      assert.deepEqual([limiter.get('ann'), warnings], [MAX_SHARES, []]);
      peer.say({ seq: 2, rows: [rowOf(MAX_SHARES, 100), rowOf(0, 2)] });
      await world.sleep(100);
      assert.equal(limiter.get('ann'), MAX_SHARES + 1);
      assert.match(warnings.join(), /^WARN_LIMIT rate limit: over 4096 processes/);
    });
  },
);
