import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryFiles } from '../../../src/simulator/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { assertRing, countOf, KeyCluster, ringOf } from '../../support/key-cluster.ts';
import { NEW, OLD, R1, R2 } from '../../support/key-events.ts';
import { slow } from '../../support/slow.ts';

/* Members give up a rotated key that a removed key could have fetched. Most tests roll step 1 back to get there. */

const RETIRING = /retiring the keys/;

test('each rollback ends the rotated key within four seconds, and leaves no timer behind', async () => {
  const cluster = new KeyCluster();
  const node = await cluster.start([OLD]);
  cluster.runFor(1000);
  const held = node.runtime.held();
  for (const count of [1, 2]) {
    node.member.keyring.add(NEW.bytes);
    await cluster.settle(node.member.rotateKey({ revoke: false }));
    node.member.keyring.remove(NEW.bytes);
    cluster.runFor(4000);
    assertRing(node, OLD);
    assert.equal(countOf(node.logged, RETIRING), count);
    assert.deepEqual(node.runtime.held(), held);
  }
  await cluster.close();
});

test('a rollback ends an earlier rotated key only if a process has fetched it with the removed key', async () => {
  const cluster = new KeyCluster();
  const seed = await cluster.start([OLD]);
  const { fingerprint } = await cluster.settle(seed.member.rotateKey({ revoke: false }));
  // The process does not say what it has fetched.
  cluster.loses = ({ kind }) => kind === 'tell';
  for (const isFetched of [false, true]) {
    seed.member.keyring.add(NEW.bytes);
    if (isFetched) {
      const { member } = await cluster.start([NEW], { seed });
      await cluster.settle(member.leave());
      await cluster.settle(member.close());
    }
    seed.member.keyring.remove(NEW.bytes);
    cluster.runFor(4000);
    assert.deepEqual(ringOf(seed), [isFetched ? OLD.fingerprint : fingerprint]);
  }
  await cluster.close();
});

test('a member that restarts for step 3 gives up the rotated key in its key file', async () => {
  const cluster = new KeyCluster();
  const files = new MemoryFiles();
  const { member } = await cluster.start([NEW, OLD], { files });
  await cluster.settle(member.rotateKey({ revoke: false }));
  await cluster.settle(member.close());
  const restarted = await cluster.start([NEW], { files });
  cluster.runFor(4000);
  assertRing(restarted, NEW);
  await cluster.close();
});

slow(
  'a retirement waits for the last member that has the removed key, and meanwhile asks only that one',
  async () => {
    const cluster = new KeyCluster();
    const [a, b, last] = await cluster.trio([OLD]);
    for (const { member } of [a, b, last]) member.keyring.add(NEW.bytes);
    const { fingerprint } = await cluster.settle(a.member.rotateKey({ revoke: false }));
    for (const { member } of [a, b]) member.keyring.remove(NEW.bytes);
    cluster.runFor(2000);
    cluster.forgetSent();
    cluster.runFor(5000);
    assert.deepEqual(ringOf(a), [fingerprint]);
    assert.deepEqual([...new Set(cluster.sent({ kind: 'ask' }).map(({ to }) => to))], [last.host]);

    last.member.keyring.remove(NEW.bytes);
    cluster.forgetSent();
    cluster.runFor(4000);
    for (const node of [a, b, last]) assertRing(node, OLD);
    assert.equal(
      cluster.sent({ kind: 'ask', from: a.host }).length,
      2,
      'each member is asked once',
    );
    await cluster.close();
  },
);

test("a retirement still waits if the operator's first key changes while the members are asked", async () => {
  const cluster = new KeyCluster();
  const a = await cluster.start([OLD]);
  const b = await cluster.start([OLD], { seed: a });
  for (const { member } of [a, b]) for (const key of [NEW, R1]) member.keyring.add(key.bytes);
  await cluster.settle(a.member.rotateKey({ revoke: false }));
  a.member.keyring.remove(R1.bytes);
  assert.ok(cluster.runUntil(() => cluster.sent({ kind: 'ask' }).length > 0, 2000));
  a.member.keyring.remove(OLD.bytes);
  cluster.runFor(4000);
  assert.equal(countOf(a.logged, RETIRING), 0);
  await cluster.close();
});

test('a join with an early one of many chosen keys leaves the current key in use', async () => {
  const cluster = new MemberCluster();
  const seed = await cluster.spawn({ encryption: { keys: [OLD.bytes] } });
  const others = [101, 102, 103].map((byte) => new Uint8Array(32).fill(byte));
  for (const key of [R1.bytes, R2.bytes, ...others, NEW.bytes])
    await cluster.settle(seed.member.rotateKey({ key, revoke: false }));
  const { member } = await cluster.spawn({ encryption: { keys: [R2.bytes] } });
  await cluster.settle(member.join([seed.host]));
  cluster.runFor(1000);
  await cluster.settle(member.leave());
  cluster.runFor(10_000);
  assertRing(seed, NEW);
  await cluster.close();
});
