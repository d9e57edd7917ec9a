// The campaign's old clusters.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Ledger } from '../../../sim/campaign/long-running/ledger.ts';
import { replayLine } from '../../../sim/campaign/report.ts';
import type { Variant } from '../../../sim/campaign/run/settings.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';
import { PLAIN } from '../../../sim/campaign/run/settings.ts';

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
