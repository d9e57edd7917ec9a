import assert from 'node:assert/strict';

import { FIGURES, measure, SIDES } from '../../benchmarks/batches/measure.ts';
import { slow } from '../support/slow.ts';

slow('the benchmark of batches gives all figures for both sides', async () => {
  for (const side of SIDES) {
    const figures = await measure(side, 3, 90);
    assert.deepEqual(Object.keys(figures), Object.keys(FIGURES));
    assert.ok(Object.values(figures).every(Number.isFinite) && figures.bytes > 0);
  }
});
