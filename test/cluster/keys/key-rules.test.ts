import assert from 'node:assert/strict';
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { ReadOnlyFiles } from '../../../sim/rotations/rules.ts';
import { Wiretap } from '../../../testkit/peers/wiretap.ts';
import {
  keyFingerprint,
  KeyMessageCodec,
  NO_BYTES,
  ringKeyOf,
  toHex,
} from '../../../src/codec/index.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import { encodeKeyBody } from '../../../src/cluster/key-state/key-body.ts';
import { keyFileText, parseKeyFile } from '../../../src/cluster/keys/key-file-text.ts';
import type { KeyMessage, Side } from '../../../src/cluster/key-state/key-message.ts';
import { compareSides, NO_ROTATION } from '../../../src/cluster/key-state/key-message.ts';
import type { FileStore } from '../../../src/runtime/index.ts';
import { GossipError } from '../../../src/runtime/index.ts';
import { nodeFiles } from '../../../src/runtime/node/files.ts';
import { createMemoryRuntime, MemoryFiles } from '../../../src/simulator/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { withoutPreface } from '../../support/key-cluster.ts';
import { slow } from '../../support/slow.ts';
import { NEEDS_UNIX } from '../../support/systems.ts';

/*
 * The edges of the rules in docs/internals/keys.md. `sim/rotations/rules.ts` checks them together in random runs.
 */

const [A, B, C] = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte)) as [
  Uint8Array,
  Uint8Array,
  Uint8Array,
];
const PATH = '/etc/keys';
const having = (...keys: Uint8Array[]) => ({ encryption: { keys } });
const filed = (...keys: Uint8Array[]) => ({ encryption: { keys, keyFile: PATH } });

function keysOf({ member }: { member: Memberlist }): string[] {
  return member.keyring.list().map(({ fingerprint }) => fingerprint);
}

async function admits(cluster: MemberCluster, seed: MemberNode, key: Uint8Array): Promise<boolean> {
  const { member } = await cluster.spawn(having(key));
  const isJoined = await cluster.settle(
    member.join([seed.host]).then(
      () => true,
      () => false,
    ),
  );
  await cluster.settle(member.leave());
  await cluster.settle(member.close());
  return isJoined;
}

/** Sends a member a key message that claims a much later rotation. */
async function claim(
  cluster: MemberCluster,
  to: MemberNode,
  seal: Uint8Array,
  fields: Partial<KeyMessage>,
): Promise<void> {
  const primary = ringKeyOf(C);
  const state = { ...NO_ROTATION, rotation: 99, newKey: primary.fingerprint };
  const lists = { admitting: [], revocations: new Map<string, number>(), lineage: ['ffff'] };
  const message: KeyMessage = {
    kind: 'step',
    token: 0,
    state,
    primary,
    other: null,
    members: 99,
    ageMs: 0,
    inventory: { operatorKeys: [], added: [], exposedTo: [], narrow: [] },
    ...lists,
    ...fields,
  };
  const { runtime } = await cluster.spawn();
  const codec = new KeyMessageCodec({ label: NO_BYTES, entropy: runtime.entropy });
  runtime.transport.sendPacket(
    { host: to.host, port: 7946 },
    codec.seal(encodeKeyBody(message), ringKeyOf(seal)),
  );
  cluster.runFor(100);
}

// @shows secrets-5
test('no message and no restart makes a member send a key that an operator gave it', async () => {
  const cluster = new MemberCluster();
  const tap = new Wiretap();
  for (const key of [A, B]) tap.watch(key);
  cluster.network.onPacket = (_from, _to, bytes) => tap.hear(bytes);
  const files = new MemoryFiles();
  const first = await cluster.spawn(filed(A), { files });
  first.member.keyring.add(B);
  const named = { fingerprint: keyFingerprint(B), bytes: null };
  const state = { ...NO_ROTATION, rotation: 99, newKey: named.fingerprint };
  await claim(cluster, first, A, { state, primary: named });
  await claim(cluster, first, A, {
    state: { ...state, step: 'added' },
    primary: { fingerprint: keyFingerprint(A), bytes: null },
    other: named,
  });
  assert.deepEqual(keysOf(first), [A, B].map(keyFingerprint));
  await cluster.settle(first.member.rotateKey({ revoke: false }));
  await cluster.settle(first.member.close());
  const second = await cluster.spawn(filed(A), { files });
  assert.deepEqual(
    [await admits(cluster, second, A), await admits(cluster, second, B)],
    [true, true],
  );
  assert.ok(tap.opened > 0);
  assert.deepEqual([...tap.leaked], []);
  await cluster.close();
});

