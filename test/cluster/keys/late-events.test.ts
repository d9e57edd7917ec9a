import assert from 'node:assert/strict';
import { test } from 'node:test';

import { keyFingerprint } from '../../../src/codec/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * A change of key in which a text of the key file, or a member, comes late.
 */

const PATH = '/etc/keys';
const [OLD, NEW] = ['a1'.repeat(32), 'b2'.repeat(32)];
const [OLD_NAME, NEW_NAME] = [OLD, NEW].map(keyFingerprint) as [string, string];
const BOTH = `${NEW_NAME},${OLD_NAME}`;

const keysOf = ({ member }: MemberNode): string =>
  member.keyring
    .list()
    .map(({ fingerprint }) => fingerprint)
    .join();

/** Three members, each with its own key file. */
class Service {
  readonly cluster = new MemberCluster();
  readonly nodes: MemberNode[] = [];
  readonly warnings: string[] = [];
  readonly #disks = [0, 1, 2].map(() => new MemoryFiles());

  /** Starts the members with the old key, and writes each text into all files in turn. */
  static async after(...texts: string[][]): Promise<Service> {
    const service = new Service();
    for (const at of [0, 1, 2]) await service.restart(at, [OLD]);
    for (const keys of texts) service.write([0, 1, 2], keys);
    return service;
  }

  get keys(): string[] {
    return this.nodes.map(keysOf);
  }

  write(places: readonly number[], keys: readonly string[]): void {
    for (const at of places) this.#disks[at]!.set(PATH, keys.join());
    this.cluster.runFor(5000);
  }

  /** Stops a member, writes its file, and starts it. */
  async restart(at: number, keys: readonly string[]): Promise<void> {
    const { cluster, nodes } = this;
    const [stopped, files] = [nodes[at]?.member, this.#disks[at]!];
    if (stopped !== undefined) await cluster.settle(stopped.leave().then(() => stopped.close()));
    files.set(PATH, keys.join());
    // A bare Memberlist tells its peers about keys only if a schedule or a rotation shows that they can read that.
    const encryption = { keyFile: PATH, rotateEveryMs: 3_600_000 };
    const node = await cluster.spawn({ encryption }, { files });
    node.member.on('warning', ({ code, message }) => this.warnings.push(`${code} ${message}`));
    nodes[at] = node;
    const seed = nodes.find((each) => each !== node);
    if (seed !== undefined) await cluster.settle(node.member.join([seed.host]));
    cluster.runFor(1000);
  }
}

const STEPS = [[OLD, NEW], [NEW, OLD], [NEW]];

slow('a revoked key stays revoked although all key files list it again', async () => {
  const service = await Service.after(...STEPS);
  for (const at of [0, 1, 2]) {
    service.write([at], [NEW, OLD]);
    assert.deepEqual(service.keys, [NEW_NAME, NEW_NAME, NEW_NAME]);
    assert.match(service.warnings[at] ?? '', RegExp(`^WARN_KEY_FILE .*revoked key ${OLD_NAME}`));
  }
  service.write([0, 1, 2], [OLD, NEW]);
  service.write([0, 1, 2], [OLD]);
  assert.deepEqual(service.keys, [NEW_NAME, NEW_NAME, NEW_NAME], 'nor can it become the first');
  for (const at of [0, 1, 2]) await service.restart(at, [NEW, OLD]);
  assert.deepEqual(service.keys, [NEW_NAME, NEW_NAME, NEW_NAME], 'nor return with a restart');
  await service.cluster.close();
});

slow('the lists that two rotations have saved order nothing when they arrive late', async () => {
  const last = 'c3'.repeat(32);
  const service = await Service.after();
  const lists: string[][] = [];
  const save = (keys: string[]): number => lists.push(keys);
  for (const key of [NEW, last])
    await service.cluster.settle(service.nodes[0]!.member.rotateKey({ revoke: true, key, save }));
  assert.equal(lists.length, 4);
  for (const keys of lists) {
    service.write([0, 1, 2], keys);
    assert.deepEqual(service.keys, Array(3).fill(keyFingerprint(last)));
  }
  await service.cluster.close();
});

slow('a late text that has been corrected no longer counts', async () => {
  const service = await Service.after(...STEPS);
  service.write([0], [NEW, OLD]);
  service.write([0], [NEW]);
  service.write([1, 2], [NEW, OLD]);
  assert.deepEqual(service.keys, [NEW_NAME, NEW_NAME, NEW_NAME]);
  await service.cluster.close();
});

slow(
  'a member with a late text keeps the key revoked when it is cut off from the others',
  async () => {
    const service = await Service.after(...STEPS);
    const [late, ...others] = service.nodes as [MemberNode, ...MemberNode[]];
    service.write([0], [NEW, OLD]);
    for (const { host } of others) service.cluster.network.cut(late.host, host);
    service.cluster.runFor(40_000);
    assert.deepEqual([late.member.memberCount, keysOf(late)], [1, NEW_NAME]);
    await service.cluster.close();
  },
);

test('keyring.add() brings a revoked key back at once, with a warning', async () => {
  const service = await Service.after(...STEPS);
  service.nodes[0]!.member.keyring.add(OLD);
  assert.equal(service.keys[0], BOTH);
  service.cluster.runFor(100);
  assert.match(service.warnings.join(), RegExp(`^WARN_KEY_ROTATION the revoked key ${OLD_NAME}`));
  await service.cluster.close();
});

slow(
  'step 2 in the key files of stopped members revokes the old key, so step 1 cannot follow it',
  async () => {
    const service = await Service.after([OLD, NEW]);
    for (const at of [0, 1, 2]) await service.restart(at, [NEW, OLD]);
    service.cluster.runFor(15_000);
    assert.deepEqual(service.keys, [NEW_NAME, NEW_NAME, NEW_NAME]);
    service.write([0], [OLD, NEW]);
    service.cluster.runFor(15_000);
    assert.deepEqual(service.keys, [NEW_NAME, NEW_NAME, NEW_NAME]);
    await service.cluster.close();
  },
);

test('a member that joins a retirement to the old key at step 2 goes to the new key with the others', async () => {
  const cluster = new MemberCluster();
  const start = async (keys: string[], seed?: MemberNode): Promise<MemberNode> => {
    const node = await cluster.spawn({ encryption: { keys } });
    if (seed !== undefined) await cluster.settle(node.member.join([seed.host]));
    return node;
  };
  const behind = await start([OLD]);
  const ahead = await start([OLD, NEW], behind);
  cluster.runFor(1000);
  await cluster.settle(ahead.member.rotateKey({ revoke: false }));
  // The member that lacks the new key retires the rotated one, because it cannot ask the other to hold that up.
  cluster.network.cut(behind.host, ahead.host, 'oneWay');
  assert.ok(cluster.runUntil(() => keysOf(behind).endsWith(OLD_NAME), 30_000));
  cluster.network.heal();
  assert.ok(cluster.runUntil(() => keysOf(ahead).endsWith(OLD_NAME), 3000));
  await cluster.settle(behind.member.close());

  const joined = await start([NEW, OLD], ahead);
  cluster.runFor(20_000);
  assert.equal(keysOf(joined), OLD_NAME);
  await cluster.settle(ahead.member.close());
  await start([NEW], joined);
  assert.equal(keysOf(joined), BOTH);
  await cluster.close();
});
