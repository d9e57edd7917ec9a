import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { IndirectPingMessage, PingMessage } from '../../../src/codec/index.ts';
import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { hostToBytes } from '../../../src/runtime/index.ts';
import { noSource } from '../../codec/support.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * One real member probes scripted peers. Gossip and push/pull are off, so only the probe ticker runs.
 * Link latency is 1 ms.
 */

const NO_BYTES = new Uint8Array(0);
const QUIET: MemberlistOptions = {
  gossip: { intervalMs: false },
  pushPull: { intervalMs: false },
  suspicion: { mult: 100 },
};

interface Scene {
  readonly cluster: MemberCluster;
  readonly node: MemberNode;
  readonly target: RawPeer;
  readonly helpers: readonly RawPeer[];
  readonly close: () => Promise<void>;
}

/** A member that knows a silent target, and helpers that answer its pings. */
async function scene(helperCount: number, options: MemberlistOptions = {}): Promise<Scene> {
  const cluster = new MemberCluster();
  const node = await cluster.spawn({ ...QUIET, ...options });
  const target = await RawPeer.start(cluster, { host: '10.0.9.1', name: 'target' });
  const helpers: RawPeer[] = [];
  for (let i = 0; i < helperCount; i += 1) {
    const helper = await RawPeer.start(cluster, { host: `10.0.8.${i + 1}`, name: `helper${i}` });
    helper.answerPings();
    helpers.push(helper);
  }
  for (const peer of [target, ...helpers]) peer.send(node, peer.alive());
  cluster.runFor(2);
  const close = async (): Promise<void> => {
    await cluster.close();
    await cluster.settle(Promise.all([target, ...helpers].map(async (peer) => peer.close())));
  };
  return { cluster, node, target, helpers, close };
}

/** Runs until the target is pinged; returns the ping. */
function untilPinged({ cluster, target }: Scene): PingMessage {
  target.heard.length = 0;
  const isPing = (message: { type: string }): message is PingMessage => message.type === 'ping';
  assert.ok(cluster.runUntil(() => target.heard.some(isPing), 60_000));
  return target.heard.find(isPing)!;
}

function requestsOf(helpers: readonly RawPeer[]): IndirectPingMessage[] {
  return helpers.flatMap(({ heard }) => heard.filter((message) => message.type === 'indirectPing'));
}

test('a ping identifies its sender, and a timely ack ends the probe', async () => {
  const s = await scene(2);
  const ping = untilPinged(s);
  assert.ok(ping.seq >= 2 ** 24, 'sequence numbers have 32 bits');
  assert.equal(ping.node, 'target');
  assert.equal(ping.sourceNode, s.node.member.name);
  assert.deepEqual(ping.sourceAddress, hostToBytes(s.node.host));
  assert.equal(ping.sourcePort, 7946);
  s.target.send(s.node, { type: 'ack', seq: ping.seq, payload: NO_BYTES });
  s.cluster.runFor(990);
  assert.equal(requestsOf(s.helpers).length, 0);
  assert.equal(s.node.member.member('target')?.state, 'alive');
  assert.equal(s.node.member.healthScore, 0);
  await s.close();
});

test('a peer that still has our former address answers our probes at the present one', async () => {
  const cluster = new MemberCluster();
  const moved = await cluster.spawn(QUIET);
  const peer = await cluster.spawn({ ...QUIET, probe: { intervalMs: false } });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.1' });
  raw.send(peer, raw.alive({ node: moved.member.name }));
  raw.send(moved, raw.alive({ node: peer.member.name, address: hostToBytes(peer.host) }));
  for (let seq = 1; seq <= 5; seq += 1) {
    raw.send(moved, { type: 'ping', seq, node: '', ...noSource });
    cluster.runFor(1_000);
  }
  const { counters } = moved.member.stats();
  assert.ok(counters['probes.started']! >= 4);
  assert.equal(counters['probes.indirect'] ?? 0, 0);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a ping without an endpoint is answered at its source, whatever name it gives', async () => {
  const s = await scene(1);
  s.target.send(s.node, { type: 'ping', seq: 7, node: '', ...noSource, sourceNode: 'helper0' });
  s.cluster.runFor(10);
  assert.ok(s.target.heard.some(({ type }) => type === 'ack'));
  await s.close();
});

