// A node corrects what an earlier process with its name has left behind, and nothing else.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeNetworkEvent, GOSSIP_TYPE, wrapGossip } from '../../../../src/codec/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { view } from '../../../../testkit/peers/fake-membership.ts';
import { slow } from '../../../support/slow.ts';
import { count, receiveWrite, twoMembers } from './two-members.ts';

function receiveOldJoin(node: FakeNode): void {
  const event = encodeNetworkEvent({ kind: 'join', node: 'self', network: 'old', time: 40 });
  node.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.networkEvent, event));
}

test('an old attachment is corrected only after the name check of the latest join', () => {
  const { cluster, self } = twoMembers();
  self.engine.refuter.hold(1_000);
  receiveOldJoin(self);
  cluster.clock.runFor(500);
  self.engine.refuter.hold(1_000);
  cluster.clock.runFor(900);
  assert.equal(count(self, 'tables.ghosts.attachments'), 0);
  cluster.clock.runFor(200);
  assert.equal(count(self, 'tables.ghosts.attachments'), 1);
});

test('an attachment is left alone while another process uses the name, and counted as unanswered', () => {
  const { self } = twoMembers();
  self.engine.refuter.suspend(1_000);
  receiveOldJoin(self);
  assert.equal(count(self, 'tables.ghosts.attachments'), 0);
  assert.equal(count(self, 'tables.ghosts.unanswered'), 1);
});

test('each join has the full room for deferred corrections', () => {
  const { cluster, self } = twoMembers();
  const value = new Uint8Array(1_048_576);
  for (let join = 0; join < 9; join += 1) {
    self.engine.refuter.hold(100);
    receiveWrite(self, { network: 'other', value });
    cluster.clock.runFor(200);
  }
  assert.equal(count(self, 'tables.ghosts.unanswered'), 0);
});

test('an old entry on a network that the node is not on is neither corrected nor stored', () => {
  const { self } = twoMembers();
  receiveWrite(self, { network: 'other' });
  assert.deepEqual([count(self, 'tables.ghosts.entries'), self.engine.stats().tombstones], [0, 0]);
});

test('an old delete is not repeated against the entry of another member', () => {
  const { self } = twoMembers();
  receiveWrite(self, { owner: 'peer', time: 10 });
  receiveWrite(self, { kind: 'delete', residualReapSeconds: 1_800 });
  assert.deepEqual(view(self), { k: 'v' });
});

test('an old delete is kept, unless the others are about to drop it', () => {
  const { self } = twoMembers();
  receiveWrite(self, { kind: 'delete', residualReapSeconds: 1 });
  assert.equal(self.engine.stats().tombstones, 0);
  receiveWrite(self, { kind: 'delete', residualReapSeconds: 600 });
  assert.equal(self.engine.stats().tombstones, 1);
});

slow(
  'a restarted node withdraws from a network of its earlier process, and the checkers accept that',
  async () => {
    await simulate({ seed: 1, nodes: 2, checks: true }, async (world) => {
      const [network] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('prod')));
      await world.restart(world.node('n2'));
      await world.sleep(5_000);
      assert.deepEqual(network?.peers(), ['n1']);
    });
  },
);
