// When a node without the lock of the tables file may rely on the holder to save its entries.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Sharing } from '../../../../src/networkdb/tables/file/sharing.ts';

/** A node with lasting entries on one network, whose member `holder` had the lock and has gone. */
function orphan(): { sharing: Sharing; members: Set<string> } {
  const members = new Set(['holder']);
  const state = {
    localName: 'self',
    clock: { now: () => 0 },
    store: { sizeOf: () => 1 },
    attachments: {
      joinedNetworks: () => ['n'],
      isParticipant: (_: string, name: string) => members.has(name),
    },
  };
  const sharing = new Sharing(state as unknown as ConstructorParameters<typeof Sharing>[0]);
  sharing.found('holder', false);
  sharing.changed('n');
  members.clear();
  sharing.found('holder', false);
  assert.deepEqual([sharing.isOrphaned, sharing.isSaved], [true, false]);
  return { sharing, members };
}

test('a node stops waiting for the lock of a holder that has gone once another member saves its entries', () => {
  const { sharing, members } = orphan();
  members.add('heir');
  sharing.found('heir', true);
  assert.deepEqual([sharing.isOrphaned, sharing.isSaved], [false, true]);
});

test('a node that takes the lock itself no longer depends on the former holder', () => {
  const { sharing } = orphan();
  sharing.taken();
  assert.deepEqual([sharing.isOrphaned, sharing.isSaved], [false, true]);
});
