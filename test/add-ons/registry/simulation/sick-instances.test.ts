// The other side of noisy-clients.test.ts: a rule that spares healthy instances must not hide one that is partly sick.
import assert from 'node:assert/strict';

import { slowAfterFirst } from '../../../support/slow.ts';
import type { Given } from './mix.ts';
import { describe, mixOf } from './mix.ts';
import { compare } from './play.ts';
import { seedsToPlay } from './seeds.ts';

const FAULTS = ['answers 500', 'hangs', 'answers 503', 'is slow', 'resets'] as const;
const ROUTINGS = ['none', 'prefer', 'affinity'] as const;
const NOISES = [[], ['long polls'], ['cancelled searches'], ['users who get 404']];

/** Any 15 seeds in a row have each fault with each routing. Any 60 also have those with and without pages and plain aborts. */
function givenOf(seed: number): Given {
  const inTurn = <Item>(items: readonly Item[]): Item => items[seed % items.length]!;
  const share = inTurn([0.6, 0.65, 0.7, 0.75, 0.8, 0.85, 0.9]);
  return {
    sickness: { fault: inTurn(FAULTS), share, scope: seed % 11 < 3 ? 'users' : 'calls' },
    routing: inTurn(ROUTINGS),
    pageSize: inTurn([1, 6]),
    isPlainAbort: inTurn([true, true, false, false]),
    noise: NOISES[(seed % 13) % NOISES.length]!,
  };
}

const variant = slowAfterFirst();
for (const seed of seedsToPlay(60)) {
  variant(
    `a partly sick instance spoils fewer calls than under round robin, seed ${seed}`,
    async () => {
      const mix = mixOf(seed, givenOf(seed));
      const { ours, roundRobin } = (await compare(mix)).spoiled;
      // A routed call stays on an instance that is only slow.
      const share = mix.fault === 'is slow' && mix.routing !== 'none' ? 1.1 : 0.5;
      assert.ok(
        ours > 0 && ours < share * roundRobin,
        `${ours} tries met the fault, and ${roundRobin} under round robin, in ${describe(mix)}`,
      );
    },
  );
}