test('after the direct timeout, all indirect pings are sent at once', async () => {
  const s = await scene(5);
  const ping = untilPinged(s);
  s.cluster.runFor(490);
  assert.equal(requestsOf(s.helpers).length, 0);
  s.cluster.runFor(15);
  const requests = requestsOf(s.helpers);
  assert.equal(requests.length, 3);
  for (const request of requests) {
    assert.equal(request.seq, ping.seq);
    assert.equal(request.node, 'target');
    assert.deepEqual(request.target, hostToBytes('10.0.9.1'));
    assert.equal(request.port, 7946);
    assert.equal(request.wantsNack, true);
  }
  await s.close();
});

test('a relayed ack keeps the target alive', async () => {
  const s = await scene(3);
  const ping = untilPinged(s);
  s.cluster.runFor(700);
  s.helpers[0]!.send(s.node, { type: 'ack', seq: ping.seq, payload: NO_BYTES });
  s.cluster.runFor(400);
  assert.equal(s.node.member.member('target')?.state, 'alive');
  assert.equal(s.node.member.stats().counters['probes.failed'], undefined);
  await s.close();
});

test('a late direct ack counts only until the end of the interval', async () => {
  for (const [delayMs, state] of [
    [990, 'alive'],
    [1010, 'suspect'],
  ] as const) {
    const s = await scene(0);
    const ping = untilPinged(s);
    s.cluster.runFor(delayMs - 2);
    s.target.send(s.node, { type: 'ack', seq: ping.seq, payload: NO_BYTES });
    s.cluster.runFor(20);
    assert.equal(s.node.member.member('target')?.state, state, `${delayMs} ms`);
    await s.close();
  }
});

test('an unanswered probe ends in suspicion at the end of the interval', async () => {
  const s = await scene(3);
  untilPinged(s);
  const pingedAt = s.cluster.clock.now();
  assert.ok(s.cluster.runUntil(() => s.node.member.member('target')?.state === 'suspect', 5000));
  const took = s.cluster.clock.now() - pingedAt;
  assert.ok(Math.abs(took - 999) < 3, `${took} ms after the ping arrived`);
  await s.close();
});

test('health: each missing nack adds one to the score', async () => {
  for (const nacks of [0, 1, 2, 3]) {
    const s = await scene(3);
    const ping = untilPinged(s);
    s.cluster.runFor(600);
    for (const helper of s.helpers.slice(0, nacks)) {
      helper.send(s.node, { type: 'nack', seq: ping.seq });
    }
    assert.ok(s.cluster.runUntil(() => s.node.member.member('target')?.state === 'suspect', 2000));
    assert.equal(s.node.member.healthScore, 3 - nacks, `${nacks} nacks`);
    await s.close();
  }
});

test('health: a failed probe adds one when no helper can nack', async () => {
  const s = await scene(0);
  untilPinged(s);
  assert.ok(s.cluster.runUntil(() => s.node.member.member('target')?.state === 'suspect', 2000));
  assert.equal(s.node.member.healthScore, 1);
  await s.close();
});

test('health: no nack is requested or expected from helpers on old protocol versions', async () => {
  const s = await scene(2);
  for (const helper of s.helpers) {
    helper.send(
      s.node,
      helper.alive({ incarnation: 2, versions: Uint8Array.of(1, 3, 2, 0, 0, 0) }),
    );
  }
  untilPinged(s);
  assert.ok(s.cluster.runUntil(() => s.node.member.member('target')?.state === 'suspect', 2000));
  assert.ok(requestsOf(s.helpers).every(({ wantsNack }) => !wantsNack));
  assert.equal(s.node.member.healthScore, 1);
  await s.close();
});

test('health: a raised score slows the next probes, and each ack lowers it by one', async () => {
  const s = await scene(3);
  untilPinged(s);
  assert.ok(s.cluster.runUntil(() => s.node.member.healthScore === 3, 5000));
  s.target.answerPings();
  s.target.send(s.node, s.target.alive({ incarnation: 2 }));
  assert.ok(s.cluster.runUntil(() => s.node.member.healthScore === 0, 20_000));
  assert.ok(s.node.member.stats().counters['probes.stretched']! >= 3);
  await s.close();
});

