import assert from 'node:assert/strict';
import { test } from 'node:test';

import { isKeyMessage } from '../../../src/codec/index.ts';
import type { KeyRotationResult, RotateKeyOptions } from '../../../src/cluster/index.ts';
import type { GossipError } from '../../../src/runtime/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { quickOr, slow } from '../../support/slow.ts';

/*
 * One member rotates the key of the whole cluster. All tests run in virtual time.
 */

const CONFIGURED = new Uint8Array(32).fill(1);
const NEXT = new Uint8Array(32).fill(2);
const OTHER = new Uint8Array(32).fill(3);
const SEALED = { encryption: { keys: [CONFIGURED] } };

/** Returns the distinct keyrings among the members: exactly one once they all agree. */
function clustersOf(nodes: readonly MemberNode[]): Set<string> {
  const names = nodes.map(({ member }) => {
    return member.keyring
      .list()
      .map(({ fingerprint }) => fingerprint)
      .join();
  });
  return new Set(names);
}

function countFailures(nodes: readonly MemberNode[]): () => number {
  let failures = 0;
  for (const { member } of nodes) member.on('fail', () => (failures += 1));
  return () => failures;
}

slow('one member rotates the cluster key on a lossy network without losing a member', async () => {
  const cluster = new MemberCluster({ lossRate: 0.2 });
  const nodes = await cluster.spawnJoined(6, SEALED);
  const failures = countFailures(nodes);
  const first = nodes[0] as MemberNode;
  const result: KeyRotationResult = await cluster.settle(
    first.member.rotateKey({ key: NEXT, revoke: false }),
  );
  assert.deepEqual([...clustersOf(nodes)], [result.fingerprint]);
  assert.deepEqual(result.missing, []);
  cluster.runFor(10_000);
  assert.equal(failures(), 0);
  assert.ok(nodes.every(({ member }) => member.memberCount === 6));
  await cluster.close();
});

// @shows secrets-6
slow(
  'a new member joins with the configured key and gets the current one, until the old is revoked',
  async () => {
    const cluster = new MemberCluster({ lossRate: 0.2 });
    const nodes = await cluster.spawnJoined(3, SEALED);
    const [first] = nodes as [MemberNode];
    for (let i = 0; i < 3; i += 1) await cluster.settle(first.member.rotateKey({ revoke: false }));
    const joiner = await cluster.spawn(SEALED);
    await cluster.settle(joiner.member.join([first.host]));
    assert.ok(cluster.runUntil(() => first.member.memberCount === 4, 30_000));
    assert.equal(clustersOf([...nodes, joiner]).size, 1);

    await cluster.settle(joiner.member.rotateKey({ key: NEXT, revoke: true }));
    const late = await cluster.spawn(SEALED);
    await assert.rejects(cluster.settle(late.member.join([first.host])), {
      code: 'ERR_JOIN_FAILED',
    });
    const upToDate = await cluster.spawn({ encryption: { keys: [NEXT] } });
    await cluster.settle(upToDate.member.join([first.host]));
    await cluster.close();
  },
);

slow(
  'where UDP is blocked, a rotation reaches every member, and a new one gets the key',
  async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(3, SEALED);
    const [first] = nodes as [MemberNode];
    const failures = countFailures(nodes);
    cluster.network.dropPacket = () => true;
    const { fingerprint, missing } = await cluster.settle(
      first.member.rotateKey({ timeoutMs: 10_000, revoke: false }),
    );
    const joiner = await cluster.spawn(SEALED);
    await cluster.settle(joiner.member.join([first.host]));
    assert.deepEqual([...clustersOf([...nodes, joiner])], [fingerprint]);
    assert.deepEqual([missing, failures()], [[], 0]);
    await cluster.close();
  },
);

slow(
  'where UDP is blocked, a rotation ends whichever members have begun to use a key that was added by hand',
  async () => {
    for (const ahead of [[2], [0], [0, 1], [1, 2]]) {
      const cluster = new MemberCluster();
      const nodes = await cluster.spawnJoined(3, SEALED);
      const [caller] = nodes as [MemberNode];
      const failures = countFailures(nodes);
      cluster.network.dropPacket = () => true;
      for (const { member } of nodes) member.keyring.add(NEXT);
      for (const at of ahead) nodes[at]?.member.keyring.use(NEXT);
      cluster.runFor(1000);
      const { fingerprint, missing } = await cluster.settle(
        caller.member.rotateKey({ timeoutMs: 10_000, revoke: false }),
      );
      assert.deepEqual([[...clustersOf(nodes)], missing, failures()], [[fingerprint], [], 0]);
      await cluster.close();
    }
  },
);