test('a message under a former key changes nothing, and the same under the current key does', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn(having(A));
  await cluster.settle(node.member.rotateKey({ key: B, revoke: false }));
  for (const kind of ['ask', 'step', 'answer', 'tell'] as const) {
    for (const token of [0, 2 ** 31]) await claim(cluster, node, A, { kind, token });
  }
  assert.deepEqual(keysOf(node), [keyFingerprint(B)]);
  await claim(cluster, node, B, {});
  assert.deepEqual(keysOf(node), [keyFingerprint(C)]);
  await cluster.close();
});

test('a side that is behind yields, then the smaller one, then the lower fingerprint', () => {
  const side = (members: number, ...lineage: string[]): Side => {
    return { members, lineage, state: { ...NO_ROTATION, rotation: lineage.length } };
  };
  const winners = [
    [side(1, 'aaaa'), side(9)],
    [side(1, 'ffff', 'aaaa'), side(9, 'ffff')],
    [side(3, 'aaaa', 'bbbb'), side(2, 'aaaa', 'cccc', 'dddd')],
    [side(2, 'bbbb'), side(2, 'aaaa')],
  ] as const;
  for (const [winner, loser] of winners) {
    assert.ok(compareSides(winner, loser) > 0 && compareSides(loser, winner) < 0);
  }
});

test('the larger side keeps its key also when it is the one that joins', async () => {
  const cluster = new MemberCluster();
  const [node] = (await cluster.spawnJoined(2, having(A))) as [MemberNode];
  const { fingerprint } = await cluster.settle(node.member.rotateKey({ revoke: false }));
  const lone = await cluster.spawn(having(A));
  for (const key of [B, C]) await cluster.settle(lone.member.rotateKey({ key, revoke: false }));
  await cluster.settle(node.member.join([lone.host]));
  assert.deepEqual([keysOf(node), keysOf(lone)], [[fingerprint], [fingerprint]]);
  assert.ok(await admits(cluster, node, B));
  await cluster.close();
});

// @shows secrets-6
slow(
  'a revoked key is dropped by a member that joins with it, until an operator installs it again',
  async () => {
    const cluster = new MemberCluster();
    const first = await cluster.spawn(having(A));
    await cluster.settle(first.member.rotateKey({ key: B, revoke: true }));
    const second = await cluster.spawn(having(B, A));
    await cluster.settle(second.member.join([first.host]));
    cluster.runFor(100);
    assert.deepEqual(keysOf(second), [keyFingerprint(B)]);
    assert.equal(await admits(cluster, second, A), false);
    for (const { member } of [first, second]) member.keyring.add(A);
    await cluster.settle(second.member.rotateKey({ revoke: false }));
    assert.ok(await admits(cluster, second, A));
    await cluster.close();
  },
);

test('only a typed key file counts beside the configuration, and the error of a join names it', async () => {
  const cluster = new MemberCluster();
  const seed = await cluster.spawn(having(B));
  const files = new MemoryFiles();
  files.set(PATH, toHex(A));
  const { member } = await cluster.spawn(filed(B), { files });
  await assert.rejects(cluster.settle(member.join([seed.host])), /check the key file \/etc\/keys/);
  await cluster.close();
});

test('a configured key that the key file lacks admits nobody', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  files.set(PATH, toHex(B));
  const node = await cluster.spawn(filed(A), { files });
  await cluster.settle(node.member.rotateKey({ revoke: false }));
  assert.deepEqual([await admits(cluster, node, A), await admits(cluster, node, B)], [false, true]);
  await cluster.close();
});

test('an edit of a read-only file means its difference, whatever key the cluster has rotated to', async () => {
  const cluster = new MemberCluster();
  const files = new ReadOnlyFiles();
  files.set(PATH, toHex(A));
  const node = await cluster.spawn({ encryption: { keyFile: PATH } }, { files });
  const { fingerprint } = await cluster.settle(node.member.rotateKey({ revoke: false }));
  const edits = [
    [
      [A, B],
      [fingerprint, keyFingerprint(B)],
    ],
    [[A], [fingerprint]],
    [[C], [keyFingerprint(C)]],
  ] as const;
  for (const [written, expected] of edits) {
    files.set(PATH, written.map((key) => toHex(key)).join('\n'));
    cluster.runFor(15_000);
    assert.deepEqual(keysOf(node), expected);
  }
  await cluster.close();
});

test('putting the old key back into the file calls off a rotation that waits', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  const [node, other] = [await cluster.spawn(filed(A), { files }), await cluster.spawn(having(A))];
  await cluster.settle(other.member.join([node.host]));
  for (const key of [B, A]) {
    files.set(PATH, toHex(key));
    cluster.runFor(10_000);
  }
  const { fingerprint } = await cluster.settle(other.member.rotateKey({ revoke: false }));
  assert.deepEqual(keysOf(node), [fingerprint]);
  await cluster.close();
});

