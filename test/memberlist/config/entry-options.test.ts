import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Keyring, splitLabel, wireKeyLengths } from '../../../src/codec/index.ts';
import type { WireName } from '../../../src/codec/index.ts';
import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { resolveMemberlistConfig } from '../../../src/memberlist/index.ts';
import { hostToBytes, SeededRandom } from '../../../src/runtime/index.ts';
import { seededEntropy } from '../../../src/simulator/index.ts';
import type { WireWithStreams } from '../../../testkit/streams.ts';
import { wireWithStreams } from '../../../testkit/streams.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { ClaimsBench, suspect } from '../../support/claims-bench.ts';

/*
 * Options for joining a cluster: the initial incarnation, label checks and required node names.
 */

const KEY = new Uint8Array(32).fill(3);

function refuses(options: unknown): boolean {
  try {
    resolveMemberlistConfig(options as MemberlistOptions);
    return false;
  } catch (error) {
    return (error as { code?: string }).code === 'ERR_CONFIG_INVALID';
  }
}

test('wrong types and out-of-range values are rejected', () => {
  const wrong = [
    { initialIncarnation: -1 },
    { initialIncarnation: 1.5 },
    { initialIncarnation: 4_294_901_759 },
    { skipInboundLabelCheck: 'yes' },
    { requireNodeNames: 1 },
    { userMessageOrder: 'random' },
    { probe: { streamFallback: 'never' } },
    { probe: { nacks: 0 } },
    { suspicion: { buddySystem: 'on' } },
    { suspicion: { secondChance: 1 } },
    { gossip: { userBroadcastShare: 0.91 } },
    { gossip: { userBroadcastShare: -0.1 } },
    { gossip: { userBroadcastShare: NaN } },
    { limits: { maxWaitingUserMessages: 63 } },
  ];
  for (const options of wrong) assert.ok(refuses(options), JSON.stringify(options));
  const fine = [
    { initialIncarnation: 4_294_901_758 },
    { gossip: { userBroadcastShare: 0.9 } },
    { probe: { streamFallback: () => false } },
  ];
  for (const options of fine) assert.ok(!refuses(options), JSON.stringify(options));
});

test('the first announcement is one above the initial incarnation', async () => {
  const cluster = new MemberCluster();
  const [a, b] = [
    await cluster.spawn(),
    await cluster.spawn({ initialIncarnation: 1_700_000_000 }),
  ];
  await cluster.settle(b.member.join([a.host]));
  assert.equal(a.member.localMember.incarnation, 1);
  assert.equal(a.member.member('n2')?.incarnation, 1_700_000_001);
  await cluster.close();
});

test('a timestamp as the initial incarnation avoids refuting old accusations (311)', () => {
  for (const [initialIncarnation, refutations] of [
    [0, 3],
    [1_700_000_000, undefined],
  ] as const) {
    const bench = new ClaimsBench({ initialIncarnation });
    for (const old of [100, 5_000, 1_600_000_000]) bench.claims.suspect(suspect('me', old));
    assert.equal(bench.parts.counters.snapshot()['refutations'], refutations);
  }
});

function wireOf(
  name: WireName,
  o: { skips?: boolean; label?: string; sealed?: boolean },
): WireWithStreams {
  return wireWithStreams(name, {
    keyring: new Keyring(o.sealed === true ? [KEY] : [], wireKeyLengths(name)),
    label: new TextEncoder().encode(o.label ?? 'cluster'),
    skipInboundLabelCheck: o.skips === true,
    entropy: seededEntropy(new SeededRandom(5)),
    verifyIncoming: true,
    verifyOutgoing: true,
    compression: false,
  });
}

for (const wire of ['protobuf', 'memberlist'] as const) {
  test(`skipInboundLabelCheck accepts only traffic with the label stripped, encrypted or not (${wire})`, () => {
    for (const sealed of [false, true]) {
      const sender = wireOf(wire, { sealed });
      const behind = wireOf(wire, { sealed, skips: true });
      const message = sender.encodePacketMessage({ type: 'nack', seq: 7 });
      const datagram = sender.packets.seal(message, { peerMaxVersion: 5 });
      const stripped = splitLabel(datagram).rest;
      assert.deepEqual(behind.packets.open(stripped).message, message);
      assert.throws(() => behind.packets.open(datagram), { code: 'ERR_CODEC_MALFORMED' });
      assert.throws(() => sender.packets.open(stripped), { code: 'ERR_LABEL_MISMATCH' });

      const { request } = sender.streams.initiate();
      const user = { type: 'user', payload: Uint8Array.of(1, 2, 3) } as const;
      const bytes: number[] = [];
      for (const piece of sender.encodeStreamMessage(user))
        for (const chunk of request.push(piece)) bytes.push(...chunk);
      for (const chunk of request.finish()) bytes.push(...chunk);
      const stream = Uint8Array.from(bytes);
      const reader = behind.createStreamReader();
      const accepted = behind.streams.accept().request;
      for (const piece of accepted.push(splitLabel(stream).rest)) reader.push(piece);
      assert.deepEqual(reader.message, user);
      assert.throws(() => behind.streams.accept().request.push(stream), {
        code: 'ERR_CODEC_MALFORMED',
      });
    }
  });
}

