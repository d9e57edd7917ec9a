import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { KeyRotationResult, RotateKeyOptions } from '../../../src/memberlist/index.ts';
import type { GossipError } from '../../../src/runtime/index.ts';
import type { RingNode } from '../../../testkit/memberlists.ts';
import { Ring } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * One member rotates the key of the whole ring. All tests run in virtual time.
 */

const CONFIGURED = new Uint8Array(32).fill(1);
const NEXT = new Uint8Array(32).fill(2);
const OTHER = new Uint8Array(32).fill(3);
const SEALED = { encryption: { keys: [CONFIGURED] } };

/** Returns the distinct keyrings among the members: exactly one once they all agree. */
function ringsOf(nodes: readonly RingNode[]): Set<string> {
  const names = nodes.map(({ member }) => {
    return member.keyring
      .list()
      .map(({ fingerprint }) => fingerprint)
      .join();
  });
  return new Set(names);
}

function countFailures(nodes: readonly RingNode[]): () => number {
  let failures = 0;
  for (const { member } of nodes) member.on('fail', () => (failures += 1));
  return () => failures;
}

slow('one member rotates the cluster key on a lossy network without losing a member', async () => {
  const ring = new Ring({ lossRate: 0.2 });
  const nodes = await ring.spawnJoined(6, SEALED);
  const failures = countFailures(nodes);
  const first = nodes[0] as RingNode;
  const result: KeyRotationResult = await ring.settle(first.member.rotateKey({ key: NEXT }));
  assert.deepEqual([...ringsOf(nodes)], [result.fingerprint]);
  assert.deepEqual(result.missing, []);
  ring.runFor(10_000);
  assert.equal(failures(), 0);
  assert.ok(nodes.every(({ member }) => member.memberCount === 6));
  await ring.close();
});

test('a new member joins with the configured key and gets the current one, until the old is revoked', async () => {
  const ring = new Ring({ lossRate: 0.2 });
  const nodes = await ring.spawnJoined(3, SEALED);
  const [first] = nodes as [RingNode];
  for (let i = 0; i < 3; i += 1) await ring.settle(first.member.rotateKey());
  const joiner = await ring.spawn(SEALED);
  await ring.settle(joiner.member.join([first.host]));
  assert.ok(ring.runUntil(() => first.member.memberCount === 4, 30_000));
  assert.equal(ringsOf([...nodes, joiner]).size, 1);

  await ring.settle(joiner.member.rotateKey({ key: NEXT, revoke: true }));
  const late = await ring.spawn(SEALED);
  await assert.rejects(ring.settle(late.member.join([first.host])), { code: 'ERR_JOIN_FAILED' });
  const upToDate = await ring.spawn({ encryption: { keys: [NEXT] } });
  await ring.settle(upToDate.member.join([first.host]));
  await ring.close();
});

test('two concurrent rotations converge on one key', async () => {
  const ring = new Ring({ lossRate: 0.2 });
  const nodes = await ring.spawnJoined(5, SEALED);
  const [a, b] = nodes as [RingNode, RingNode];
  const failures = countFailures(nodes);
  const both = [a.member.rotateKey({ key: NEXT }), b.member.rotateKey({ key: OTHER })];
  const results = await ring.settle(Promise.all(both));
  ring.runFor(1000);
  const [last] = [...ringsOf(nodes)];
  assert.equal(ringsOf(nodes).size, 1);
  assert.ok(results.some(({ fingerprint }) => fingerprint === last));
  assert.equal(failures(), 0);
  await ring.close();
});

slow('another member finishes a rotation if its initiator dies', async () => {
  for (const afterMs of [2, 10, 30, 60, 120, 200]) {
    const ring = new Ring({ lossRate: 0.1, seed: afterMs });
    const nodes = await ring.spawnJoined(5, SEALED);
    const [first, ...others] = nodes as [RingNode, ...RingNode[]];
    const [before] = [...ringsOf(others)];
    void first.member.rotateKey({ key: NEXT }).catch(() => undefined);
    ring.runFor(afterMs);
    first.runtime.crash();
    const isOver = (): boolean => {
      const [now, ...more] = [...ringsOf(others)];
      return more.length === 0 && !now?.includes(',');
    };
    assert.ok(ring.runUntil(isOver, 60_000), `died after ${afterMs} ms`);
    assert.notEqual([...ringsOf(others)][0], before);
    await ring.close();
  }
});

slow('a member that was paused during rotations catches up by itself', async () => {
  const ring = new Ring({ lossRate: 0.2 });
  const nodes = await ring.spawnJoined(4, SEALED);
  const [first, , , sleeper] = nodes as [RingNode, RingNode, RingNode, RingNode];
  sleeper.runtime.pause(300_000);
  const { missing } = await ring.settle(first.member.rotateKey());
  assert.deepEqual(missing, ['n4']);
  await ring.settle(first.member.rotateKey());
  ring.runFor(310_000);
  assert.ok(ring.runUntil(() => nodes.every(({ member }) => member.memberCount === 4), 60_000));
  assert.equal(ringsOf(nodes).size, 1);
  await ring.close();
});