test('with a score of one, a probe lasts two intervals', async () => {
  const s = await scene(0, { probe: { intervalMs: 1000, timeoutMs: 500, streamFallback: false } });
  const { name: node } = s.node.member;
  s.target.send(s.node, { type: 'suspect', node, incarnation: 1, from: 'target' });
  s.cluster.runFor(2);
  assert.equal(s.node.member.healthScore, 1);
  untilPinged(s);
  const pingedAt = s.cluster.clock.now();
  assert.ok(s.cluster.runUntil(() => s.node.member.member('target')?.state === 'suspect', 5000));
  assert.ok(Math.abs(s.cluster.clock.now() - pingedAt - 1999) < 3);
  await s.close();
});

slow('a stream ping keeps a member with blocked UDP alive, and warns once a minute', async () => {
  const cluster = new MemberCluster();
  const options = {
    gossip: { intervalMs: false as const },
    pushPull: { intervalMs: false as const },
  };
  const nodes = [await cluster.spawn(options), await cluster.spawn(options)] as const;
  await cluster.settle(nodes[1].member.join([nodes[0].host]));
  cluster.runFor(5000);
  const warnings: string[] = [];
  nodes[0].member.on('warning', ({ code }) => warnings.push(code));
  cluster.network.dropPacket = (_from, to) => to.host === nodes[1].host;
  cluster.runFor(50_000);
  assert.equal(nodes[0].member.member('n2')?.state, 'alive');
  assert.ok(nodes[0].member.stats().counters['probes.answeredByStream']! > 10);
  assert.deepEqual(warnings, ['WARN_UDP_BLOCKED']);
  assert.equal(nodes[0].member.healthScore, 0);
  await cluster.close();
});

slow('a slow member causes no firewall warning', async () => {
  const cluster = new MemberCluster();
  const [a, busy] = [await cluster.spawn(), await cluster.spawn()];
  await cluster.settle(busy.member.join([a.host]));
  const warnings: string[] = [];
  a.member.on('warning', ({ code }) => warnings.push(code));
  // Its UDP buffer overflows now and then, whereas TCP retransmits.
  cluster.network.dropPacket = (_from, to) =>
    to.host === busy.host && cluster.clock.now() % 15_000 < 4_000;
  cluster.runFor(120_000);
  assert.ok((a.member.stats().counters['probes.answeredByStream'] ?? 0) > 3);
  assert.deepEqual(warnings, []);
  await cluster.close();
});

slow(
  'a function can disable the stream fallback per member, and leaves it on if it throws',
  async () => {
    for (const [choice, suspects] of [
      [(name: string) => name !== 'n2', ['n2']],
      [() => true, []],
      [
        () => {
          throw new Error('no answer');
        },
        [],
      ],
    ] as [(name: string) => boolean, string[]][]) {
      const cluster = new MemberCluster();
      const a = await cluster.spawn({ ...QUIET, probe: { streamFallback: choice } });
      const others = [await cluster.spawn(QUIET), await cluster.spawn(QUIET)];
      for (const { member } of others) await cluster.settle(member.join([a.host]));
      cluster.runFor(3000);
      const seen: string[] = [];
      a.member.on('suspect', ({ name }) => seen.push(name));
      cluster.network.dropPacket = (_from, to) => to.host !== a.host;
      cluster.runFor(4000);
      assert.deepEqual(seen, suspects);
      assert.ok((a.member.stats().counters['probes.answeredByStream'] ?? 0) > 0);
      await cluster.close();
    }
  },
);

test('a member with blocked UDP is suspected if the fallback is off or streams are blocked too', async () => {
  for (const kind of ['off', 'cut'] as const) {
    const cluster = new MemberCluster();
    const options: MemberlistOptions = { ...QUIET, probe: { streamFallback: kind !== 'off' } };
    const [a, b] = [await cluster.spawn(options), await cluster.spawn(options)];
    await cluster.settle(b.member.join([a.host]));
    cluster.runFor(3000);
    cluster.network.dropPacket = (_from, to) => to.host === b.host;
    if (kind === 'cut') cluster.network.cut(a.host, b.host, 'oneWay');
    assert.ok(
      cluster.runUntil(() => a.member.member('n2')?.state === 'suspect', 5000),
      kind,
    );
    cluster.network.dropPacket = null;
    cluster.network.heal();
    await cluster.close();
  }
});

