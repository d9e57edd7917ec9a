// Random requests go to today's sliding store and to those of earlier releases, built from git.
import assert from 'node:assert/strict';

import type * as RateLimit from '../../../src/add-ons/rate-limit/index.ts';
import type { StoreCount } from '../../../src/add-ons/rate-limit/index.ts';
import { expressStore } from '../../../src/add-ons/rate-limit/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import type { Release } from '../../../testkit/released.ts';
import { loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

const WINDOW_MS = 2_000;

interface Setting {
  readonly limit: number;
  readonly windows: number;
  readonly skipFailedRequests?: boolean;
  readonly skipSuccessfulRequests?: boolean;
}

/** Sends each request to a store of a release and to one of today, on one of two members. @returns their answers */
async function answersOf(
  release: Release,
  { windows, ...init }: Setting,
): Promise<{ old: StoreCount[]; today: StoreCount[] }> {
  const released = await loadRelease<typeof RateLimit>(release, 'rate-limit/index.js');
  const answers = { old: [] as StoreCount[], today: [] as StoreCount[] };
  const random = new SeededRandom(init.limit + 1);
  const skips = init.skipFailedRequests === true || init.skipSuccessfulRequests === true;
  await simulate({ nodes: 2 }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('web')));
    const members = networks.map((network) => ({
      old: released.expressStore(network, { name: 'old', sliding: true }),
      today: expressStore(network, { name: 'today', sliding: true }),
    }));
    for (const store of members.flatMap(({ old, today }) => [old, today]))
      store.init({ windowMs: WINDOW_MS, ...init });
    await world.sleep(2 * WINDOW_MS - (world.date % WINDOW_MS) + 10);
    for (const endsAt = world.now + windows * WINDOW_MS - 20; world.now < endsAt;) {
      const member = members[randomBelow(random, 2)]!;
      const isSkipped = skips && randomBelow(random, 3) === 0;
      for (const age of ['old', 'today'] as const) {
        answers[age].push(member[age].increment('ann'));
        if (isSkipped) member[age].decrement('ann');
      }
      await world.sleep(50 * (1 + randomBelow(random, 5)));
    }
  });
  return answers;
}

slow('with a limit of 0, a sliding store answers as that of 0.4', needs('0.4'), async () => {
  for (const skipFailedRequests of [false, true]) {
    const { old, today } = await answersOf('0.4', { limit: 0, windows: 5, skipFailedRequests });
    assert.deepEqual(today, old);
  }
});

slow('in its first window, a sliding store counts as that of 0.4', needs('0.4'), async () => {
  const { old, today } = await answersOf('0.4', { limit: 3, windows: 1 });
  assert.ok(old.length > 6);
  assert.deepEqual(
    today.map(({ totalHits }) => totalHits),
    old.map(({ totalHits }) => totalHits),
  );
});

slow('a sliding store serves the requests that 0.5 serves', needs('0.5'), async () => {
  for (const limit of [1, 5]) {
    for (const skip of [{}, { skipFailedRequests: true }, { skipSuccessfulRequests: true }]) {
      const { old, today } = await answersOf('0.5', { limit, windows: 8, ...skip });
      const outcomeOf = ({ totalHits, resetTime }: StoreCount): unknown => [
        totalHits > limit ? 'refused' : totalHits,
        resetTime,
      ];
      assert.ok(old.some(({ totalHits }) => totalHits > limit));
      assert.deepEqual(today.map(outcomeOf), old.map(outcomeOf));
    }
  }
});
