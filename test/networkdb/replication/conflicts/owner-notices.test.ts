import assert from 'node:assert/strict';
import { test } from 'node:test';

import { count, twoMembers } from './two-members.ts';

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

test('a notice is repeated only after 30 s', () => {
  const { cluster, self } = twoMembers();
  const counts = [0, 29_000, 1_000].map((pauseMs) => {
    cluster.clock.runFor(pauseMs);
    self.engine.notices.send('peer', 'same', () => new Uint8Array(1));
    return count(self, 'tables.rewrites.forwarded');
  });
  assert.deepEqual(counts, [1, 1, 2]);
});

test('notices beyond a burst of 1,000 are skipped', () => {
  const { self } = twoMembers();
  for (let id = 0; id < 1_200; id += 1)
    self.engine.notices.send('peer', `${id}`, () => new Uint8Array(1));
  const counts = ['forwarded', 'skipped'].map((name) => count(self, `tables.rewrites.${name}`));
  assert.deepEqual(counts, [1_000, 200]);
});

test('large notices keep to the send budget', () => {
  const { self } = twoMembers({ tables: { maxBytesPerSecond: 400_000 } });
  const before = self.sent.streams;
  for (let id = 0; id < 100; id += 1)
    self.engine.notices.send('peer', `${id}`, () => new Uint8Array(4_000));
  const sent = self.sent.streams - before;
  assert.ok(sent > 5 && sent < 30, `${sent} streams`);
  assert.equal(count(self, 'tables.rewrites.skipped'), 100 - sent);
});
