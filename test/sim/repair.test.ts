import assert from 'node:assert/strict';

import { PATTERNS, playRepair } from '../../sim/boards/repair/play.ts';
import { repairReport } from '../../sim/boards/repair/report.ts';
import { slow } from '../support/slow.ts';

const SMALL = { nodes: 3, entries: 300, writes: 20, seed: 1 };

slow('the missed writes of each pattern arrive by comparison and not by gossip', async () => {
  for (const scenario of PATTERNS) {
    assert.equal((await playRepair({ ...SMALL, scenario })).fetched, SMALL.writes, scenario);
  }
});

slow('a join meets the aim of one table, and twice its bytes would not', async () => {
  const input = { ...SMALL, scenario: 'join' } as const;
  const run = { ...input, ...(await playRepair(input)) };
  const verdicts = (entryBytes: number) =>
    repairReport([{ ...run, entryBytes }]).aims.map(({ isMet }) => isMet);
  assert.deepEqual(verdicts(run.entryBytes), [null, null, true]);
  assert.deepEqual(verdicts(2 * run.entryBytes), [null, null, false]);
});
