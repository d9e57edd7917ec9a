import assert from 'node:assert/strict';

import { keyFingerprint } from '../../../src/codec/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * A member that restarts without a key file forgets who has fetched the rotated key from it. So it withholds a narrow key
 * under its second key, and rotates for a process that has no other (`key-state/key-table.ts`).
 */

const keyOf = (byte: number): Uint8Array => new Uint8Array(32).fill(byte);
const [OLD, NEW, GIVEN] = [keyOf(1), keyOf(2), keyOf(3)];

const keysOf = ({ member }: MemberNode): string[] =>
  member.keyring.list().map(({ fingerprint }) => fingerprint);

async function start(
  cluster: MemberCluster,
  keys: readonly Uint8Array[],
  seed?: MemberNode,
): Promise<MemberNode> {
  const node = await cluster.spawn({ encryption: { keys } });
  if (seed !== undefined) await cluster.settle(node.member.join([seed.host]));
  return node;
}

slow(
  'the old key fetches no lasting key from a member that restarts for step 3 before it is heard',
  async () => {
    const cluster = new MemberCluster();
    const ahead = await start(cluster, [NEW]);
    const behind = await start(cluster, [NEW, OLD], ahead);
    cluster.runFor(1000);
    cluster.network.cut(behind.host, ahead.host, 'oneWay', 'packets');
    const rotated = ahead.member.rotateKey({ revoke: false });
    // It fetches the new key, and is not heard again.
    cluster.runFor(100);
    cluster.network.cut(behind.host, ahead.host, 'oneWay');
    const isRotated = (): boolean => !keysOf(behind).includes(keyFingerprint(OLD));
    assert.ok(cluster.runUntil(isRotated, 30_000));
    const { fingerprint } = await cluster.settle(rotated);

    const thief = await cluster.spawn({ encryption: { keys: [OLD] } });
    cluster.network.cut(thief.host, ahead.host);
    await cluster.settle(thief.member.join([behind.host]));
    const stolen = keysOf(thief);
    await cluster.settle(behind.member.close());
    const restarted = await start(cluster, [NEW], ahead);
    cluster.runFor(40_000);

    assert.deepEqual([keysOf(ahead), keysOf(restarted)], [[fingerprint], [fingerprint]]);
    assert.ok(!stolen.includes(fingerprint), 'the thief has the key in use');
    await cluster.close();
  },
);

/** Three members that have rotated, and have then been restarted for step 1. */
async function afterStep1(cluster: MemberCluster, key?: Uint8Array): Promise<MemberNode[]> {
  const first = await start(cluster, [OLD]);
  const { fingerprint } = await cluster.settle(
    first.member.rotateKey({ ...(key && { key }), revoke: false }),
  );
  const nodes: MemberNode[] = [];
  for (let i = 0; i < 3; i += 1) nodes.push(await start(cluster, [OLD, NEW], nodes[0] ?? first));
  await cluster.settle(first.member.leave());
  await cluster.settle(first.member.close());
  cluster.runFor(5000);
  for (const node of nodes) assert.deepEqual(keysOf(node), [fingerprint]);
  return nodes;
}

slow('members rotate once for the processes that have only their second key', async () => {
  const cluster = new MemberCluster();
  const nodes = await afterStep1(cluster);
  const [before] = keysOf(nodes[0]!);
  const used = new Set<string>();
  for (const seed of [...nodes]) {
    nodes.push(await start(cluster, [NEW], seed));
    cluster.runFor(3000);
    for (const node of nodes) used.add(keysOf(node).join());
  }
  assert.equal(used.size, 1);
  assert.ok(!used.has(before!));
  await cluster.close();
});

slow('a process with only the second key joins, although a member has just crashed', async () => {
  const cluster = new MemberCluster();
  const [seed, , crashed] = (await afterStep1(cluster)) as [MemberNode, MemberNode, MemberNode];
  await cluster.settle(crashed.member.close());
  const joined = await start(cluster, [NEW], seed);
  assert.equal(keysOf(joined)[0], keysOf(seed)[0]);
  await cluster.close();
});

slow(
  'a key that was given to rotateKey still admits at a member that joined with the second key',
  async () => {
    const cluster = new MemberCluster();
    const [seed] = await afterStep1(cluster, GIVEN);
    const joined = await start(cluster, [NEW, OLD], await start(cluster, [NEW], seed));
    cluster.runFor(120_000);
    assert.equal(keysOf(await start(cluster, [GIVEN], joined))[0], keysOf(joined)[0]);
    await cluster.close();
  },
);
