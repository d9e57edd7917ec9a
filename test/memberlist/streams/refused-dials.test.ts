import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemberCluster } from '../../../testkit/memberlists.ts';

test('a member makes no handshake for a dial that is refused', async () => {
  const cluster = new MemberCluster();
  const [first, second] = await cluster.spawnJoined(2);
  assert.ok(first && second);
  const sent = (): number | undefined => second.member.stats().counters['streams.sentBytes'];
  const before = sent();
  assert.ok(before !== undefined && before > 0);
  await assert.rejects(cluster.settle(second.member.join([`${first.host}:1`])));
  assert.equal(sent(), before);
  await cluster.close();
});
