import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

const OLD = new Uint8Array(32).fill(1);
const NEXT = new Uint8Array(32).fill(2);

/** Returns `heardMembers` for each key, primary first. */
function heard({ member }: MemberNode): number[] {
  return member.keyring.list().map(({ heardMembers }) => heardMembers);
}

slow('keys rotate on a lossy cluster without losing a member', async () => {
  const cluster = new MemberCluster({ lossRate: 0.1 });
  const nodes = await cluster.spawnJoined(6, { encryption: { keys: [OLD] } });
  let failures = 0;
  for (const { member } of nodes) member.on('fail', () => (failures += 1));
  const eachInTurn = (step: (node: MemberNode) => void): void => {
    for (const node of nodes) {
      step(node);
      cluster.runFor(2000);
    }
  };
  eachInTurn(({ member }) => member.keyring.add(NEXT));
  assert.ok(
    nodes.every((node) => heard(node).join() === '5,0'),
    'all still use the old key',
  );
  eachInTurn(({ member }) => member.keyring.use(NEXT));
  assert.ok(cluster.runUntil(() => nodes.every((node) => heard(node).join() === '5,0'), 20_000));
  assert.ok(nodes.every(({ member }) => member.keyring.list()[0]?.isPrimary));
  eachInTurn(({ member }) => member.keyring.remove(OLD));
  cluster.runFor(20_000);
  assert.equal(failures, 0);
  assert.ok(nodes.every(({ member }) => member.memberCount === 6));
  assert.ok(nodes.every(({ member }) => member.keyring.list().length === 1));
  assert.ok(
    nodes.every(({ member }) => !('packets.dropped.ERR_KEY_MISMATCH' in member.stats().counters)),
  );
  await cluster.close();
});

// @shows keys-10
test('the key list shows how many members still use an old key', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4, { encryption: { keys: [OLD, NEXT] } });
  for (const { member } of nodes.slice(0, 3)) member.keyring.use(NEXT);
  cluster.runFor(10_000);
  const [first, , , last] = nodes as [MemberNode, MemberNode, MemberNode, MemberNode];
  const list = first.member.keyring.list();
  assert.deepEqual(
    list.map(({ isPrimary, heardMembers }) => [isPrimary, heardMembers]),
    [
      [true, 2],
      [false, 1],
    ],
  );
  const others = last.member.keyring.list();
  assert.equal(
    others[0]?.fingerprint,
    list[1]?.fingerprint,
    'fingerprints are the same everywhere',
  );
  assert.deepEqual(
    others.map(({ heardMembers }) => heardMembers),
    [0, 3],
  );
  last.runtime.crash();
  assert.ok(cluster.runUntil(() => first.member.memberCount === 3, 60_000));
  assert.deepEqual(heard(first), [2, 0], 'the gone do not count');
  await cluster.close();
});

// @shows keys-11
test('a member fails once the others remove its key, and they warn of the mismatch', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(3, { encryption: { keys: [OLD] } });
  const codes = new Set<unknown>();
  nodes[0]!.member.on('warning', ({ code, fields }) =>
    codes.add(`${code} ${String(fields['code'])}`),
  );
  for (const { member } of nodes.slice(0, 2)) {
    member.keyring.add(NEXT);
    member.keyring.use(NEXT);
    member.keyring.remove(OLD);
  }
  assert.ok(cluster.runUntil(() => nodes[0]!.member.memberCount === 2, 60_000));
  assert.deepEqual([...codes], ['WARN_FOREIGN_TRAFFIC ERR_KEY_MISMATCH']);
  await cluster.close();
});

test('the keyring rejects removing the primary key, using an unknown key and adding an invalid one', async () => {
  const cluster = new MemberCluster();
  const { member } = await cluster.spawn({ encryption: { keys: [OLD] } });
  assert.throws(() => member.keyring.remove(OLD), { code: 'ERR_KEY_PRIMARY' });
  assert.throws(() => member.keyring.use(NEXT), { code: 'ERR_KEY_UNKNOWN' });
  assert.throws(() => member.keyring.add(new Uint8Array(16)), { code: 'ERR_KEY_INVALID' });
  member.keyring.remove(NEXT);
  member.keyring.add(OLD);
  const [only] = member.keyring.list();
  assert.equal(member.keyring.list().length, 1);
  assert.match(only!.fingerprint, /^[0-9a-f]{8}$/);
  assert.ok(Object.isFrozen(only));
  await cluster.close();
});

test('during a rotation, user messages show which key a member uses', async () => {
  const cluster = new MemberCluster();
  const options = { encryption: { keys: [OLD] }, probe: { intervalMs: false } } as const;
  const [a, b] = (await cluster.spawnJoined(2, options)) as [MemberNode, MemberNode];
  const heardAfterMessage = (): number[] => {
    b.member.sendBestEffort(a.member.name, new Uint8Array(1));
    cluster.runFor(100);
    return heard(a);
  };
  cluster.runFor(10_000);
  for (const { member } of [a, b]) member.keyring.add(NEXT);
  a.member.keyring.use(NEXT);
  assert.deepEqual(heardAfterMessage(), [0, 1]);
  b.member.keyring.use(NEXT);
  assert.deepEqual(heardAfterMessage(), [1, 0]);
  await cluster.close();
});
