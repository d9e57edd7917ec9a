import assert from 'node:assert/strict';

import { Wiretap } from '../../../testkit/peers/wiretap.ts';
import { keyFingerprint, toHex } from '../../../src/codec/index.ts';
import { Memberlist } from '../../../src/memberlist/index.ts';
import { createMemoryRuntime, MemoryFiles } from '../../../src/simulator/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

/*
 * Rotation in a cluster where half of the members run the code of 0.2.
 */

const [ORIGINAL, GIVEN, NEXT] = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte)) as [
  Uint8Array,
  Uint8Array,
  Uint8Array,
];
const PATH = '/secrets/keys';

async function mixed() {
  const old = await loadRelease<{ Memberlist: typeof Memberlist }>('0.2', 'memberlist/index.js');
  const cluster = new MemberCluster({ lossRate: 0.1 });
  let place = 0;
  const start = async (release: '0.2' | 'today', key: Uint8Array, files = new MemoryFiles()) => {
    const host = `10.2.0.${(place += 1)}`;
    const runtime = createMemoryRuntime({ network: cluster.network, host, seed: place, files });
    const options = {
      nodeName: `n${place}`,
      bindAddress: host,
      runtime,
      encryption: { keys: [key], keyFile: PATH },
    };
    const member = await cluster.settle(
      (release === '0.2' ? old.Memberlist : Memberlist).create(options),
    );
    return { member, host, files, runtime };
  };
  const nodes = [
    await start('today', ORIGINAL),
    await start('0.2', ORIGINAL),
    await start('today', ORIGINAL),
    await start('0.2', ORIGINAL),
  ] as const;
  for (const { member } of nodes.slice(1)) await cluster.settle(member.join([nodes[0].host]));
  cluster.runFor(5000);
  const admits = async (
    release: '0.2' | 'today',
    key: Uint8Array,
    seed: { host: string },
  ): Promise<boolean> => {
    const { member } = await start(release, key);
    const isJoined = await cluster.settle(
      member.join([seed.host]).then(
        () => true,
        () => false,
      ),
    );
    await cluster.settle(member.leave());
    await cluster.settle(member.close());
    cluster.runFor(3000);
    return isJoined;
  };
  const allUse = (fingerprint: string): void => {
    const uses = ({ member }: (typeof nodes)[0]): boolean =>
      member.memberCount === 4 &&
      member.keyring
        .list()
        .map((key) => key.fingerprint)
        .join() === fingerprint;
    assert.ok(cluster.runUntil(() => nodes.every(uses), 180_000));
  };
  return { admits, allUse, cluster, nodes, start };
}

slow(
  'members of either release rotate, and both admit the original key until it is revoked',
  needs('0.2'),
  async () => {
    for (const order of [
      [0, 1, 2],
      [1, 0, 3],
    ] as const) {
      const { admits, allUse, cluster, nodes } = await mixed();
      let failures = 0;
      for (const { member } of nodes) member.on('fail', () => (failures += 1));
      for (const at of order) {
        const { fingerprint, missing } = await cluster.settle(
          nodes[at].member.rotateKey({ revoke: false }),
        );
        assert.deepEqual(missing, []);
        allUse(fingerprint);
      }
      const pairs = (['0.2', 'today'] as const).flatMap((release) =>
        nodes.slice(0, 2).map((seed) => [release, seed] as const),
      );
      for (const [release, seed] of pairs)
        assert.ok(await admits(release, ORIGINAL, seed), `${release} at ${seed.host}`);
      await cluster.settle(nodes[order[0]].member.rotateKey({ key: GIVEN, revoke: true }));
      allUse(
        (await cluster.settle(nodes[order[1]].member.rotateKey({ revoke: false }))).fingerprint,
      );
      for (const [release, seed] of pairs) {
        assert.deepEqual(
          [await admits(release, ORIGINAL, seed), await admits(release, GIVEN, seed)],
          [false, true],
        );
      }
      assert.equal(failures, 0);
    }
  },
);

slow('a member of either release catches up after a pause', needs('0.2'), async () => {
  const { allUse, cluster, nodes } = await mixed();
  for (const [sleeper, coordinator] of [
    [3, 0],
    [2, 1],
  ] as const) {
    nodes[sleeper].runtime.pause(90_000);
    const { fingerprint } = await cluster.settle(
      nodes[coordinator].member.rotateKey({ revoke: false }),
    );
    cluster.runFor(90_000);
    allUse(fingerprint);
  }
});

slow(
  'a key from the key files is used by both releases and is not sent meanwhile',
  needs('0.2'),
  async () => {
    for (const isReversed of [false, true]) {
      const { admits, allUse, cluster, nodes } = await mixed();
      if (isReversed) await cluster.settle(nodes[0].member.rotateKey({ revoke: false }));
      const tap = new Wiretap();
      tap.watch(ORIGINAL);
      tap.watch(NEXT);
      cluster.network.onPacket = (_from, _to, bytes) => tap.hear(bytes);
      for (const { files } of isReversed ? [...nodes].reverse() : nodes) {
        files.set(PATH, toHex(NEXT));
        cluster.runFor(10_000);
      }
      allUse(keyFingerprint(NEXT));
      assert.ok(tap.opened > 0 && !tap.leaked.has(keyFingerprint(NEXT)));
      for (const seed of nodes) assert.equal(await admits('today', ORIGINAL, seed), false);
    }
  },
);

slow(
  'a member starts from the key file that 0.2 wrote, and admits the original key',
  needs('0.2'),
  async () => {
    const { admits, cluster, nodes, start } = await mixed();
    const { fingerprint } = await cluster.settle(nodes[1].member.rotateKey({ revoke: false }));
    for (const { member } of nodes) await cluster.settle(member.close());
    assert.match(nodes[1].files.get(PATH) ?? '', /^networkdb-keys 1$/m);
    const upgraded = await start('today', NEXT, nodes[1].files);
    assert.equal(upgraded.member.keyring.list()[0]?.fingerprint, fingerprint);
    assert.ok(await admits('today', ORIGINAL, upgraded));
  },
);
