import assert from 'node:assert/strict';

import { PATTERNS, playRepair } from './scenarios/repair.ts';
import { entryBytes } from '../../sim/tables/entries.ts';
import { slow } from '../support/slow.ts';

const SMALL = { nodes: 3, entries: 300, writes: 20, seed: 1 };

slow('the missed writes of each pattern arrive by comparison and not by gossip', async () => {
  for (const scenario of PATTERNS) {
    assert.equal((await playRepair({ ...SMALL, scenario })).fetched, SMALL.writes, scenario);
  }
});

slow('a joiner is sent one copy of the table', async () => {
  const sent = await playRepair({ ...SMALL, scenario: 'join' });
  // An entry says that it was made by create().
  const bytes = entryBytes('node0') + 6;
  const copies = (sent.comparisonBytes + sent.entryBytes) / (SMALL.entries * bytes);
  assert.ok(copies > 0.5 && copies <= 1.05, `${copies} copies`);
});