slow(
  'the stream fallback gets enough time even if the direct timeout is close to the interval',
  async () => {
    const cluster = new MemberCluster({ latencyMs: 40 });
    const options: MemberlistOptions = { ...QUIET, probe: { intervalMs: 500, timeoutMs: 450 } };
    const [a, b] = [await cluster.spawn(options), await cluster.spawn(options)];
    await cluster.settle(b.member.join([a.host]));
    cluster.runFor(3000);
    cluster.network.dropPacket = (_from, to) => to.host === b.host;
    cluster.runFor(20_000);
    assert.equal(
      a.member.member('n2')?.state,
      'alive',
      'four trips of 40 ms in the 50 that are left',
    );
    assert.ok(a.member.stats().counters['probes.answeredByStream']! > 5);
    await cluster.close();
  },
);

test('another process at the same address does not answer for the target', async () => {
  const cluster = new MemberCluster();
  const a = await cluster.spawn(QUIET);
  const b = await cluster.spawn(QUIET);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9', name: 'ghost' });
  raw.send(a, raw.alive({ node: 'ghost', address: hostToBytes(b.host) }));
  assert.ok(cluster.runUntil(() => a.member.member('ghost')?.state === 'suspect', 10_000));
  assert.ok(b.member.stats().counters['pings.wrongName']! > 0);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a ping to a suspect carries the suspicion and nothing else', async () => {
  const s = await scene(0);
  s.target.send(s.node, { type: 'suspect', node: 'target', incarnation: 1, from: 'x' });
  s.cluster.runFor(10);
  s.target.heard.length = 0;
  assert.ok(s.cluster.runUntil(() => s.target.heard.length > 0, 3000));
  const [ping, suspicion] = s.target.heard;
  assert.equal(ping?.type, 'ping');
  assert.deepEqual(suspicion, {
    type: 'suspect',
    node: 'target',
    incarnation: 1,
    from: s.node.member.name,
  });
  assert.equal(s.target.heard.length, 2);
  await s.close();
});

test('a failed probe accuses the incarnation it began with', async () => {
  const s = await scene(0);
  untilPinged(s);
  s.cluster.runFor(500);
  s.target.send(s.node, s.target.alive({ incarnation: 2 }));
  s.cluster.runFor(600);
  assert.equal(s.node.member.member('target')?.state, 'alive');
  await s.close();
});

test('probes never overlap, and a slowed probe causes no catch-up burst', async () => {
  const s = await scene(0, {
    probe: { intervalMs: 200, timeoutMs: 100 },
    suspicion: { mult: 100 },
  });
  s.cluster.runFor(18_000);
  const { counters } = s.node.member.stats();
  assert.equal(s.node.member.healthScore, 7);
  const pings = s.target.heard.filter(({ type }) => type === 'ping').length;
  assert.ok(pings >= 12 && pings <= 17, `${pings} pings: seven in 5.6 s, then 1.6 s each`);
  assert.equal(counters['probes.started'], pings);
  await s.close();
});

test('a local send failure falls back to indirect pings and does not improve local health', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn(QUIET);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9', name: 'helper' });
  raw.answerPings();
  // An IPv4 host cannot send to an IPv6 one.
  raw.send(node, raw.alive(), raw.alive({ node: 'v6', address: hostToBytes('2001:db8::1') }));
  assert.ok(cluster.runUntil(() => raw.heard.some(({ type }) => type === 'indirectPing'), 5000));
  const request = raw.heard.find(({ type }) => type === 'indirectPing') as IndirectPingMessage;
  assert.equal(request.target.length, 16);
  // Refuting an accusation worsens health, so that an improvement would show.
  const { name, incarnation } = node.member.localMember;
  raw.send(node, { type: 'suspect', node: name, incarnation, from: 'helper' });
  cluster.runFor(2);
  assert.equal(node.member.healthScore, 1);
  raw.send(node, { type: 'ack', seq: request.seq, payload: NO_BYTES });
  cluster.runFor(100);
  assert.equal(node.member.member('v6')?.state, 'alive');
  assert.equal(node.member.healthScore, 1);
  await cluster.close();
  await cluster.settle(raw.close());
});

/** Starts a real helper between a raw requester and a raw target. */
async function relay(cluster: MemberCluster): Promise<{
  helper: MemberNode;
  asker: RawPeer;
  target: RawPeer;
  ask: (o?: Partial<IndirectPingMessage>) => void;
}> {
  const helper = await cluster.spawn({ ...QUIET, probe: { intervalMs: false, timeoutMs: 500 } });
  const asker = await RawPeer.start(cluster, { host: '10.0.9.1', name: 'asker' });
  const target = await RawPeer.start(cluster, { host: '10.0.9.2', name: 'target' });
  const ask = (o: Partial<IndirectPingMessage> = {}): void => {
    asker.send(helper, {
      type: 'indirectPing',
      seq: 4242,
      node: 'target',
      target: hostToBytes('10.0.9.2'),
      port: 7946,
      wantsNack: true,
      sourceAddress: hostToBytes('10.0.9.1'),
      sourcePort: 7946,
      sourceNode: 'asker',
      ...o,
    });
  };
  return { helper, asker, target, ask };
}

