import assert from 'node:assert/strict';
import { test } from 'node:test';

import { starvedReport } from '../../sim/boards/starved/index.ts';
import { playStarved } from '../../sim/boards/starved/play.ts';
import { slow } from '../support/slow.ts';

slow('on a starved machine, full tables are not resent while still in flight', async () => {
  const input = { isStarved: true, nodes: 6, entries: 2_000, restarts: 4, seed: 1 } as const;
  const { joinMs, tablesPerRestart } = await playStarved(input);
  assert.equal(joinMs.length, 4);
  // One to the restarted member, and in 20 s a few between the others.
  assert.ok(tablesPerRestart < 9, `${tablesPerRestart} tables`);
});

test('the aims apply only to the starved run', () => {
  const input = { nodes: 12, entries: 4_400, restarts: 10, seed: 1 };
  const outcome = (seconds: number) => ({
    joinMs: Array.from({ length: 10 }, () => 1_000 * seconds),
    joinerTables: [1],
    tablesPerRestart: 5,
  });
  const verdicts = (idleS: number, starvedS: number): (boolean | null)[] =>
    starvedReport(
      [
        { ...input, isStarved: false },
        { ...input, isStarved: true },
      ],
      [outcome(idleS), outcome(starvedS)],
    ).aims.map(({ isMet }) => isMet);
  assert.deepEqual(verdicts(20, 5), [true, true]);
  assert.deepEqual(verdicts(5, 20), [false, true]);
});
