import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NodeState, PushPullMessage, PushPullNode } from '../../../src/codec/index.ts';
import { findIncompatible } from '../../../src/memberlist/config/compatibility.ts';
import type { MemberlistDelegates } from '../../../src/memberlist/index.ts';
import { hostToBytes } from '../../../src/runtime/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

const OFF = { probe: { intervalMs: false }, gossip: { intervalMs: false } } as const;

function versioned(name: string, versions: number[], state: NodeState = 'alive') {
  return { name, state, versions: Uint8Array.from(versions) };
}

test('a cluster is compatible when all live nodes support every current version', () => {
  const both = [versioned('a', [1, 5, 2, 0, 0, 0]), versioned('b', [1, 5, 5, 0, 0, 0])];
  assert.equal(findIncompatible(both, []), null);
  assert.equal(findIncompatible(both, [versioned('c', [1, 3, 2, 0, 0, 0])])?.name, 'b');
  assert.equal(findIncompatible(both, [versioned('c', [3, 5, 4, 0, 0, 0])])?.name, 'a');
  assert.equal(findIncompatible(both, [versioned('c', [1, 5, 2, 2, 5, 4])])?.name, 'a');
  assert.equal(findIncompatible(both, [versioned('c', [1, 5, 6, 0, 0, 0])])?.name, 'c');
});

test('dead members do not affect compatibility', () => {
  const alive = versioned('a', [1, 5, 2, 0, 0, 0]);
  assert.equal(findIncompatible([alive], [versioned('b', [4, 5, 4, 0, 0, 0], 'dead')]), null);
  assert.equal(findIncompatible([versioned('b', [], 'dead')], [alive]), null);
  assert.equal(findIncompatible([], []), null);
});

test('a push/pull repairs lost gossip', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4, { pushPull: { intervalMs: 5000 }, ...OFF });
  cluster.network.dropPacket = () => true;
  const left = nodes[3]!;
  await cluster.settle(left.member.leave());
  const others = nodes.slice(0, 3);
  assert.ok(cluster.runUntil(() => others.every(({ member }) => member.memberCount === 3), 60_000));
  assert.ok(others.every(({ member }) => member.member('n4')?.state === 'left'));
  await cluster.close();
});

test('user state is exchanged both ways and merged after the members', async () => {
  const log: string[] = [];
  const delegates = (name: string): MemberlistDelegates => ({
    user: {
      localState: (join) => new TextEncoder().encode(`${name} ${join}`),
      mergeRemoteState: (state, join) =>
        log.push(`${name} got "${new TextDecoder().decode(state)}" ${join}`),
    },
    observer: { onJoin: (member) => log.push(`${name} sees ${member.name}`) },
  });
  const cluster = new MemberCluster();
  const options = { pushPull: { intervalMs: 5000 }, ...OFF };
  const a = await cluster.spawn(options, { delegates: delegates('a') });
  const b = await cluster.spawn(options, { delegates: delegates('b') });
  log.length = 0;
  await cluster.settle(b.member.join([a.host]));
  assert.deepEqual(log, ['a sees n2', 'a got "b true" true', 'b sees n1', 'b got "a true" true']);
  log.length = 0;
  cluster.runFor(11_000);
  assert.ok(log.includes('a got "b false" false') && log.includes('b got "a false" false'));
  await cluster.close();
});

test('empty user state is not delivered, and hooks that throw do not break a join', async () => {
  const cluster = new MemberCluster();
  let calls = 0;
  const a = await cluster.spawn(
    {},
    { delegates: { user: { mergeRemoteState: () => (calls += 1) } } },
  );
  const fail = (): never => {
    throw new Error('hook');
  };
  const b = await cluster.spawn(
    {},
    {
      delegates: { user: { localState: fail, mergeRemoteState: fail }, observer: { onJoin: fail } },
    },
  );
  await cluster.settle(b.member.join([a.host]));
  assert.equal(calls, 0);
  assert.equal(a.member.memberCount, 2);
  assert.ok(b.member.stats().counters['hooks.failed']! >= 2);
  await cluster.close();
});

/** Returns records of nodes that do not exist. */
function crowd(count: number): PushPullNode[] {
  return Array.from({ length: count }, (_, i) => ({
    name: `ghost-${i}`,
    address: Uint8Array.of(10, 1, i >> 8, i & 0xff),
    port: 7946,
    metadata: new Uint8Array(40),
    incarnation: 1,
    state: 'alive',
    versions: Uint8Array.of(1, 5, 2, 0, 0, 0),
    startId: new Uint8Array(4),
  }));
}