test('a helper relays an ack with the original sequence number and sends no nack', async () => {
  const cluster = new MemberCluster();
  const { asker, target, ask } = await relay(cluster);
  target.answerPings();
  ask();
  cluster.runFor(1000);
  const answers = asker.heard.filter(({ type }) => type === 'ack' || type === 'nack');
  assert.deepEqual(answers, [{ type: 'ack', seq: 4242, payload: NO_BYTES }]);
  const ping = target.heard.find(({ type }) => type === 'ping') as PingMessage;
  assert.notEqual(ping.seq, 4242);
  assert.equal(ping.sourceNode, 'n1', 'the target answers to the helper');
  await cluster.close();
  await cluster.settle(Promise.all([asker.close(), target.close()]));
});

test('a helper nacks before the requester times out, and still relays a later ack', async () => {
  const cluster = new MemberCluster();
  const { asker, target, ask } = await relay(cluster);
  const start = cluster.clock.now();
  ask();
  assert.ok(cluster.runUntil(() => asker.heard.some(({ type }) => type === 'nack'), 1000));
  const took = cluster.clock.now() - start;
  assert.ok(took > 395 && took < 410, `${took} ms of the 500 that the asker waits`);
  const ping = target.heard.find(({ type }) => type === 'ping') as PingMessage;
  target.send({ host: '10.0.0.1' }, { type: 'ack', seq: ping.seq, payload: NO_BYTES });
  cluster.runFor(50);
  assert.ok(asker.heard.some(({ type }) => type === 'ack'));
  cluster.runFor(1000);
  assert.equal(asker.heard.filter(({ type }) => type === 'nack').length, 1);
  await cluster.close();
  await cluster.settle(Promise.all([asker.close(), target.close()]));
});

test('a helper that was not asked to nack stays silent', async () => {
  const cluster = new MemberCluster();
  const { asker, target, ask } = await relay(cluster);
  ask({ wantsNack: false });
  cluster.runFor(2000);
  assert.ok(!asker.heard.some(({ type }) => type === 'nack' || type === 'ack'));
  assert.ok(target.heard.some(({ type }) => type === 'ping'));
  await cluster.close();
  await cluster.settle(Promise.all([asker.close(), target.close()]));
});

test('a helper rejects invalid targets and caps concurrent relays', async () => {
  const cluster = new MemberCluster();
  const helper = await cluster.spawn({ ...QUIET, limits: { maxRelayedProbes: 5 } });
  const asker = await RawPeer.start(cluster, { host: '10.0.9.1', name: 'asker' });
  const request = (target: string, port: number): IndirectPingMessage => ({
    type: 'indirectPing',
    seq: 1,
    node: 'x',
    target: hostToBytes(target),
    port,
    wantsNack: true,
    sourceAddress: NO_BYTES,
    sourcePort: 0,
    sourceNode: '',
  });
  asker.send(helper, request('224.0.0.1', 1), request('0.0.0.0', 1), request('10.0.9.7', 0));
  for (let i = 0; i < 8; i += 1) asker.send(helper, request('10.0.9.7', 7946));
  cluster.runFor(10);
  const { counters } = helper.member.stats();
  assert.equal(counters['pings.badTarget'], 3);
  assert.equal(counters['pings.relayed'], 5);
  assert.equal(counters['pings.relayLimit'], 3);
  cluster.runFor(1000);
  asker.send(helper, request('10.0.9.7', 7946));
  cluster.runFor(10);
  assert.equal(helper.member.stats().counters['pings.relayed'], 6, 'they make room when they end');
  await cluster.close();
  await cluster.settle(asker.close());
});

