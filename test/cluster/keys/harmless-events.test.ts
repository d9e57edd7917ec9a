import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';

/*
 * Events that ask for no change of key, and so must change neither the key in use nor who can join.
 */

const PATH = '/etc/keys';
const OLD = 'a1'.repeat(32);
const NEW = 'b2'.repeat(32);

const primaryOf = ({ member }: MemberNode): string | undefined =>
  member.keyring.list()[0]?.fingerprint;

test('writing the unchanged key into the key file keeps the rotated key, also over a restart', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  files.set(PATH, OLD);
  const options = { encryption: { keyFile: PATH } };
  let node = await cluster.spawn(options, { files });
  const { fingerprint } = await cluster.settle(node.member.rotateKey({ revoke: false }));
  for (let run = 0; run < 2; run += 1) {
    cluster.runFor(3000);
    files.set(PATH, OLD);
    cluster.runFor(15_000);
    assert.equal(primaryOf(node), fingerprint);
    await cluster.settle(node.member.close());
    node = await cluster.spawn(options, { files });
    assert.equal(primaryOf(node), fingerprint, 'after a restart');
  }
  await cluster.close();
});

test('after an aborted rotation, a process still joins with its second key', async () => {
  const cluster = new MemberCluster();
  const seed = await cluster.spawn({ encryption: { keys: [OLD] } });
  const other = await cluster.spawn({ encryption: { keys: [OLD] } });
  await cluster.settle(other.member.join([seed.host]));
  cluster.runFor(1000);
  cluster.network.cut(seed.host, other.host);
  await assert.rejects(cluster.settle(seed.member.rotateKey({ timeoutMs: 1000, revoke: false })), {
    code: 'ERR_TIMEOUT',
  });
  cluster.network.heal();
  cluster.runFor(5000);
  const joiner = await cluster.spawn({ encryption: { keys: [NEW, OLD] } });
  await cluster.settle(joiner.member.join([seed.host]));
  assert.equal(primaryOf(joiner), primaryOf(seed));
  await cluster.close();
});
