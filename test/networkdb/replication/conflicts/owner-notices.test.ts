import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FIRST_FEATURES } from '../../../../testkit/peers/fake-membership.ts';
import { count, receiveWrite, twoMembers } from './two-members.ts';

test('an owner of 0.1 gets no notice if its write lost to an entry that everybody can see', () => {
  const { self } = twoMembers({ features: FIRST_FEATURES });
  receiveWrite(self, { owner: 'peer', time: 20 });
  receiveWrite(self, { owner: 'peer', time: 10 });
  assert.equal(count(self, 'tables.rewrites.forwarded'), 0);
});

test('a notice takes a packet if it fits, and otherwise a stream', () => {
  const { self } = twoMembers();
  const costOf = (bytes: number): number[] => {
    const { packets, streams } = self.sent;
    self.engine.notices.send('peer', `${bytes}`, () => new Uint8Array(bytes));
    return [self.sent.packets - packets, self.sent.streams - streams];
  };
  assert.deepEqual(costOf(100), [1, 0]);
  assert.deepEqual(costOf(2_000), [0, 1]);
});

test('no notice goes to a Go node or to one that is gone', () => {
  const { self, peer } = twoMembers();
  const address = { host: '10.1.0.1', port: 7946 };
  self.engine.events.nodeJoined({
    name: 'go',
    address,
    metadata: new Uint8Array(0),
    hasLeft: false,
  });
  self.engine.events.nodeGone(peer.asClusterNode());
  for (const owner of ['go', 'peer'])
    self.engine.notices.send(owner, owner, () => new Uint8Array(1));
  assert.equal(count(self, 'tables.rewrites.forwarded'), 0);
});
