import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * A process that left rejoins without restarting. For stale state from an earlier run, see
 * replay.test.ts and upstream-bugs.test.ts. For partition healing, see rejoin.test.ts.
 */

const stateAt = (node: MemberNode, name: string): string | undefined =>
  node.member.member(name)?.state;

for (const wire of ['protobuf', 'memberlist'] as const) {
  slow(`a member that left rejoins without seeds and is probed again (${wire})`, async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(5, { wire });
    const [a, , , , e] = nodes as [MemberNode, MemberNode, MemberNode, MemberNode, MemberNode];
    await cluster.settle(e.member.leave());
    const left = a.member.member('n5');
    assert.equal(left?.state, 'left');
    const events: string[] = [];
    a.member.on('join', ({ name }) => events.push(`a: join ${name}`));
    e.member.on('join', ({ name }) => events.push(`e: join ${name}`));
    assert.ok((await cluster.settle(e.member.rejoin())) >= 1);
    const isBack = (): boolean => nodes.every((node) => stateAt(node, 'n5') === 'alive');
    assert.ok(cluster.runUntil(isBack, 2_000));
    assert.deepEqual(events.sort(), ['a: join n5', 'e: join n5']);
    assert.ok((a.member.member('n5')?.incarnation ?? 0) > left.incarnation);
    assert.equal(e.member.localMember.state, 'alive');
    cluster.runFor(60_000);
    assert.ok(isBack(), 'and it stays');
    e.runtime.crash();
    assert.ok(
      cluster.runUntil(() => stateAt(a, 'n5') === 'dead', 60_000),
      'it is probed as before',
    );
    await cluster.close();
  });
}

test('a member can leave and rejoin repeatedly', async () => {
  const cluster = new MemberCluster();
  const [a, b] = (await cluster.spawnJoined(3)) as [MemberNode, MemberNode, MemberNode];
  for (let round = 0; round < 3; round += 1) {
    await cluster.settle(b.member.leave());
    assert.equal(stateAt(a, 'n2'), 'left');
    assert.ok((await cluster.settle(b.member.rejoin([a.host]))) === 1);
    assert.ok(cluster.runUntil(() => stateAt(a, 'n2') === 'alive', 2_000));
    await cluster.settle(b.member.updateNode());
  }
  await cluster.close();
});

