import assert from 'node:assert/strict';
import { test } from 'node:test';

import { isLasting, keyspacesOf } from '../../../../src/networkdb/store/keyspaces.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';

const LOCATION = { keyspace: keyspacesOf('prod').find(isLasting)!, table: 't', key: 'key' };

/** Hands over an entry that has just come from a writer that is gone. @returns the stayer's outcome after half a second */
function handOver(cluster: FakeCluster, { engine }: FakeNode): string | undefined {
  const time = engine.state.tableClock.increment() + 1_000;
  engine.state.tableClock.witness(time);
  const version = { ...PLAIN, owner: 'gone', time, isDeleted: false, value: 'value' };
  engine.state.replica.write(LOCATION, version, 0, 'remote');
  const confirmation = engine.confirmations.create({
    network: 'prod',
    scope: 'lasting',
    members: () => ['stayer'],
    onProgress: () => undefined,
    onLeft: () => undefined,
  });
  confirmation.start();
  cluster.clock.runFor(500);
  return confirmation.outcomes.get('stayer');
}

test('in a hand-over, a member without a link fetches the entries of a writer that is gone before it confirms', () => {
  const cluster = new FakeCluster({ links: false, tables: { bulkSyncIntervalMs: false } });
  const [leaver, stayer] = cluster.startOn('prod', ['leaver', 'stayer']);
  assert.ok(leaver && stayer);
  assert.equal(handOver(cluster, leaver), 'holds');
  assert.equal(stayer.get(LOCATION)?.owner, 'gone');
});

test('a member without a link takes a hand-over although its earlier repairs with the leaver found nothing', () => {
  const cluster = new FakeCluster({ links: false, tables: { bulkSyncIntervalMs: false } });
  const [leaver, stayer] = cluster.startOn('prod', ['leaver', 'stayer']);
  assert.ok(leaver && stayer);
  // Under steady writes, checksums differ in every ack although nothing is missing.
  for (let second = 0; second < 40; second += 1) {
    stayer.engine.events.probeAnswered('leaver', new Uint8Array(8).fill(1));
    cluster.clock.runFor(1_000);
  }
  assert.equal(handOver(cluster, leaver), 'holds');
  assert.equal(stayer.get(LOCATION)?.owner, 'gone');
});