slow('two concurrent rotations converge on one key', async () => {
  const cluster = new MemberCluster({ lossRate: 0.2 });
  const nodes = await cluster.spawnJoined(5, SEALED);
  const [a, b] = nodes as [MemberNode, MemberNode];
  const failures = countFailures(nodes);
  const both = [
    a.member.rotateKey({ key: NEXT, revoke: false }),
    b.member.rotateKey({ key: OTHER, revoke: false }),
  ];
  const results = await cluster.settle(Promise.all(both));
  cluster.runFor(1000);
  const [last] = [...clustersOf(nodes)];
  assert.equal(clustersOf(nodes).size, 1);
  assert.ok(results.some(({ fingerprint }) => fingerprint === last));
  assert.equal(failures(), 0);
  await cluster.close();
});

// @shows keys-2
test('another member finishes a rotation if its initiator dies', async () => {
  // The members take three round trips to fetch the new key.
  for (const afterMs of quickOr([10, 60], [8, 10, 30, 60, 120, 200])) {
    const cluster = new MemberCluster({ lossRate: 0.1, seed: afterMs });
    const nodes = await cluster.spawnJoined(5, SEALED);
    const [first, ...others] = nodes as [MemberNode, ...MemberNode[]];
    const [before] = [...clustersOf(others)];
    void first.member.rotateKey({ key: NEXT, revoke: false }).catch(() => undefined);
    cluster.runFor(afterMs);
    first.runtime.crash();
    const isOver = (): boolean => {
      const [now, ...more] = [...clustersOf(others)];
      return more.length === 0 && !now?.includes(',');
    };
    assert.ok(cluster.runUntil(isOver, 60_000), `died after ${afterMs} ms`);
    assert.notEqual([...clustersOf(others)][0], before);
    await cluster.close();
  }
});

// @shows keys-3
test('a member that was paused during rotations catches up by itself', async () => {
  const cluster = new MemberCluster({ lossRate: 0.2 });
  const nodes = await cluster.spawnJoined(4, SEALED);
  const [first, , , sleeper] = nodes as [MemberNode, MemberNode, MemberNode, MemberNode];
  sleeper.runtime.pause(300_000);
  const { missing } = await cluster.settle(first.member.rotateKey({ revoke: false }));
  assert.deepEqual(missing, ['n4']);
  await cluster.settle(first.member.rotateKey({ revoke: false }));
  cluster.runFor(310_000);
  assert.ok(cluster.runUntil(() => nodes.every(({ member }) => member.memberCount === 4), 60_000));
  assert.equal(clustersOf(nodes).size, 1);
  await cluster.close();
});

// @shows keys-7
test('two halves that each rotated agree on one key when the network heals', async () => {
  const cluster = new MemberCluster({ lossRate: 0.1 });
  const nodes = await cluster.spawnJoined(6, SEALED);
  const hosts = nodes.map(({ host }) => host);
  cluster.network.partition([hosts.slice(0, 3), hosts.slice(3)]);
  cluster.runFor(30_000);
  const [one, other] = [nodes[0], nodes[3]] as [MemberNode, MemberNode];
  const results = [
    one.member.rotateKey({ key: NEXT, revoke: false }),
    other.member.rotateKey({ key: OTHER, revoke: false }),
  ];
  await cluster.settle(Promise.all(results));
  assert.equal(clustersOf(nodes).size, 2);
  cluster.network.heal();
  const isWhole = (): boolean => nodes.every(({ member }) => member.memberCount === 6);
  assert.ok(cluster.runUntil(() => isWhole() && clustersOf(nodes).size === 1, 120_000));
  await cluster.close();
});

test('a member without rotation support blocks the rotation, and the error names it', async () => {
  const cluster = new MemberCluster();
  const isNew = (metadata: Uint8Array): boolean => metadata[0] === 1;
  const delegatesOf = (metadata: number) => ({
    user: { localMetadata: () => Uint8Array.of(metadata), followsKeyRotation: isNew },
  });
  const nodes: MemberNode[] = [];
  for (const metadata of [1, 1, 0])
    nodes.push(await cluster.spawn(SEALED, { delegates: delegatesOf(metadata) }));
  const [first, , old] = nodes as [MemberNode, MemberNode, MemberNode];
  for (const { member } of nodes.slice(1)) await cluster.settle(member.join([first.host]));
  cluster.runFor(2000);
  const [before] = [...clustersOf(nodes)];
  await assert.rejects(
    cluster.settle(first.member.rotateKey({ revoke: false })),
    (error: GossipError) => {
      assert.equal(error.code, 'ERR_ROTATION_BLOCKED');
      assert.deepEqual(error.fields['members'], ['n3']);
      return true;
    },
  );
  assert.deepEqual([...clustersOf(nodes)], [before]);
  await cluster.settle(old.member.leave());
  await cluster.settle(old.member.close());
  const { fingerprint } = await cluster.settle(first.member.rotateKey({ revoke: false }));
  assert.deepEqual([...clustersOf(nodes.slice(0, 2))], [fingerprint]);
  await cluster.close();
});

