import assert from 'node:assert/strict';
import { test } from 'node:test';

import { reportIfBlind } from '../../../../src/networkdb/replication/conflicts/blind-writes.ts';
import { idleEngine } from '../../../../testkit/peers/fake-membership.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { at } from './two-members.ts';

test('every value that a blind write replaces is counted, although the warning is throttled', () => {
  const engine = idleEngine();
  const history = { ...PLAIN.history, seenBefore: 1 };
  const blind = { ...PLAIN, owner: 'lone', time: 30, isDeleted: false, value: 'on', history };
  const replaced = { ...PLAIN, owner: 'peer', time: 20, isDeleted: false, value: 'off' };
  for (const key of ['a', 'b', 'c']) reportIfBlind(engine.state, at(key), blind, replaced);
  assert.equal(engine.stats().counters['tables.blindOverwrites'], 3);
});