slow('two halves that each rotated agree on one key when the network heals', async () => {
  const ring = new Ring({ lossRate: 0.1 });
  const nodes = await ring.spawnJoined(6, SEALED);
  const hosts = nodes.map(({ host }) => host);
  ring.network.partition([hosts.slice(0, 3), hosts.slice(3)]);
  ring.runFor(30_000);
  const [one, other] = [nodes[0], nodes[3]] as [RingNode, RingNode];
  const results = [one.member.rotateKey({ key: NEXT }), other.member.rotateKey({ key: OTHER })];
  await ring.settle(Promise.all(results));
  assert.equal(ringsOf(nodes).size, 2);
  ring.network.heal();
  const isWhole = (): boolean => nodes.every(({ member }) => member.memberCount === 6);
  assert.ok(ring.runUntil(() => isWhole() && ringsOf(nodes).size === 1, 120_000));
  await ring.close();
});

test('a member without rotation support blocks the rotation, and the error names it', async () => {
  const ring = new Ring();
  const isNew = (metadata: Uint8Array): boolean => metadata[0] === 1;
  const delegatesOf = (metadata: number) => ({
    user: { localMetadata: () => Uint8Array.of(metadata), followsKeyRotation: isNew },
  });
  const nodes: RingNode[] = [];
  for (const metadata of [1, 1, 0])
    nodes.push(await ring.spawn(SEALED, { delegates: delegatesOf(metadata) }));
  const [first, , old] = nodes as [RingNode, RingNode, RingNode];
  for (const { member } of nodes.slice(1)) await ring.settle(member.join([first.host]));
  ring.runFor(2000);
  const [before] = [...ringsOf(nodes)];
  await assert.rejects(ring.settle(first.member.rotateKey()), (error: GossipError) => {
    assert.equal(error.code, 'ERR_ROTATION_BLOCKED');
    assert.deepEqual(error.fields['members'], ['n3']);
    return true;
  });
  assert.deepEqual([...ringsOf(nodes)], [before]);
  await ring.settle(old.member.leave());
  await ring.settle(old.member.close());
  const { fingerprint } = await ring.settle(first.member.rotateKey());
  assert.deepEqual([...ringsOf(nodes.slice(0, 2))], [fingerprint]);
  await ring.close();
});

test('an aborted or timed-out rotation leaves the old key in use everywhere', async () => {
  const ring = new Ring();
  const nodes = await ring.spawnJoined(4, SEALED);
  const [first, , , last] = nodes as [RingNode, RingNode, RingNode, RingNode];
  const [before] = [...ringsOf(nodes)];
  last.runtime.pause(3000);
  await assert.rejects(ring.settle(first.member.rotateKey({ timeoutMs: 500 })), {
    code: 'ERR_TIMEOUT',
    message:
      'the key was not rotated within 500 ms: n4 did not confirm the new key; the old key stays in use',
  });
  const stop = new AbortController();
  const aborted = first.member.rotateKey({ signal: stop.signal });
  ring.runFor(200);
  stop.abort(new Error('enough'));
  await assert.rejects(aborted, { message: 'enough' });
  ring.runFor(30_000);
  assert.deepEqual([...ringsOf(nodes)], [before]);
  await ring.close();
});

slow('rotateEveryMs rotates the key once per period', async () => {
  const ring = new Ring({ lossRate: 0.2 });
  const rotateEveryMs = 60_000;
  const nodes = await ring.spawnJoined(4, { encryption: { keys: [CONFIGURED], rotateEveryMs } });
  const seen = new Set<string>();
  for (let second = 0; second < 230; second += 1) {
    ring.runFor(1000);
    for (const each of ringsOf(nodes)) seen.add(each);
  }
  const whole = [...seen].filter((each) => !each.includes(','));
  assert.equal(whole.length, 4, 'the first key, and one for each of the next three minutes');
  assert.ok(nodes.every(({ member }) => member.memberCount === 4));
  await ring.close();
});

test('an invalid rotation is rejected up front without revealing the key', async () => {
  const ring = new Ring();
  const { member } = await ring.spawn(SEALED);
  const short = 'ab'.repeat(31);
  await assert.rejects(member.rotateKey({ key: short }), (error: GossipError) => {
    return error.code === 'ERR_KEY_INVALID' && !error.message.includes('abab');
  });
  await assert.rejects(member.rotateKey({ revoke: true }), { code: 'ERR_ARGUMENT_INVALID' });
  const misspelt = { revoked: true } as RotateKeyOptions;
  await assert.rejects(member.rotateKey(misspelt), { code: 'ERR_ARGUMENT_INVALID' });
  const { member: plain } = await ring.spawn();
  await assert.rejects(plain.rotateKey(), { code: 'ERR_ROTATION_BLOCKED' });
  await ring.close();
});

test('a rotation whose signal is already aborted rejects with the reason and keeps the key', async () => {
  const ring = new Ring();
  const nodes = await ring.spawnJoined(2, SEALED);
  const before = ringsOf(nodes);
  const reason = new Error('not now');
  await assert.rejects(nodes[0]!.member.rotateKey({ signal: AbortSignal.abort(reason) }), reason);
  ring.runFor(5000);
  assert.deepEqual(ringsOf(nodes), before);
  await ring.close();
});