slow('a member rejoins after being reaped, and overrides claims made in its absence', async () => {
  const cluster = new MemberCluster();
  const nodes = (await cluster.spawnJoined(4)) as [MemberNode, MemberNode, MemberNode, MemberNode];
  const [a, , , d] = nodes;
  await cluster.settle(d.member.leave());
  assert.ok(cluster.runUntil(() => a.member.member('n4') === undefined, 200_000));
  assert.ok((await cluster.settle(d.member.rejoin())) >= 1);
  const isBack = (): boolean => nodes.every((node) => stateAt(node, 'n4') === 'alive');
  assert.ok(cluster.runUntil(isBack, 2_000));
  await cluster.settle(d.member.leave());
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const { incarnation } = d.member.localMember;
  const forged = { type: 'alive', node: 'n4', incarnation: incarnation + 70 } as const;
  const { startId, ...rest } = raw.alive();
  assert.ok(startId.length > 0);
  const forgedAs = { ...rest, startId: new Uint8Array(4), address: Uint8Array.of(10, 0, 0, 4) };
  raw.send(a, { ...forgedAs, ...forged }, { ...forged, type: 'dead', from: 'n4' });
  cluster.runFor(1_000);
  await cluster.settle(d.member.rejoin());
  assert.ok(cluster.runUntil(isBack, 5_000));
  assert.ok(d.member.localMember.incarnation > incarnation + 70);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('rejoining during a leave ends the leave and quickly restores the member', async () => {
  const cluster = new MemberCluster();
  const slow: MemberlistOptions = { gossip: { retransmitMult: 50 } };
  const [a, b] = (await cluster.spawnJoined(4, slow)) as [
    MemberNode,
    MemberNode,
    MemberNode,
    MemberNode,
  ];
  const leaving = b.member.leave();
  cluster.runFor(1);
  await cluster.settle(Promise.all([b.member.rejoin([a.host]), leaving]));
  assert.ok(cluster.runUntil(() => stateAt(a, 'n2') === 'alive', 1_000));
  await cluster.settle(b.member.leave({ timeoutMs: 60_000 }));
  assert.equal(b.member.localMember.state, 'left');
  await cluster.close();
});

test('rejoin contacts dead members only when no live one is known', async () => {
  const cluster = new MemberCluster();
  const nodes = (await cluster.spawnJoined(4)) as [MemberNode, MemberNode, MemberNode, MemberNode];
  const [a, b, c, d] = nodes;
  await cluster.settle(d.member.leave());
  a.runtime.crash(); // the seed of all
  assert.ok(cluster.runUntil(() => stateAt(d, 'n1') === 'dead', 60_000));
  const since = cluster.clock.now();
  assert.equal(await cluster.settle(d.member.rejoin()), 2);
  assert.ok(cluster.clock.now() - since < 100, 'a dial into the void takes ten seconds');
  await cluster.settle(d.member.leave());
  for (const { runtime } of [b, c]) runtime.crash();
  const areGone = (): boolean => d.member.nodes().length === 1;
  assert.ok(cluster.runUntil(areGone, 300_000));
  const again = await cluster.spawn({ nodeName: 'n1' }, { host: a.host });
  assert.equal(await cluster.settle(d.member.rejoin()), 1, 'the seed of the first join');
  assert.equal(again.member.memberCount, 2);
  await cluster.close();
});

test('rejoin reads the metadata again, and changes nothing if it is too large', async () => {
  const cluster = new MemberCluster();
  let metadata = Uint8Array.of(1);
  const delegates = { user: { localMetadata: () => metadata } };
  const a = await cluster.spawn();
  const b = await cluster.spawn({}, { delegates });
  await cluster.settle(b.member.join([a.host]));
  await cluster.settle(b.member.leave());
  metadata = new Uint8Array(513);
  await assert.rejects(b.member.rejoin(), { code: 'ERR_VALUE_TOO_LARGE' });
  assert.equal(b.member.localMember.state, 'left');
  metadata = Uint8Array.of(2, 2);
  await cluster.settle(b.member.rejoin());
  assert.deepEqual(a.member.member('n2')?.metadata, Uint8Array.of(2, 2));
  await cluster.close();
});

test('an invalid rejoin is rejected and changes nothing', async () => {
  const cluster = new MemberCluster();
  const [a, b] = (await cluster.spawnJoined(2)) as [MemberNode, MemberNode];
  await assert.rejects(b.member.rejoin(), { code: 'ERR_NOT_LEFT' });
  cluster.network.partition([[a.host], [b.host]]);
  const joining = b.member.join(['10.0.0.99']);
  const noticed = assert.rejects(joining, { code: 'ERR_JOIN_FAILED' });
  const leaving = assert.rejects(b.member.leave({ timeoutMs: 10 }), { code: 'ERR_TIMEOUT' });
  await assert.rejects(b.member.rejoin([a.host]), { code: 'ERR_JOIN_RUNNING' });
  await cluster.settle(Promise.all([leaving, noticed]));
  cluster.network.heal();
  await assert.rejects(b.member.rejoin(['/']), { code: 'ERR_ARGUMENT_INVALID' });
  const wrong = { timeoutMs: -1 };
  await assert.rejects(b.member.rejoin([a.host], wrong), { code: 'ERR_ARGUMENT_INVALID' });
  const gone = AbortSignal.abort(new Error('not wanted'));
  await assert.rejects(b.member.rejoin([a.host], { signal: gone }), { message: 'not wanted' });
  assert.equal(b.member.localMember.state, 'left');
  assert.equal(await cluster.settle(b.member.rejoin([a.host])), 1);
  await assert.rejects(b.member.rejoin(), { code: 'ERR_NOT_LEFT' });
  await cluster.settle(b.member.close());
  await assert.rejects(b.member.rejoin(), { code: 'ERR_CLOSED' });
  await cluster.close();
});

test('an unanswered rejoin still marks the node alive, and it can join later', async () => {
  const cluster = new MemberCluster();
  const [a, b] = (await cluster.spawnJoined(2)) as [MemberNode, MemberNode];
  await cluster.settle(b.member.leave());
  const wanted = new AbortController();
  const waiting = assert.rejects(b.member.rejoin(['10.0.0.99'], { signal: wanted.signal }), {
    message: 'enough',
  });
  wanted.abort(new Error('enough'));
  await cluster.settle(waiting);
  assert.equal(b.member.localMember.state, 'alive');
  assert.equal(await cluster.settle(b.member.join([a.host])), 1);
  await cluster.close();
  const alone = new MemberCluster();
  const { member } = await alone.spawn();
  await alone.settle(member.leave());
  assert.equal(await alone.settle(member.rejoin()), 0);
  assert.equal(member.memberCount, 1);
  await alone.close();
});
