import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Cooldown, MAX_RECENT } from '../../../../src/networkdb/replication/conflicts/cooldown.ts';

test('an id that is used again does not keep expired ones from making room', () => {
  const cooldown = new Cooldown();
  for (let id = 0; id < MAX_RECENT; id += 1) cooldown.add(`${id}`, 0);
  cooldown.add('0', 20_000);
  assert.deepEqual([cooldown.hasRoom(29_999), cooldown.hasRoom(30_000)], [false, true]);
  assert.equal(cooldown.freeAt('0'), 50_000);
});
