import assert from 'node:assert/strict';

import { closeAll, startMember } from '../../benchmarks/clusters/cluster.ts';
import { JOBS, measure } from '../../benchmarks/sqlite/measure.ts';
import type { Side } from '../../benchmarks/sqlite/sides.ts';
import { ourSide, sqliteSide } from '../../benchmarks/sqlite/sides.ts';
import { slow } from '../support/slow.ts';

slow('the benchmark beside SQLite gives all figures, unless the sides disagree', async () => {
  const member = await startMember(0);
  try {
    const ours = ourSide(await member.db.joinNetwork('shop'), 'network');
    for (const figures of await measure([sqliteSide(), ours], { name: 'right', size: 20 })) {
      assert.deepEqual(Object.keys(figures), Object.keys(JOBS));
      assert.ok(Object.values(figures).every(Number.isFinite));
    }
    const forgetful: Side = {
      ...ours,
      open: (name, options) => Object.assign(ours.open(name, options), { update: () => undefined }),
    };
    const wrong = measure([sqliteSide(), forgetful], { name: 'wrong', size: 20, only: /update/ });
    await assert.rejects(wrong, /wrong result/);
  } finally {
    await closeAll([member]);
  }
});