slow('a large merge runs in slices of 128 records and yields between them', async () => {
  const cluster = new MemberCluster();
  let merged = 0;
  const turns: number[] = [];
  const node = await cluster.spawn(OFF, {
    delegates: { observer: { onJoin: () => (merged += 1) } },
  });
  merged = 0;
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const request = raw.request(node, raw.pushPull(crowd(1000)));
  while (merged < 1000 && cluster.clock.runNext()) {
    if (merged > 0 && turns.at(-1) !== merged) turns.push(merged);
  }
  assert.equal((await cluster.settle(request))?.type, 'pushPull');
  assert.deepEqual(turns, [128, 256, 384, 512, 640, 768, 896, 1000]);
  assert.equal(node.member.stats().counters['pushPulls.slices'], 8);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a push/pull reply holds the state from before the merge', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn(OFF);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const reply = await cluster.settle(raw.request(node, raw.pushPull()));
  assert.equal(reply?.type, 'pushPull');
  const { nodes, join } = reply;
  assert.deepEqual(
    nodes.map(({ name, state }) => [name, state]),
    [['n1', 'alive']],
  );
  assert.equal(join, true);
  assert.equal(node.member.memberCount, 2);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a state with an incompatible member merges nothing at all', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn(OFF);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const old = raw.node({ name: 'future', versions: Uint8Array.of(4, 5, 5, 0, 0, 0) });
  await cluster.settle(raw.request(node, raw.pushPull([...crowd(5), old])));
  assert.equal(node.member.nodes().length, 1);
  raw.onRequest = () => raw.pushPull([...crowd(5), old]);
  await assert.rejects(cluster.settle(node.member.join([raw.address.host])), (error: Error) => {
    return error.message.includes('uses a protocol version that not all members support');
  });
  assert.equal(node.member.nodes().length, 1);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('an incompatible member on record blocks push/pulls until it is dead', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn(OFF);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.send(node, raw.alive({ node: 'future', versions: Uint8Array.of(4, 5, 5, 0, 0, 0) }));
  cluster.runFor(10);
  assert.equal(node.member.member('future')?.state, 'alive');
  await cluster.settle(raw.request(node, raw.pushPull(crowd(5))));
  cluster.runFor(10);
  assert.equal(node.member.memberCount, 2);
  raw.send(node, { type: 'dead', node: 'future', from: 'accuser', incarnation: 1 });
  cluster.runFor(300);
  await cluster.settle(raw.request(node, raw.pushPull(crowd(5))));
  cluster.runFor(10);
  assert.equal(node.member.memberCount, 6);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a node at its push/pull cap answers busy until a stream ends', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn({ ...OFF, limits: { maxConcurrentPushPulls: 2 } });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  cluster.network.setBandwidth(node.host, 20_000);
  const others = [...crowd(300)];
  await cluster.settle(raw.request(node, raw.pushPull(others)));
  const replies = [1, 2, 3].map(() => raw.request(node, raw.pushPull([])));
  const [first, second, third] = await cluster.settle(Promise.all(replies));
  assert.deepEqual([first?.type, second?.type, third?.type], ['pushPull', 'pushPull', 'error']);
  assert.equal(third?.type === 'error' ? third.reason : '', 'busy');
  cluster.runFor(100);
  assert.equal((await cluster.settle(raw.request(node, raw.pushPull([]))))?.type, 'pushPull');
  assert.equal(node.member.stats().counters['pushPulls.refused'], 1);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a failed push/pull is counted and retried at the next interval', async () => {
  const cluster = new MemberCluster();
  const [a, b] = await cluster.spawnJoined(2, {
    pushPull: { intervalMs: 5000 },
    probe: { intervalMs: false },
  });
  b!.runtime.crash();
  cluster.runFor(30_000);
  const { counters } = a!.member.stats();
  assert.ok(counters['pushPulls.failed']! >= 2, JSON.stringify(counters));
  await cluster.close();
});

test('a reply of the wrong type fails with ERR_REMOTE', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn(OFF);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.onRequest = () => ({ type: 'ack', seq: 1, payload: new Uint8Array(0) });
  const error = await cluster.settle(node.member.join([raw.address.host]).catch((e: unknown) => e));
  const { attempts } = (error as { fields: { attempts: { code: string }[] } }).fields;
  assert.equal(attempts[0]?.code, 'ERR_REMOTE');
  await cluster.close();
  await cluster.settle(raw.close());
});

test('state above the codec limit fails a join in either direction, and a later join works', async () => {
  const cluster = new MemberCluster();
  const huge = new Uint8Array(20_971_521);
  let isHuge = true;
  const delegates = { user: { localState: () => (isHuge ? huge : new Uint8Array(1)) } };
  const a = await cluster.spawn(OFF, { delegates });
  const b = await cluster.spawn(OFF);
  const codes = async (joining: Promise<number>): Promise<string[]> => {
    const error = (await cluster.settle(
      joining.then(
        () => null,
        (e: unknown) => e,
      ),
    )) as {
      fields: { attempts: { code: string }[] };
    };
    return error.fields.attempts.map(({ code }) => code);
  };
  assert.deepEqual(await codes(a.member.join([b.host])), ['ERR_CODEC_LIMIT']);
  assert.deepEqual(await codes(b.member.join([a.host])), ['ERR_STREAM_CLOSED']);
  const retried = b.member.stats().counters['joins.retried'];
  assert.equal(retried, 4, 'a dropped stream may mean a lack of room');
  assert.equal(a.member.stats().counters['streams.replyFailed'], 1 + retried);
  isHuge = false;
  assert.equal(await cluster.settle(b.member.join([a.host])), 1);
  await cluster.close();
});

test('addresses keep the byte form in which their owner announced them', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn(OFF);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const mapped = Uint8Array.from([...new Uint8Array(10), 255, 255, ...hostToBytes('10.0.9.9')]);
  raw.send(node, raw.alive({ address: mapped }));
  cluster.runFor(5);
  const reply = (await cluster.settle(raw.request(node, raw.pushPull([])))) as PushPullMessage;
  assert.deepEqual(reply.nodes.find(({ name }) => name === 'raw')?.address, mapped);
  assert.equal(node.member.member('raw')?.host, '10.0.9.9');
  await cluster.close();
  await cluster.settle(raw.close());
});
