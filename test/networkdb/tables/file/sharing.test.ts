// When a node without the lock of the tables file may rely on the holder to save its entries.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Sharing } from '../../../../src/networkdb/tables/file/sharing.ts';

/** A node with an unsaved change on one network, whose member `holder` has the lock. */
function replica(): { sharing: Sharing; members: Set<string>; clock: { ms: number } } {
  const members = new Set(['holder', 'second', 'third']);
  const known = new Set(members);
  const clock = { ms: 0, now: () => clock.ms };
  const state = {
    localName: 'self',
    clock,
    store: { sizeOf: () => 1 },
    nodes: {
      get: (name: string) =>
        known.has(name) ? { state: members.has(name) ? 'active' : 'left' } : undefined,
    },
    attachments: {
      heldNetworks: () => ['n'],
      holders: () => [...members],
      isHolder: (_: string, name: string) => members.has(name),
      peer: () => undefined,
    },
  };
  const sharing = new Sharing(state as unknown as ConstructorParameters<typeof Sharing>[0]);
  sharing.found('holder');
  sharing.changed('n');
  return { sharing, members, clock };
}

/** The same node as it stops, after `holder` and `second` have left. */
function stopping(): ReturnType<typeof replica> {
  const started = replica();
  for (const name of ['holder', 'second']) started.members.delete(name);
  started.sharing.handedOver();
  return started;
}

function verdict(sharing: Sharing, holder: string | null): 'waits' | 'saved' | 'warns' {
  sharing.found(holder);
  if (sharing.isWorthWaiting) return 'waits';
  return sharing.isSaved ? 'saved' : 'warns';
}

test('a stopping node waits for the lock of each replica that left before it, but not of a stranger', () => {
  const { sharing } = stopping();
  assert.deepEqual(
    ['holder', 'second', 'stranger'].map((name) => verdict(sharing, name)),
    ['waits', 'waits', 'warns'],
  );
});

test('a replica that was there when a node stopped writing saves its entries, even if it has left since', () => {
  const { sharing, members } = stopping();
  assert.equal(verdict(sharing, 'holder'), 'waits');
  members.clear();
  assert.equal(verdict(sharing, 'third'), 'saved');
});

test('a replica that has joined since a node stopped writing does not save its entries', () => {
  const { sharing, members } = stopping();
  members.add('newcomer');
  assert.equal(verdict(sharing, 'newcomer'), 'warns');
});

test('a stopping node gives a new holder a second to write its name into the lock', () => {
  const { sharing, clock } = stopping();
  assert.equal(verdict(sharing, null), 'waits');
  clock.ms += 1_000;
  assert.equal(verdict(sharing, null), 'warns');
});

test('a node that takes the lock itself no longer depends on the former holder', () => {
  const { sharing } = stopping();
  sharing.found('holder');
  sharing.taken();
  assert.deepEqual([sharing.isWorthWaiting, sharing.isSaved], [false, true]);
});
