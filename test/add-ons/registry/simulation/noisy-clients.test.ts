import assert from 'node:assert/strict';
import { test } from 'node:test';

import { slow, slowAfterFirst } from '../../../support/slow.ts';
import { harmsOf } from './harms.ts';
import type { Mix } from './mix.ts';
import { describe, mixOf } from './mix.ts';
import type { Result } from './play.ts';
import { compare } from './play.ts';
import { seedsToPlay } from './seeds.ts';

/** With these seeds, clients' errors move calls off their route, so they have their own test. */
const STRAYING = { noisy: [16, 40], pages: [11] };

const pagesOf = (seed: number): Mix =>
  mixOf(seed, { sickness: null, pageSize: 3 + (seed % 6), isPlainAbort: true });

const variant = slowAfterFirst();
for (const seed of seedsToPlay(45).filter((it) => !STRAYING.noisy.includes(it))) {
  // @shows discovery-11
  variant(`noisy clients harm no other user, and hide no bad instance, seed ${seed}`, async () => {
    const mix = mixOf(seed);
    const harms = harmsOf(mix, await compare(mix));
    assert.deepEqual(harms, [], `${harms.join('; ')} in ${describe(mix)}`);
  });
}

for (const seed of seedsToPlay(12).filter((it) => !STRAYING.pages.includes(it))) {
  slow(
    `pages of parallel calls and plain aborts harm no healthy service, seed ${seed}`,
    async () => {
      const mix = pagesOf(seed);
      const harms = harmsOf(mix, await compare(mix));
      assert.deepEqual(harms, [], `${harms.join('; ')} in ${describe(mix)}`);
    },
  );
}

const straying = slowAfterFirst();
for (const { seed, make, mostShare } of [
  ...STRAYING.noisy.map((it) => ({ seed: it, make: mixOf, mostShare: 0.03 })),
  ...STRAYING.pages.map((it) => ({ seed: it, make: pagesOf, mostShare: 0.15 })),
]) {
  straying(`clients' errors move routed calls, and do no other harm, seed ${seed}`, async () => {
    const mix = make(seed);
    // The shares are those of most clusters. With the mix of seed 40, about one in twelve has twice as many strays.
    const comparison = await compare(mix, 2);
    assert.match(harmsOf(mix, comparison).join(), /^stray calls: \d+, above \d+$/, describe(mix));
    const strays = comparison.ours.filter(({ hasStrayed }) => hasStrayed).length;
    assert.ok(strays <= mostShare * comparison.ours.length, `${strays} in ${describe(mix)}`);
  });
}

test('the comparison with round robin notices each kind of harm', () => {
  const results = (odd: Partial<Result> = {}): Result[] =>
    Array.from({ length: 100 }, (_, at) => ({
      ...{ atMs: 10_000, isGood: true, tookMs: 10, hasStrayed: false },
      ...(at < 5 && odd),
    }));
  const kinds = (seed: number, odd: Partial<Result>, inventedFailures = 0): string[] =>
    harmsOf(mixOf(seed), { ours: results(odd), roundRobin: results(), inventedFailures }).map(
      (it) => it.split(':')[0]!,
    );
  assert.deepEqual(kinds(1, {}), []);
  assert.deepEqual(kinds(1, { isGood: false, tookMs: 100, hasStrayed: true }, 2), [
    'failed calls',
    'p99 in ms',
    'stray calls',
    'invented failures',
  ]);
  assert.deepEqual(kinds(3, { isGood: false }), ['failed calls']);
});
