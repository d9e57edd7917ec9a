import assert from 'node:assert/strict';
import { test } from 'node:test';

import { keyFingerprint } from '../../../src/codec/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * A change of key whose old key came from `rotateKey({ key })`, and not from the configuration.
 */

const PATH = '/etc/keys';
const [FIRST, OLD, NEW] = ['90'.repeat(32), 'a1'.repeat(32), 'b2'.repeat(32)];

const keysOf = ({ member }: MemberNode): string[] =>
  member.keyring.list().map(({ fingerprint }) => fingerprint);

/** Starts two members, rotates to `OLD`, and rotates once more. */
async function start(
  disks: readonly MemoryFiles[],
  revoke: boolean,
): Promise<[MemberCluster, MemberNode[]]> {
  const cluster = new MemberCluster();
  const nodes: MemberNode[] = [];
  for (const files of disks) {
    files.set(PATH, FIRST);
    nodes.push(await cluster.spawn({ encryption: { keyFile: PATH } }, { files }));
  }
  const [{ member }, seed] = nodes as [MemberNode, MemberNode];
  await cluster.settle(member.join([seed.host]));
  await cluster.settle(member.rotateKey({ key: OLD, revoke }));
  await cluster.settle(member.rotateKey({ revoke: false }));
  cluster.runFor(3000);
  return [cluster, nodes];
}

for (const revoke of [true, false])
  slow(
    `after a rotation to a chosen key, key files take step 1, its rollback and all steps: revoke ${revoke}`,
    async () => {
      const disks = [new MemoryFiles(), new MemoryFiles()];
      const [cluster, nodes] = await start(disks, revoke);
      for (const keys of [[OLD, NEW], [OLD], [OLD, NEW], [NEW, OLD], [NEW]]) {
        for (const files of disks) files.set(PATH, keys.join());
        cluster.runFor(8000);
        for (const node of nodes)
          assert.equal(keysOf(node).includes(keyFingerprint(NEW)), keys.includes(NEW));
      }
      for (const node of nodes) assert.deepEqual(keysOf(node), [keyFingerprint(NEW)]);
      await cluster.close();
    },
  );

test('after a revoking rotation, keyring.add() on one member does not make it encrypt with that key', async () => {
  const [cluster, nodes] = await start([new MemoryFiles(), new MemoryFiles()], true);
  const [rotated] = keysOf(nodes[0]!);
  nodes[0]!.member.keyring.add(NEW);
  cluster.runFor(15_000);
  assert.deepEqual(nodes.map(keysOf), [[rotated, keyFingerprint(NEW)], [rotated]]);
  await cluster.close();
});
