import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { PacketMessage } from '../../../src/codec/index.ts';
import { MESSAGE_TYPE, splitCompound } from '../../../src/codec/index.ts';
import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { alive, ClaimsBench, startId, suspect } from '../../support/claims-bench.ts';

/*
 * Each part of Lifeguard can be disabled separately, so that its benefit can be measured.
 */

test('local health: with maxMult 1, an accusation does not slow probes', async () => {
  for (const [maxMult, score] of [
    [8, 1],
    [1, 0],
  ] as const) {
    const bench = new ClaimsBench({ awareness: { maxMult } });
    bench.claims.suspect(suspect('me', 5));
    assert.equal(bench.parts.awareness.score, score);
    assert.equal(bench.parts.awareness.scale(1000), 1000 * (score + 1));
  }
});

/** Runs one probe in which neither the target nor the three helpers answer. */
async function failedProbe(probe: { nacks?: boolean }): Promise<{ score: number; asks: string[] }> {
  const cluster = new MemberCluster();
  const asks: string[] = [];
  const node = await cluster.spawn({ probe: { streamFallback: false, ...probe } });
  const peers: RawPeer[] = [];
  for (let i = 0; i < 4; i += 1) {
    const peer = await RawPeer.start(cluster, { host: `10.0.9.${i + 1}`, name: `raw${i}` });
    peer.onMessage = (message): void => {
      if (message.type === 'indirectPing')
        asks.push(message.wantsNack ? 'with nack' : 'without nack');
    };
    peer.send(node, peer.alive({ startId: startId(i + 1) }));
    peers.push(peer);
  }
  const isOver = (): boolean => node.member.stats().counters['probes.failed'] === 1;
  assert.ok(cluster.runUntil(isOver, 10_000));
  const score = node.member.healthScore;
  await cluster.close();
  for (const peer of peers) await cluster.settle(peer.close());
  return { score, asks };
}

test('nacks: when disabled, none are requested and a failed probe adds 1 to the score', async () => {
  assert.deepEqual(await failedProbe({}), { score: 3, asks: Array(3).fill('with nack') });
  const off = await failedProbe({ nacks: false });
  assert.deepEqual(off, { score: 1, asks: Array(3).fill('without nack') });
});

test('confirmations: with maxTimeoutMult 1, an unconfirmed suspicion uses the minimum timeout', () => {
  const suspicionMs = (options: MemberlistOptions): number => {
    const bench = new ClaimsBench(options);
    for (let i = 0; i < 5; i += 1) bench.claims.alive(alive(`a${i}`, 1));
    const since = bench.clock.now();
    bench.claims.suspect(suspect('a0', 1));
    assert.ok(bench.clock.runUntil(() => bench.stateOf('a0') === 'dead 1', 600_000));
    return bench.clock.now() - since;
  };
  assert.equal(suspicionMs({}), 24_000);
  assert.equal(suspicionMs({ suspicion: { maxTimeoutMult: 1 } }), 4_000);
});

/** After gossip has ended, counts the pings to a silent suspect and those that carry the suspicion. */
async function toldWithPing(suspicion: { buddySystem?: boolean }): Promise<[number, number]> {
  const cluster = new MemberCluster();
  const node = await cluster.spawn({ suspicion: { mult: 100, ...suspicion } });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.send(node, raw.alive());
  assert.ok(cluster.runUntil(() => node.member.member('raw')?.state === 'suspect', 10_000));
  cluster.runFor(20_000);
  let pings = 0;
  let told = 0;
  cluster.network.onPacket = (from, _to, bytes): void => {
    if (from.host !== node.host) return;
    const kinds = messagesOf(raw, bytes).map(({ type }) => type);
    if (kinds.includes('ping')) pings += 1;
    if (kinds.includes('ping') && kinds.includes('suspect')) told += 1;
  };
  cluster.runFor(60_000);
  await cluster.close();
  await cluster.settle(raw.close());
  return [pings, told];
}

function messagesOf(raw: RawPeer, bytes: Uint8Array): PacketMessage[] {
  const { message } = raw.wire.packets.open(bytes);
  const parts = message[0] === MESSAGE_TYPE.compound ? splitCompound(message).parts : [message];
  return parts.map((part) => raw.wire.decodePacketMessage(part));
}

test('buddy system: when disabled, a suspect is pinged like any other member', async () => {
  const [pings, told] = await toldWithPing({});
  assert.ok(pings > 5 && told === pings, `${told} of ${pings}`);
  const [plainPings, plainTold] = await toldWithPing({ buddySystem: false });
  assert.ok(plainPings > 5 && plainTold === 0, `${plainTold} of ${plainPings}`);
});

test('buddy system: when disabled, a suspect still learns of the suspicion by gossip and refutes', async () => {
  const cluster = new MemberCluster();
  const off = { suspicion: { buddySystem: false } };
  const [a, b] = (await cluster.spawnJoined(3, off)) as [MemberNode, MemberNode, MemberNode];
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.send(a, suspect('n2', b.member.localMember.incarnation, 'n3'));
  const isCleared = (): boolean =>
    a.member.member('n2')?.state === 'alive' && b.member.localMember.incarnation > 1;
  assert.ok(cluster.runUntil(isCleared, 3_000));
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a crash is still detected with all four Lifeguard parts disabled', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(5, {
    awareness: { maxMult: 1 },
    probe: { nacks: false },
    suspicion: { maxTimeoutMult: 1, buddySystem: false },
  });
  nodes[4]!.runtime.crash();
  const isSeen = (): boolean =>
    nodes.slice(0, 4).every(({ member }) => member.member('n5')?.state === 'dead');
  assert.ok(cluster.runUntil(isSeen, 20_000));
  await cluster.close();
});