slow(
  'a key file is followed through links that are swapped as Kubernetes swaps them',
  NEEDS_UNIX,
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'secret-'));
    const mount = (key: Uint8Array): void => {
      const version = `..${keyFingerprint(key)}`;
      mkdirSync(join(folder, version));
      writeFileSync(join(folder, version, 'keys'), toHex(key), { mode: 0o400 });
      symlinkSync(version, join(folder, '..next'));
      renameSync(join(folder, '..next'), join(folder, '..data'));
    };
    mount(A);
    const keyFile = join(folder, 'keys');
    symlinkSync(join('..data', 'keys'), keyFile);
    // Such a volume is mounted read-only, which permissions cannot imitate for root.
    const write: FileStore['write'] = (path, _, done) => {
      queueMicrotask(() => done(new GossipError('ERR_FILE', `cannot write ${path}: EROFS`)));
    };
    const member = await Memberlist.create({
      runtime: { files: { ...nodeFiles(), write } },
      bindAddress: '127.0.0.1',
      bindPort: 0,
      encryption: { keyFile },
    });
    t.after(async () => {
      await member.close();
      rmSync(folder, { recursive: true });
    });
    for (const key of [B, C]) {
      mount(key);
      const isFollowed = (): boolean => keysOf({ member }).join() === keyFingerprint(key);
      for (let waits = 0; waits < 600 && !isFollowed(); waits += 1) await sleep(100);
      assert.ok(isFollowed());
    }
  },
);

slow('the golden version 2 key file is read and written back unchanged', () => {
  const text = readFileSync('test/golden/key-file-2.txt', 'utf8');
  const keys = parseKeyFile(text, { label: 'prod', lengths: [32] });
  assert.deepEqual(
    [keys.ring, keys.admitting].map((list) => list.map(({ bytes }) => bytes[0])),
    [
      [0xb2, 0xc3],
      [0xa1, 0xb2],
    ],
  );
  assert.deepEqual(keys.sendable, [keys.state.newKey]);
  assert.deepEqual(
    [...keys.revocations],
    [
      ['9be01d77', 1],
      ['0badcafe', 2],
    ],
  );
  assert.equal(withoutPreface(keyFileText(keys, 'prod')), withoutPreface(text));
});

test('the golden key file with an inventory is read and written back unchanged', () => {
  const text = readFileSync('test/golden/key-file-2-inventory.txt', 'utf8');
  const keys = parseKeyFile(text, { label: 'prod', lengths: [32] });
  const own = [keys.admitting[0]?.fingerprint];
  assert.deepEqual([keys.own, keys.exposedTo, keys.configured], [own, [...own, '9be01d77'], own]);
  assert.equal(withoutPreface(keyFileText(keys, 'prod')), withoutPreface(text));
});

test('manual key changes are logged by fingerprint', async () => {
  const cluster = new MemberCluster();
  const lines: unknown[] = [];
  const skip = (): void => undefined;
  const info = (fields: unknown, text: string): void => {
    if (text === 'the keyring was changed by hand') lines.push(fields);
  };
  const logger = { debug: skip, info, warn: skip, error: skip };
  const runtime = createMemoryRuntime({
    network: cluster.network,
    host: '10.0.5.1',
    seed: 1,
    logger,
  });
  const { member } = await cluster.spawn({ ...having(A), runtime, bindAddress: '10.0.5.1' });
  for (const step of ['add', 'add', 'use'] as const) member.keyring[step](B);
  member.keyring.remove(A);
  const [a, b] = [A, B].map(keyFingerprint);
  assert.deepEqual(lines, [
    { change: 'add', primary: a, keys: [a, b] },
    { change: 'use', primary: b, keys: [b, a] },
    { change: 'remove', primary: b, keys: [b] },
  ]);
  await cluster.close();
});

slow(
  'members with outdated key files join the rest by their configured key, even after meeting each other',
  async () => {
    const cluster = new MemberCluster();
    const rest = await cluster.spawn(having(A));
    await cluster.settle(rest.member.rotateKey({ key: B, revoke: true }));
    const restart = async (): Promise<MemberNode> => {
      const files = new MemoryFiles();
      await cluster.settle((await cluster.spawn(filed(A), { files })).member.close());
      return cluster.spawn(filed(B), { files });
    };
    const [one, other] = [await restart(), await restart()];
    await cluster.settle(other.member.join([one.host]));
    await cluster.settle(one.member.join([rest.host]));
    cluster.runFor(90_000);
    for (const node of [rest, one, other]) {
      assert.deepEqual([node.member.memberCount, keysOf(node)], [3, [keyFingerprint(B)]]);
    }
    assert.equal(await admits(cluster, other, A), false);
    await cluster.close();
  },
);
