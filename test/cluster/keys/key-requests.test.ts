import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryFiles } from '../../../src/simulator/index.ts';
import { countOf, KeyCluster, ringOf } from '../../support/key-cluster.ts';
import { NEW, OLD } from '../../support/key-events.ts';
import { slow } from '../../support/slow.ts';

/* A process that lacks the current key asks a member for it. */

test('a join after a rotation costs one request for the key', async () => {
  const cluster = new KeyCluster();
  const seed = await cluster.start([OLD]);
  await cluster.settle(seed.member.rotateKey({ revoke: false }));
  const { host, member } = await cluster.start([OLD], { seed });
  cluster.runFor(2000);
  assert.equal(cluster.sent({ from: host, kind: 'ask' }).length, 1);
  assert.equal(member.stats().counters['keys.asked'], 1);
  await cluster.close();
});

test('calls that a peer refuses share one request', async () => {
  const cluster = new KeyCluster();
  const [seed, { member }] = [await cluster.start([OLD]), await cluster.start([NEW])];
  const sends = [1, 2, 3].map(async (byte) =>
    assert.rejects(member.sendReliable(seed.member.localMember, Uint8Array.of(byte))),
  );
  const joined = assert.rejects(
    member.join([seed.host]),
    ({ message }: Error) => !message.includes('key file'),
  );
  await cluster.settle(Promise.allSettled(sends));
  await cluster.settle(joined);
  assert.equal(cluster.sent({ kind: 'ask' }).length, 8);
  assert.equal(cluster.sent().length, 8);
  await cluster.close();
});

test('a member that missed a rotation fetches the key as soon as it cannot read a packet of a peer', async () => {
  const cluster = new KeyCluster();
  const seed = await cluster.start([OLD]);
  const paused = await cluster.start([OLD], { seed });
  cluster.network.cut(seed.host, paused.host, 'both', 'streams');
  paused.runtime.pause(10_000);
  const pausedAt = cluster.clock.now();
  cluster.loses = () => true;
  const { fingerprint } = await cluster.settle(seed.member.rotateKey({ revoke: false }));
  cluster.loses = () => false;
  // Only the stream for the key may pass, so that no refused push/pull leads to it.
  cluster.network.heal();
  cluster.network.dropDial = (from) => from === seed.host;
  seed.member.sendBestEffort(paused.member.localMember, Uint8Array.of(1));
  cluster.runFor(pausedAt + 10_100 - cluster.clock.now());
  assert.deepEqual(ringOf(paused), [fingerprint]);
  await cluster.close();
});

slow(
  'a process joins although its key file revokes the rotated key that the members still use',
  async () => {
    const cluster = new KeyCluster();
    const files = new MemoryFiles();
    const seed = await cluster.start([OLD, NEW]);
    const other = await cluster.start([OLD, NEW], { seed });
    const ahead = await cluster.start([OLD, NEW], { seed, files });
    const { fingerprint } = await cluster.settle(seed.member.rotateKey({ revoke: false }));
    for (const { member } of [seed, other]) member.keyring.add(NEW.bytes);
    ahead.member.keyring.use(NEW.bytes);
    ahead.member.keyring.remove(OLD.bytes);
    cluster.loses = () => true;
    await cluster.settle(ahead.member.close());
    cluster.loses = () => false;
    assert.deepEqual(ringOf(seed), [fingerprint, NEW.fingerprint]);

    const restarted = await cluster.start([NEW], { seed, files });
    cluster.runFor(5000);
    for (const node of [seed, other, restarted]) assert.deepEqual(ringOf(node), [NEW.fingerprint]);
    await cluster.close();
  },
);

slow(
  'a member warns if it cannot rotate for a process with only its second key, and rotates when it can',
  async () => {
    const cluster = new KeyCluster();
    const first = await cluster.start([OLD]);
    await cluster.settle(first.member.rotateKey({ revoke: false }));
    const seed = await cluster.start([OLD, NEW], { seed: first });
    const { member } = await cluster.start([NEW]);
    cluster.canRotate = false;
    await assert.rejects(cluster.settle(member.join([seed.host])), { code: 'ERR_JOIN_FAILED' });
    assert.equal(countOf(seed.warnings, /^WARN_KEY_ROTATION \(failed\) n1 cannot take part/), 1);
    cluster.canRotate = true;
    await cluster.settle(member.join([seed.host]));
    await cluster.close();
  },
);

test('during a change, a member decrypts with both configured keys, although a rotation has replaced them', async () => {
  const cluster = new KeyCluster();
  const node = await cluster.start([OLD, NEW]);
  await cluster.settle(node.member.rotateKey({ revoke: false }));
  for (const key of [OLD, NEW])
    (await cluster.start([key])).member.sendBestEffort(node.member.localMember, Uint8Array.of(1));
  cluster.runFor(4000);
  assert.deepEqual(node.warnings, []);
  await cluster.close();
});

test('a member that does not encrypt yet admits a process that lacks its first key', async () => {
  const cluster = new KeyCluster();
  const seed = await cluster.start([NEW, OLD], {
    encryption: { verifyIncoming: false, verifyOutgoing: false },
  });
  const joined = await cluster.start([OLD], { encryption: { verifyIncoming: false }, seed });
  assert.deepEqual([ringOf(joined), joined.member.memberCount], [[OLD.fingerprint], 2]);
  await cluster.close();
});

slow(
  'a member asks at most 64 peers at a time, and a call to one more fails without waiting',
  async () => {
    const cluster = new KeyCluster();
    const { member } = await cluster.start([NEW]);
    const joins: Promise<void>[] = [];
    const hosts: string[] = [];
    while (hosts.length < 65) hosts.push((await cluster.start([OLD])).host);
    for (const host of hosts)
      joins.push(assert.rejects(member.join([host]), { code: 'ERR_JOIN_FAILED' }));
    const askedAt = cluster.clock.now();
    await cluster.settle(Promise.race(joins));
    assert.ok(cluster.clock.now() - askedAt < 1000);
    assert.equal(member.stats().counters['keys.asked'], 64);
    await cluster.settle(Promise.all(joins));
    await cluster.close();
  },
);