test('an ack goes to the advertised endpoint of the sender if that is valid', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn(QUIET);
  const asker = await RawPeer.start(cluster, { host: '10.0.9.1' });
  const advertised = await RawPeer.start(cluster, { host: '10.0.9.2' });
  const ping = (seq: number, sourceAddress: Uint8Array, sourcePort: number): void => {
    asker.send(node, { type: 'ping', seq, node: '', sourceAddress, sourcePort, sourceNode: '' });
  };
  ping(1, hostToBytes('10.0.9.2'), 7946);
  ping(2, NO_BYTES, 0);
  ping(3, hostToBytes('224.0.0.1'), 7946);
  ping(4, hostToBytes('10.0.9.2'), 0);
  cluster.runFor(10);
  const acks = (peer: RawPeer): number[] =>
    peer.heard.flatMap((message) => (message.type === 'ack' ? [message.seq] : []));
  assert.deepEqual(acks(advertised), [1]);
  assert.deepEqual(acks(asker), [2, 3, 4]);
  await cluster.close();
  await cluster.settle(Promise.all([asker.close(), advertised.close()]));
});

test('each ping in a compound gets its own ack', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn(QUIET);
  const asker = await RawPeer.start(cluster, { host: '10.0.9.1' });
  const source = { sourceAddress: NO_BYTES, sourcePort: 0, sourceNode: '' };
  const pings = [7, 8, 9].map((seq) => ({ type: 'ping', seq, node: 'n1', ...source }) as const);
  asker.send(node, ...pings);
  cluster.runFor(10);
  const acks = asker.heard.flatMap((message) => (message.type === 'ack' ? [message.seq] : []));
  assert.deepEqual(acks, [7, 8, 9]);
  await cluster.close();
  await cluster.settle(asker.close());
});

test('departed members are reaped even with probing off', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn({
    ...QUIET,
    probe: { intervalMs: false },
    gossip: { intervalMs: false, toTheDeadMs: 5000 },
  });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.send(node, raw.alive(), { type: 'dead', node: 'raw', incarnation: 1, from: 'raw' });
  cluster.runFor(1000);
  assert.equal(node.member.member('raw')?.state, 'left');
  cluster.runFor(10_000);
  assert.equal(node.member.member('raw'), undefined);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('dead members are kept for a while, then reaped', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4);
  nodes[3]!.runtime.crash();
  const [first] = nodes as [MemberNode];
  assert.ok(cluster.runUntil(() => first.member.member('n4')?.state === 'dead', 60_000));
  cluster.runFor(29_000);
  assert.equal(first.member.member('n4')?.state, 'dead');
  assert.equal(first.member.nodes().length, 4);
  cluster.runFor(15_000);
  assert.equal(first.member.member('n4'), undefined);
  await cluster.close();
});

test('a failed probe of an old process does not count against its replacement', async () => {
  const { cluster, node, target, close } = await scene(0, { suspicion: { mult: 4 } });
  const second = await RawPeer.start(cluster, { host: '10.0.9.2', name: 'target' });
  second.answerPings();
  target.heard.length = 0;
  assert.ok(cluster.runUntil(() => target.heard.some(({ type }) => type === 'ping'), 5_000));
  target.send(node, { type: 'dead', node: 'target', incarnation: 1, from: 'other' });
  assert.ok(cluster.runUntil(() => node.member.memberCount === 1, 300));
  const suspicions: string[] = [];
  node.member.on('suspect', ({ host }) => suspicions.push(host));
  const address = hostToBytes('10.0.9.2');
  second.send(node, target.alive({ address, startId: Uint8Array.of(1, 2, 3, 4) }));
  cluster.runFor(1_500);
  assert.deepEqual(suspicions, []);
  assert.equal(node.member.stats().counters['probes.void'], 1);
  await cluster.settle(second.close());
  await close();
});

test('a suspect that has refuted is not accused again when its final ack is lost', async () => {
  const { cluster, node, target, close } = await scene(0, { suspicion: { mult: 4 } });
  target.answerPings();
  target.send(node, { type: 'suspect', node: 'target', incarnation: 1, from: 'other' });
  cluster.runFor(2_000);
  const asked = (): number => node.member.stats().counters['suspicions.asked'] ?? 0;
  assert.equal(asked(), 0);
  target.onMessage = null;
  assert.ok(cluster.runUntil(() => asked() === 1, 2_000));
  target.send(node, target.alive({ incarnation: 2 }));
  cluster.runFor(5);
  target.answerPings();
  target.heard.length = 0;
  cluster.runFor(1_500);
  const suspicions = target.heard.filter(
    (heard) => heard.type === 'suspect' && heard.incarnation > 1,
  );
  assert.deepEqual(suspicions, []);
  assert.equal(node.member.member('target')?.state, 'alive');
  await close();
});
