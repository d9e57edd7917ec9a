import assert from 'node:assert/strict';

import { FIGURES, measure } from '../../benchmarks/indexes/measure.ts';
import { SIDES } from '../../benchmarks/indexes/sides.ts';
import { slow } from '../support/slow.ts';

const TINY = { size: 400, budgetMs: 1 };

slow(
  'each side of the benchmark of indexes gives all figures, unless its result is wrong',
  async () => {
    for (const open of Object.values(SIDES)) {
      const figures = await measure(open, TINY);
      assert.deepEqual(Object.keys(figures), Object.keys(FIGURES));
      assert.ok(Object.values(figures).every(Number.isFinite));
      const wrong = measure((table) => open(table, () => 'one term'), TINY);
      await assert.rejects(wrong, /wrong result/);
    }
  },
);
