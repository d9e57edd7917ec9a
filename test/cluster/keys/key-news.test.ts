import assert from 'node:assert/strict';
import { test } from 'node:test';

import { assertRing, KeyCluster } from '../../support/key-cluster.ts';
import { NEW, OLD } from '../../support/key-events.ts';
import { slow } from '../../support/slow.ts';

/* Members tell each other about their keys without being asked. */

slow(
  'a revocation reaches a member that missed it, at the cost of one datagram in 30 s',
  async () => {
    const cluster = new KeyCluster();
    const a = await cluster.start([OLD, NEW]);
    const b = await cluster.start([OLD, NEW], { seed: a });
    cluster.runFor(1000);
    cluster.loses = () => true;
    a.member.keyring.remove(NEW.bytes);
    cluster.runFor(30_000);
    assertRing(b, OLD, NEW);
    cluster.loses = () => false;
    cluster.forgetSent();
    cluster.runFor(60_000);
    assertRing(b, OLD);
    for (const { host } of [a, b]) assert.equal(cluster.sent({ from: host }).length, 2);
    await cluster.close();
  },
);

test('a member tells its peers of an added key at once, unless they cannot read key messages', async () => {
  for (const canRotate of [true, false]) {
    const cluster = new KeyCluster();
    cluster.canRotate = canRotate;
    const [a, b, c] = await cluster.trio([OLD]);
    a.member.keyring.add(NEW.bytes);
    const told = cluster.sent({ kind: 'tell' }).map(({ to }) => to);
    assert.deepEqual(told.sort(), canRotate ? [b.host, c.host] : []);
    await cluster.close();
  }
});

test('a member that got its first key at run time tells a new member which keys are revoked', async () => {
  const cluster = new KeyCluster();
  const seed = await cluster.spawn({}, { delegates: { user: { followsKeyRotation: () => true } } });
  for (const { bytes } of [NEW, OLD]) seed.member.keyring.add(bytes);
  seed.member.keyring.replaceKeys([NEW.bytes], NEW.bytes);
  const joined = await cluster.start([NEW, OLD], { seed });
  cluster.runFor(100);
  assertRing(joined, NEW);
  await cluster.close();
});

test('a member that restarts before it is missed learns at once which key is new, so that a rollback revokes nothing', async () => {
  const cluster = new KeyCluster();
  const [a, b] = await cluster.trio([OLD]);
  for (const { member } of cluster.nodes) member.keyring.add(NEW.bytes);
  cluster.runFor(100);
  await cluster.settle(b.member.close());
  const options = { nodeName: b.member.name, encryption: { keys: [OLD.bytes, NEW.bytes] } };
  const delegates = { user: { followsKeyRotation: () => true } };
  const { member } = await cluster.spawn(options, { host: b.host, delegates });
  await cluster.settle(member.join([a.host]));
  cluster.runFor(500);
  member.keyring.remove(NEW.bytes);
  const later = await cluster.start([OLD, NEW], { seed: { ...b, member } });
  cluster.runFor(1000);
  assertRing(later, OLD, NEW);
  await cluster.close();
});