test('encryption authenticates the label even after it is stripped', () => {
  for (const wire of ['protobuf', 'memberlist'] as const) {
    const sender = wireOf(wire, { sealed: true, label: 'other' });
    const behind = wireOf(wire, { sealed: true, skips: true });
    const { rest } = splitLabel(
      sender.packets.seal(sender.encodePacketMessage({ type: 'nack', seq: 7 })),
    );
    assert.throws(() => behind.packets.open(rest), { code: 'ERR_KEY_MISMATCH' });
  }
});

test('a node behind a proxy receives without the label and sends with it', async () => {
  const cluster = new MemberCluster();
  const behind = await cluster.spawn({ label: 'cluster', skipInboundLabelCheck: true });
  const proxy = await RawPeer.start(cluster, { host: '10.0.9.9', label: 'cluster' });
  const alive = proxy.wire.packets.seal(proxy.wire.encodePacketMessage(proxy.alive()));
  proxy.sendBytes(behind, splitLabel(alive).rest);
  cluster.runFor(1);
  assert.equal(behind.member.member('raw')?.state, 'alive');
  const heard = (): boolean => proxy.heard.some(({ type }) => type === 'ping');
  assert.ok(cluster.runUntil(heard, 3_000), 'and its packets open under the label');
  proxy.sendBytes(behind, alive);
  cluster.runFor(1);
  assert.equal(behind.member.stats().counters['packets.dropped.ERR_CODEC_MALFORMED'], 1);
  await cluster.close();
  await cluster.settle(proxy.close());
});

test('requireNodeNames rejects unnamed join and message targets, and accepts named ones', async () => {
  const cluster = new MemberCluster();
  const named = { requireNodeNames: true };
  const [a, b, c] = [
    await cluster.spawn(named),
    await cluster.spawn(named),
    await cluster.spawn(named),
  ];
  const missing = { code: 'ERR_NODE_NAME_REQUIRED' };
  for (const target of [
    '10.0.0.1',
    '10.0.0.1:7946',
    { host: '10.0.0.1' },
    { host: a.host, name: '' },
  ])
    await assert.rejects(b.member.join(['n1/10.0.0.1', target]), missing);
  assert.equal(b.member.stats().counters['streams.dialled'], undefined, 'nobody was contacted');
  assert.equal(await cluster.settle(b.member.join(['n1/10.0.0.1'])), 1);
  assert.equal(await cluster.settle(c.member.join([{ name: 'n1', host: a.host, port: 7946 }])), 1);
  cluster.runFor(60_000);
  for (const { member } of [a, b, c] as MemberNode[]) assert.equal(member.memberCount, 3);
  const to = { host: a.host, port: 7946 };
  assert.throws(() => {
    b.member.sendBestEffort(to, KEY);
  }, missing);
  await assert.rejects(b.member.sendReliable(to, KEY), missing);
  await assert.rejects(b.member.ping(to), missing);
  b.member.sendBestEffort({ ...to, name: 'n1' }, KEY);
  assert.ok((await cluster.settle(b.member.ping({ ...to, name: 'n1' }))) >= 0);
  await cluster.settle(b.member.leave());
  assert.ok((await cluster.settle(b.member.rejoin())) >= 1, 'those last known have names');
  await cluster.close();
});

test('requireNodeNames ignores probes from unnamed senders', () => {
  for (const requireNodeNames of [true, false]) {
    const { parts } = new ClaimsBench({ requireNodeNames, wire: 'memberlist' });
    const from = { host: '10.0.9.9', port: 7946 };
    const source = { sourceAddress: hostToBytes('10.0.9.9'), sourcePort: 7946 };
    const target = { target: hostToBytes('10.0.9.8'), port: 7946, wantsNack: false };
    const ask = { type: 'indirectPing', seq: 2, ...source, ...target } as const;
    parts.answers.onPing({ type: 'ping', seq: 1, node: '', ...source, sourceNode: '' }, from);
    parts.answers.onPing({ type: 'ping', seq: 1, node: '', ...source, sourceNode: 'a' }, from);
    parts.answers.onIndirectPing({ ...ask, node: 'x', sourceNode: '' }, from);
    parts.answers.onIndirectPing({ ...ask, node: 'x', sourceNode: 'a' }, from);
    const counters = parts.counters.snapshot();
    assert.equal(counters['pings.unnamed'], requireNodeNames ? 2 : undefined);
    assert.equal(counters['pings.answered'], requireNodeNames ? 1 : 2);
    assert.equal(counters['pings.relayed'], requireNodeNames ? 1 : 2);
  }
});
