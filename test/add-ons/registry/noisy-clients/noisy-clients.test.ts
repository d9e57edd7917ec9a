// NOISY_SEEDS=1000-1099 plays other seeds. Judge a change of the balancer on seeds that you have not tuned it to.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { seedsUpTo, slowAfterFirst } from '../../../support/slow.ts';
import { harmsOf } from './harms.ts';
import { mixOf } from './mix.ts';
import type { Result } from './play.ts';
import { compare } from './play.ts';

const [first, last = first] = process.env['NOISY_SEEDS']?.split('-').map(Number) ?? [];
const seeds =
  first === undefined
    ? seedsUpTo(45)
    : Array.from({ length: last! - first + 1 }, (_, at) => first + at);

const variant = slowAfterFirst();
for (const seed of seeds) {
  variant(`noisy clients harm no other user, and hide no bad instance, seed ${seed}`, async () => {
    const mix = mixOf(seed);
    const about = JSON.stringify({ ...mix, requests: mix.requests.length });
    const harms = harmsOf(mix, await compare(mix));
    assert.deepEqual(harms, [], `${harms.join('; ')} in ${about}`);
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
