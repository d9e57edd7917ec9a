// The campaign's old clusters: today's code passes, and each check finds its fault in 0.4.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Ledger } from '../../../sim/campaign/long-running/ledger.ts';
import { replayLine } from '../../../sim/campaign/report.ts';
import type { Variant } from '../../../sim/campaign/run/settings.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';
import { PLAIN } from '../../../sim/campaign/run/settings.ts';
import { run } from '../../../sim/campaign/run/run.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

const OLD: Variant = { ...PLAIN, isAllOld: true };

test('one seed in 30 is an old cluster, but none beside earlier releases', () => {
  const oldOnes = (variant: Variant): number =>
    Array.from({ length: 60 }, (_, at) => planOf(at + 1, variant)).filter(
      ({ settings }) => settings.isOld,
    ).length;
  assert.deepEqual([PLAIN, { ...PLAIN, releases: 'mixed' } as const, OLD].map(oldOnes), [2, 0, 60]);
  assert.equal(replayLine(planOf(1, OLD)), 'npm run sim -- campaign --seed 1 --seeds 1 --old');
});

test('a deleted entry may return only if its deleter missed a change, and with a warning', () => {
  const ledger = new Ledger();
  for (const key of ['early', 'unseen']) ledger.changed(key, 'v2', 10_000);
  ledger.deleted('early', 'v2', 100_000);
  for (const key of ['late', 'unseen']) ledger.deleted(key, 'v1', 100_000);
  ledger.changed('late', 'v2', 110_000);
  assert.throws(() => ledger.sawAgreed('late', 100_000), /without a warning/);
  ledger.warned(120_000);
  for (const key of ['late', 'unseen']) assert.equal(ledger.sawAgreed(key, 100_000), true);
  assert.throws(() => ledger.sawAgreed('early', 100_000), /has returned$/);
});

for (const [promise, seed] of [
  ['kept', 1],
  ['deleted', 2],
  ['known', 4],
] as const) {
  slow(`0.4 breaks the promise "${promise}" of an old cluster`, needs('0.4'), async () => {
    assert.equal((await run(planOf(seed, { ...OLD, releases: '0.4' }))).signature, promise);
  });
}
