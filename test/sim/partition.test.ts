import assert from 'node:assert/strict';
import { test } from 'node:test';

import { playPartition } from './scenarios/partition.ts';
import { bytesOf, RevivingCluster } from './scenarios/reviving-cluster.ts';
import { tableOf } from '../../sim/tables/cluster.ts';
import { slow } from '../support/slow.ts';

const RUN = { wire: 'protobuf', nodes: 6, apartMs: 0, isHealing: true, seed: 1 } as const;

slow('after a partition of minutes, both halves merge their members and changes', async () => {
  const outcome = await playPartition({ ...RUN, trouble: 'split', apartMs: 120_000 });
  assert.ok((outcome.shares[0] ?? 1) < 1, 'the partition should have split the membership');
  assert.ok(outcome.membersMs !== null && outcome.membersMs > 0 && outcome.membersMs < 30_000);
  assert.ok(outcome.tablesMs !== null && outcome.tablesMs >= outcome.membersMs);
});

slow('with rejoining off, a long partition never heals, as in Go', async () => {
  const outcome = await playPartition({
    ...{ ...RUN, trouble: 'split', apartMs: 120_000, wire: 'memberlist', isHealing: false },
  });
  assert.deepEqual([outcome.membersMs, outcome.tablesMs], [null, null]);
  assert.equal(outcome.shares.at(-1), 0.5);
});

slow('after all nodes restart, only the new writes are visible', async () => {
  const outcome = await playPartition({ ...RUN, trouble: 'restart' });
  assert.ok(outcome.tablesMs !== null && outcome.tablesMs < 30_000);
});

slow(
  'a node that changes address keeps its name, but takes longer on the memberlist wire',
  async () => {
    const ours = await playPartition({ ...RUN, trouble: 'move' });
    const beside = await playPartition({ ...RUN, trouble: 'move', wire: 'memberlist' });
    assert.ok(ours.membersMs !== null && ours.membersMs < 10_000);
    assert.ok(beside.membersMs !== null && beside.membersMs > 30_000 && beside.membersMs < 150_000);
  },
);

test('convergence requires every member pair and exactly the expected entries', async () => {
  const cluster = await RevivingCluster.start({ nodes: 3, seed: 1, config: {} });
  const [first] = cluster.nodes;
  assert.ok(first);
  assert.equal(cluster.seenShare(), 1);
  tableOf(first).set('a', bytesOf('1'));
  assert.equal(
    cluster.allRead(new Map([['a', '1']])),
    false,
    'the write should not have spread yet',
  );
  cluster.clock.runFor(1_000);
  assert.equal(cluster.allRead(new Map([['a', '1']])), true);
  assert.equal(cluster.allRead(new Map()), false, 'an extra entry should fail the check');
  assert.equal(
    cluster.allRead(new Map([['a', '2']])),
    false,
    'a different value should fail the check',
  );
  await cluster.revive(2, '10.200.0.1');
  assert.equal(
    cluster.seenShare(),
    5 / 9,
    'the moved node should see only itself, and its old address should not count',
  );
  cluster.crash();
});
