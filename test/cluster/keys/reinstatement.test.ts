import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryFiles } from '../../../src/simulator/index.ts';
import { assertRing, KEY_FILE, KeyCluster, listOf } from '../../support/key-cluster.ts';
import { NEW, OLD, R1, R2 } from '../../support/key-events.ts';
import { slow } from '../../support/slow.ts';

/* A member whose key file lists a revoked key again asks its peers whether theirs do too. */

/** Two members that use NEW. The first has a key file, and has revoked OLD and R1. */
async function afterRevocations() {
  const cluster = new KeyCluster();
  const files = new MemoryFiles();
  const node = await cluster.start([NEW, OLD, R1], { files });
  node.member.keyring.replaceKeys([NEW.bytes], NEW.bytes);
  // A key counts as listed again only after an edit that has left it out.
  files.set(KEY_FILE, listOf(NEW));
  cluster.runFor(2100);
  const peer = await cluster.start([NEW], { seed: node });
  return { cluster, files, node, peer };
}

test('a revoked key that a peer has turned down stays revoked when that peer is gone and the keys change', async () => {
  const { cluster, files, node, peer } = await afterRevocations();
  files.set(KEY_FILE, listOf(NEW, OLD));
  cluster.runFor(3000);
  await cluster.settle(peer.member.leave());
  node.member.keyring.add(R2.bytes);
  cluster.runFor(1000);
  assertRing(node, NEW, R2);
  await cluster.close();
});

slow(
  'a member stops asking a silent peer after some seconds, and keeps the key revoked',
  async () => {
    const { cluster, files, node } = await afterRevocations();
    cluster.loses = () => true;
    files.set(KEY_FILE, listOf(NEW, OLD));
    cluster.runFor(5000);
    assert.notDeepEqual(cluster.sent({ kind: 'ask' }), []);
    cluster.forgetSent();
    cluster.runFor(2000);
    assert.deepEqual(cluster.sent({ kind: 'ask' }), []);
    assertRing(node, NEW);
    await cluster.close();
  },
);

test('a member keeps no timer after close, whether revoked keys were listed before or during the close', async () => {
  for (const lastPollMs of [2100, 0]) {
    const { cluster, files, node } = await afterRevocations();
    cluster.loses = () => true;
    files.set(KEY_FILE, listOf(NEW, OLD));
    cluster.runFor(2100);
    files.set(KEY_FILE, listOf(NEW, OLD, R1));
    cluster.runFor(lastPollMs);
    await cluster.settle(node.member.close());
    assert.equal(node.runtime.held()['timers'], 0);
    await cluster.close();
  }
});

test('a member stops asking a silent peer once another has turned the key down', async () => {
  const { cluster, files, node } = await afterRevocations();
  const { host } = await cluster.start([NEW], { seed: node });
  cluster.loses = ({ to }) => to === host;
  files.set(KEY_FILE, listOf(NEW, OLD));
  cluster.runFor(4000);
  assert.ok(cluster.sent({ kind: 'ask', to: host }).length <= 1);
  await cluster.close();
});

test('a key stays revoked while a member counts as failed, although all other files list it again', async () => {
  const { cluster, files, node, peer } = await afterRevocations();
  const second = new MemoryFiles();
  await cluster.start([NEW], { files: second, seed: node });
  cluster.runFor(1000);
  await cluster.settle(peer.member.close());
  assert.ok(cluster.runUntil(() => node.member.memberCount === 2, 60_000));
  cluster.runFor(1000);
  for (const each of [files, second]) each.set(KEY_FILE, listOf(NEW, OLD));
  cluster.runFor(3000);
  assertRing(node, NEW);
  await cluster.close();
});
