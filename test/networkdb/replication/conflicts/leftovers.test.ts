// A member that restarts or joins anew removes the entries that it left behind, but no later write of another member.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../../src/networkdb/index.ts';
import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import { view } from '../../../../testkit/peers/fake-membership.ts';
import { slow } from '../../../support/slow.ts';
import { counted, memberOf, withMembers } from '../spread/outboxes/members.ts';
import { at, count, receiveWrite, twoMembers } from './two-members.ts';

slow(
  'a write survives if the former owner of its key leaves and joins again at that moment',
  async () => {
    await withMembers(3, async (world, [a, b, c]) => {
      b.table.set('key', 'old');
      await b.network.flush();
      await world.sleep(1_000);
      b.network.leave();
      const joining = memberOf(b.node);
      a.table.set('key', 'new');
      await a.network.flush();
      const members = [a, await joining, c];
      await world.sleep(3_000);
      for (const { table } of members) assert.equal(table.get('key'), 'new');
    });
  },
);

slow(
  'a flushed write survives if a restarted member hears of its own old entry first',
  async () => {
    await withMembers(3, async (world, [a, b, c]) => {
      world.clog(c.node, b.node, 1_500, 'oneWay');
      b.table.set('key', 'old');
      await world.sleep(50);
      const joining = memberOf(await world.restart(b.node));
      await world.sleep(420);
      world.clog(a.node, world.node(b.node.name), 2_000, 'oneWay');
      a.table.set('key', 'new');
      await a.network.flush({ members: 'majority', majorityOf: 3 });
      const members = [a, await joining, c];
      await world.sleep(6_000);
      for (const { table } of members) assert.equal(table.get('key'), 'new');
    });
  },
);

slow(
  'members go quiet after a restarted member has removed its old entry of an expiring table',
  async () => {
    await withMembers(3, async (world, [a, b, c]) => {
      const open = ({ network }: typeof a) => network.table('e', utf8(), { ttlMs: 60_000 });
      open(b).set('key', 'old');
      await b.network.flush();
      const members = [a, await memberOf(await world.restart(b.node)), c];
      await world.sleep(3_000);
      assert.equal(open(a).has('key'), false);
      const accepted = counted(members, 'tables.accepted');
      await world.sleep(3_000);
      assert.equal(counted(members, 'tables.accepted'), accepted);
    });
  },
);

test('a tombstone of an expiring table that has a value, as 1.0 sends it, is accepted once', () => {
  const { self } = twoMembers();
  const network = keyspaceOf('prod', 'owner', true);
  for (let copy = 0; copy < 3; copy += 1)
    receiveWrite(self, { kind: 'delete', owner: 'peer', network, residualReapSeconds: 600 });
  assert.equal(count(self, 'tables.accepted'), 1);
});

for (const own of ['nothing', 'a value', 'a delete'] as const) {
  test(`a write that beats an old entry also beats the correction by a node that has written ${own}`, () => {
    const { self } = twoMembers();
    if (own !== 'nothing') self.engine.writer.set(at('k'), Uint8Array.of(1));
    if (own === 'a delete') self.engine.writer.delete(at('k'));
    const time = self.engine.stats().clocks.table + 100;
    receiveWrite(self, { owner: 'peer', table: 'other', time: time + 1_000 });
    receiveWrite(self, { time });
    // The delete with which the earlier process left the network.
    if (own !== 'a value')
      receiveWrite(self, { kind: 'delete', time: time + 1, residualReapSeconds: 600 });
    receiveWrite(self, { owner: 'peer', time: time + 2 });
    assert.deepEqual(view(self), { k: 'v' });
  });
}

test('a later delete of the earlier process is kept with its own time', () => {
  const { self } = twoMembers();
  receiveWrite(self, { time: 50 });
  receiveWrite(self, { kind: 'delete', time: 60, residualReapSeconds: 600 });
  receiveWrite(self, { owner: 'peer', time: 61 });
  assert.deepEqual(view(self), { k: 'v' });
});
