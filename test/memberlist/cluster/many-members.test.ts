import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

const KEY = new Uint8Array(32).fill(7);

slow('five members join through one seed and all know each other', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(5);
  for (const { member } of nodes) {
    assert.deepEqual(
      member.members().map(({ name }) => name),
      ['n1', 'n2', 'n3', 'n4', 'n5'],
    );
  }
  await cluster.close();
});

void test('a crashed member is suspected, then declared dead by everyone', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(5, { encryption: { keys: [KEY] } });
  const events: string[] = [];
  nodes[0]?.member.on('suspect', ({ name }) => events.push(`suspect ${name}`));
  nodes[0]?.member.on('fail', ({ name }) => events.push(`fail ${name}`));
  nodes[4]?.runtime.crash();
  const others = nodes.slice(0, 4);
  assert.ok(cluster.runUntil(() => others.every(({ member }) => member.memberCount === 4), 60_000));
  assert.deepEqual(events, ['suspect n5', 'fail n5']);
  await cluster.close();
});

slow('a healthy cluster with loss declares nobody dead in five minutes', async () => {
  const cluster = new MemberCluster({ lossRate: 0.1 });
  const nodes = await cluster.spawnJoined(8);
  let failures = 0;
  for (const { member } of nodes) member.on('fail', () => (failures += 1));
  cluster.runFor(300_000);
  assert.equal(failures, 0);
  await cluster.close();
});
