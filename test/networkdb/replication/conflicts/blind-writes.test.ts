import assert from 'node:assert/strict';
import { test } from 'node:test';

import { reportIfBlind } from '../../../../src/networkdb/replication/conflicts/blind-writes.ts';
import { idleEngine } from '../../../../testkit/peers/fake-membership.ts';
import { at } from './two-members.ts';

test('every value that a blind write replaces is counted, although the warning is throttled', () => {
  const engine = idleEngine();
  const blind = { owner: 'lone', time: 30, isDeleted: false, value: 'on', seenBefore: 1 };
  const replaced = { owner: 'peer', time: 20, isDeleted: false, value: 'off' };
  for (const key of ['a', 'b', 'c']) reportIfBlind(engine.state, at(key), blind, replaced);
  assert.equal(engine.stats().counters['tables.blindOverwrites'], 3);
});