slow('an aborted or timed-out rotation leaves the old key in use everywhere', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4, SEALED);
  const [first, , , last] = nodes as [MemberNode, MemberNode, MemberNode, MemberNode];
  const [before] = [...clustersOf(nodes)];
  last.runtime.pause(3000);
  await assert.rejects(cluster.settle(first.member.rotateKey({ timeoutMs: 500, revoke: false })), {
    code: 'ERR_TIMEOUT',
    message:
      'the key was not rotated within 500 ms: n4 did not confirm the new key, which needs TCP; the old key stays in use, unless a member misses that news and finishes the rotation, so check with networkdb keys',
  });
  const stop = new AbortController();
  const aborted = first.member.rotateKey({ signal: stop.signal, revoke: false });
  cluster.runFor(200);
  stop.abort(new Error('enough'));
  await assert.rejects(aborted, { message: 'enough' });
  cluster.runFor(30_000);
  assert.deepEqual([...clustersOf(nodes)], [before]);
  await cluster.close();
});

test('the members do not finish a timed-out rotation if its caller closes at once', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(3, SEALED);
  const [caller, , paused] = nodes as [MemberNode, MemberNode, MemberNode];
  const before = clustersOf(nodes);
  paused.runtime.pause(2000);
  const rotation = caller.member.rotateKey({ timeoutMs: 500, revoke: false });
  await cluster.settle(rotation.catch(async () => caller.member.close()));
  cluster.runFor(30_000);
  assert.deepEqual(clustersOf(nodes.slice(1)), before);
  await cluster.close();
});

slow('rotateEveryMs rotates the key once per period', async () => {
  const cluster = new MemberCluster({ lossRate: 0.2 });
  const rotateEveryMs = 60_000;
  const nodes = await cluster.spawnJoined(4, { encryption: { keys: [CONFIGURED], rotateEveryMs } });
  const seen = new Set<string>();
  for (let second = 0; second < 230; second += 1) {
    cluster.runFor(1000);
    for (const each of clustersOf(nodes)) seen.add(each);
  }
  const whole = [...seen].filter((each) => !each.includes(','));
  assert.equal(whole.length, 4, 'the first key, and one for each of the next three minutes');
  assert.ok(nodes.every(({ member }) => member.memberCount === 4));
  await cluster.close();
});

test('an invalid rotation is rejected up front without revealing the key', async () => {
  const cluster = new MemberCluster();
  const { member } = await cluster.spawn(SEALED);
  const short = 'ab'.repeat(31);
  await assert.rejects(member.rotateKey({ key: short, revoke: false }), (error: GossipError) => {
    return error.code === 'ERR_KEY_INVALID' && !error.message.includes('abab');
  });
  await assert.rejects(member.rotateKey({ revoke: true }), { code: 'ERR_ARGUMENT_INVALID' });
  const misspelt = { revoked: true } as unknown as RotateKeyOptions;
  await assert.rejects(member.rotateKey(misspelt), { code: 'ERR_ARGUMENT_INVALID' });
  const { member: plain } = await cluster.spawn();
  await assert.rejects(plain.rotateKey({ revoke: false }), { code: 'ERR_ROTATION_BLOCKED' });
  await cluster.close();
});

test('a rotation whose signal is already aborted rejects with the reason and keeps the key', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(2, SEALED);
  const before = clustersOf(nodes);
  const reason = new Error('not now');
  await assert.rejects(
    nodes[0]!.member.rotateKey({ signal: AbortSignal.abort(reason), revoke: false }),
    reason,
  );
  cluster.runFor(5000);
  assert.deepEqual(clustersOf(nodes), before);
  await cluster.close();
});

test("on Go's wire, a joiner with a wrong key sends its request over no stream", async () => {
  const cluster = new MemberCluster();
  const seed = await cluster.spawn({ ...SEALED, wire: 'memberlist' });
  const joiner = await cluster.spawn({ encryption: { keys: [OTHER] }, wire: 'memberlist' });
  const { transport } = joiner.runtime;
  const dial = transport.dial.bind(transport);
  const written: Uint8Array[] = [];
  transport.dial = (to, handlers) => {
    const connection = dial(to, handlers);
    const write = connection.write.bind(connection);
    connection.write = (bytes) => written.push(bytes) > 0 && write(bytes);
    return connection;
  };
  await assert.rejects(cluster.settle(joiner.member.join([seed.host])));
  assert.ok(written.length > 0 && joiner.member.stats().counters['keys.asked']! > 0);
  assert.deepEqual(written.filter(isKeyMessage), []);
  await cluster.close();
});
