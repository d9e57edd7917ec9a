// Floods in virtual time. Input that is too frequent, too slow or too large hits a cap listed in
// docs/reference/limits.md while the cluster stays intact. These tests also cover what SECURITY.md says a peer
// with the key can still do.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { PacketMessage, PushPullNode } from '../../../src/codec/index.ts';
import { encodeCompound } from '../../../src/codec/index.ts';
import { expectedConfirmations, suspicionMinMs } from '../../../src/memberlist/members/formulas.ts';
import type { MemberlistLimits, MemberlistOptions } from '../../../src/memberlist/index.ts';
import { hostToBytes } from '../../../src/runtime/index.ts';
import { noise } from '../../codec/support.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

const KEY = new Uint8Array(32).fill(3);
const OTHER_KEY = new Uint8Array(32).fill(4);
const SEALED: MemberlistOptions = { encryption: { keys: [KEY] } };

/** Starts a cluster and records its warnings and any real member that is declared dead. */
async function watchedCluster(size: number, options: MemberlistOptions, seed = 1) {
  const cluster = new MemberCluster({ seed });
  const nodes = await cluster.spawnJoined(size, options);
  const lost: string[] = [];
  const warnings: string[] = [];
  const own = new Set(nodes.map(({ member }) => member.name));
  for (const { member } of nodes) {
    member.on('fail', ({ name }) => own.has(name) && lost.push(name));
    member.on('warning', ({ code }) => warnings.push(code));
  }
  const close = async (...peers: RawPeer[]): Promise<void> => {
    await cluster.close();
    for (const peer of peers) await cluster.settle(peer.close());
  };
  return { cluster, nodes, own, lost, warnings, close };
}

function limited(limits: Partial<MemberlistLimits>, options: MemberlistOptions = {}) {
  return { ...options, limits };
}

function counter(node: MemberNode, name: string): number {
  return node.member.stats().counters[name] ?? 0;
}

function isWhole(nodes: readonly MemberNode[], own: ReadonlySet<string>): boolean {
  return nodes.every(({ member }) => {
    const alive = member.members().filter(({ name, state }) => own.has(name) && state === 'alive');
    return alive.length === own.size;
  });
}

// @shows traffic-4
slow(
  'junk and foreign packets from many sources are counted, with at most 64 warnings a minute',
  async () => {
    const { cluster, nodes, own, lost, warnings, close } = await watchedCluster(4, SEALED);
    const peers: RawPeer[] = [];
    for (let i = 0; i < 100; i += 1) {
      const keys = i % 2 === 0 ? [OTHER_KEY] : [];
      peers.push(await RawPeer.start(cluster, { host: `10.9.0.${i + 1}`, keys }));
    }
    for (let round = 0; round < 50; round += 1) {
      for (const [i, peer] of peers.entries()) {
        const node = nodes[(round + i) % nodes.length]!;
        peer.sendBytes(node, noise(20 + (round % 30), round * 100 + i));
        peer.send(node, peer.alive({ node: `foreign-${i}` }));
      }
      cluster.runFor(200);
    }
    cluster.runFor(20_000);
    assert.deepEqual(lost, []);
    assert.ok(isWhole(nodes, own));
    assert.ok(warnings.length > 0 && warnings.length <= 64 * nodes.length, `${warnings.length}`);
    for (const node of nodes) {
      assert.equal(node.member.memberCount, 4);
      assert.ok(counter(node, 'packets.dropped.ERR_KEY_MISMATCH') > 100);
      assert.ok(counter(node, 'packets.dropped.ERR_NOT_SEALED') > 100);
    }
    await close(...peers);
  },
);

test('streams that an outsider holds open are evicted for members or time out', async () => {
  const options = limited({ maxInboundStreams: 16 }, SEALED);
  const { cluster, nodes, own, lost, close } = await watchedCluster(3, options);
  const [target] = nodes as [MemberNode];
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  let open = 0;
  const hold = (first: Uint8Array): void => {
    const connection = raw.transport.dial(
      { host: target.host, port: 7946 },
      { onData: () => undefined, onOpen: () => (open += 1), onClose: () => (open -= 1) },
    );
    if (first.length > 0) connection.write(first);
  };
  const beginning = Uint8Array.of(0x0a, 0xe2, ...noise(16), 0, 0, 4, 0);
  for (let i = 0; i < 40; i += 1) {
    hold(i % 2 === 0 ? new Uint8Array(0) : beginning);
    cluster.runFor(20);
  }
  assert.ok(open <= 15, `${open} streams are open`);
  assert.ok(counter(target, 'streams.rejected.crowded') >= 25);
  const late = await cluster.spawn(options);
  assert.equal(await cluster.settle(late.member.join([target.host])), 1);
  cluster.runFor(11_000);
  assert.ok(open <= 0, `${open} streams are still open`);
  assert.deepEqual(lost, []);
  assert.ok(isWhole(nodes, own));
  await close(raw);
});

test('the oldest unauthenticated stream is evicted first, even if it has just sent bytes', async () => {
  const { cluster, nodes, close } = await watchedCluster(
    1,
    limited({ maxInboundStreams: 16 }, SEALED),
  );
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  const closed: number[] = [];
  const hold = (id: number) => {
    const connection = raw.transport.dial(
      { host: nodes[0]!.host, port: 7946 },
      { onData: () => undefined, onClose: () => closed.push(id) },
    );
    cluster.runFor(20);
    return connection;
  };
  const [oldest] = Array.from({ length: 10 }, (_, id) => hold(id));
  oldest!.write(Uint8Array.of(0x0a, 0xe2));
  cluster.runFor(20);
  assert.equal(closed.length, 0);
  for (let id = 10; id < 20; id += 1) hold(id);
  assert.deepEqual(closed.slice(0, 4), [0, 1, 2, 3]);
  await close(raw);
});

for (const [type, mebibytes, atLeastMs, belowMs] of [
  ['pushPull', 2, 12_000, 12_100],
  ['user', 1, 311_000, 311_100],
  ['user', 6, 316_000, 316_100],
] as const) {
  slow(
    `${mebibytes} MiB of a ${type} message extend the timeout of its stream to ${atLeastMs} ms`,
    async () => {
      const { cluster, nodes, close } = await watchedCluster(1, {});
      const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
      const bytes = noise(mebibytes * 1_048_576);
      const message =
        type === 'user'
          ? { type, payload: bytes }
          : { type, join: false, nodes: [], userState: bytes };
      const startedAt = cluster.clock.now();
      let openMs = 0;
      let whole: Uint8Array = new Uint8Array(0);
      const connection = raw.dial(
        nodes[0]!,
        (sealer) => {
          whole = raw.seal(sealer, message);
          connection.write(whole.subarray(0, -60));
        },
        { onClose: () => (openMs = cluster.clock.now() - startedAt) },
      );
      cluster.runFor(50);
      for (let at = -60; at < -1 && openMs === 0; at += 1) {
        connection.write(whole.subarray(at, at + 1));
        cluster.runFor(6_000);
      }
      assert.ok(openMs >= atLeastMs && openMs < belowMs, `${openMs} ms`);
      await close(raw);
    },
  );
}

test('a trickling stream is dropped at its timeout', async () => {
  const { cluster, nodes, lost, close } = await watchedCluster(2, {});
  const [target] = nodes as [MemberNode];
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  let closedAt = 0;
  const connection = raw.transport.dial(
    { host: target.host, port: 7946 },
    { onData: () => undefined, onClose: () => (closedAt = cluster.clock.now()) },
  );
  const startedAt = cluster.clock.now();
  connection.write(Uint8Array.of(0x0e, 0, 0, 0x40, 0, 0));
  for (let i = 0; i < 60 && closedAt === 0; i += 1) {
    connection.write(Uint8Array.of(i));
    cluster.runFor(500);
  }
  assert.ok(closedAt - startedAt >= 10_000 && closedAt - startedAt < 10_600);
  assert.equal(counter(target, 'streams.rejected.slow'), 1);
  assert.deepEqual(lost, []);
  await close(raw);
});

// @shows malicious-2
slow('phantom members fill the table to its cap, and a crash is still detected', async () => {
  const options = limited({ maxMembers: 64 });
  const { cluster, nodes, own, lost, close } = await watchedCluster(5, options);
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  for (let i = 0; i < 2000; i += 1) {
    const address = Uint8Array.of(10, 99, i >>> 8, i & 255);
    raw.send(nodes[i % 5]!, raw.alive({ node: `phantom-${i}`, address }));
    if (i % 20 === 0) cluster.runFor(50);
  }
  for (const node of nodes) {
    assert.equal(node.member.stats().knownNodes, 64);
    assert.ok(counter(node, 'claims.refused.limit') > 100);
  }
  assert.deepEqual(lost, []);
  assert.ok(isWhole(nodes, own));
  const victim = nodes[4]!;
  victim.runtime.crash();
  const others = nodes.slice(0, 4);
  const isFound = (): boolean =>
    others.every(({ member }) => member.member(victim.member.name)?.state !== 'alive');
  // Detection is slow: the phantoms use up probe turns, and their silence worsens local health.
  assert.ok(cluster.runUntil(isFound, 600_000));
  own.delete(victim.member.name);
  cluster.runFor(120_000);
  assert.ok(isWhole(others, own));
  await close(raw);
});

test('phantom members lengthen a suspicion only logarithmically, up to the member cap', () => {
  const suspicionMs = (memberCount: number): number =>
    suspicionMinMs({ mult: 4, memberCount, probeIntervalMs: 1000 });
  assert.equal(suspicionMs(5), 4000);
  assert.ok(suspicionMs(65_536) < 19_300 && suspicionMs(65_536) > 19_000);
  assert.equal(expectedConfirmations(4, 65_536), expectedConfirmations(4, 5));
});

slow('members refute a flood of accusations from a key holder, and none fails', async () => {
  const { cluster, nodes, own, lost, close } = await watchedCluster(5, SEALED);
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1', keys: [KEY] });
  for (let round = 0; round < 300; round += 1) {
    const storm = nodes.flatMap(({ member }): PacketMessage[] =>
      ['accuser-1', 'accuser-2', 'accuser-3'].map((from) => {
        return { type: 'suspect', node: member.name, from, incarnation: 1 + (round >> 2) };
      }),
    );
    const parts = storm.map((claim) => raw.wire.encodePacketMessage(claim));
    for (const node of nodes) raw.sendMessage(node, encodeCompound(parts));
    cluster.runFor(100);
  }
  cluster.runFor(30_000);
  assert.deepEqual(lost, []);
  assert.ok(isWhole(nodes, own));
  for (const node of nodes) {
    assert.ok(counter(node, 'refutations') > 10);
    assert.ok(node.member.stats().queuedBroadcasts <= 10);
    assert.ok(node.member.healthScore <= 7);
  }
  await close(raw);
});

// @shows malicious-1
slow('live members refute false dead messages from a key holder', async () => {
  const { cluster, nodes, own, close } = await watchedCluster(4, SEALED);
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1', keys: [KEY] });
  for (let round = 0; round < 20; round += 1) {
    for (const node of nodes) {
      for (const { member } of nodes) {
        const incarnation = 1 + 2 * round;
        raw.send(node, { type: 'dead', node: member.name, from: 'accuser', incarnation });
      }
    }
    cluster.runFor(500);
  }
  assert.ok(cluster.runUntil(() => isWhole(nodes, own), 30_000));
  await close(raw);
});

slow('a relay sends fewer bytes to an unlisted address than it receives', async () => {
  const options = limited({ maxRelayedProbes: 100 });
  const { cluster, nodes, own, lost, close } = await watchedCluster(3, options);
  const [relay] = nodes as [MemberNode];
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  const victim = await RawPeer.start(cluster, { host: '10.8.0.1', name: 'victim' });
  const bytes = { toRelay: 0, toVictim: 0 };
  cluster.network.onPacket = (from, to, datagram) => {
    if (from.host === '10.9.0.1') bytes.toRelay += datagram.length;
    else if (to.host === '10.8.0.1') bytes.toVictim += datagram.length;
  };
  const target = hostToBytes('10.8.0.1');
  const noSource = { sourceAddress: new Uint8Array(0), sourcePort: 0, sourceNode: '' };
  const forged = { sourceAddress: target, sourcePort: 7946, sourceNode: 'n2' };
  for (let seq = 0; seq < 2000; seq += 1) {
    // Keep broadcasts queued for piggybacking.
    if (seq % 50 === 0) raw.send(relay, raw.alive({ node: `phantom-${seq}` }));
    raw.send(relay, {
      ...{ type: 'indirectPing', seq, node: 'victim', target, port: 7946, wantsNack: false },
      ...noSource,
    });
    raw.send(relay, { type: 'ping', seq, node: relay.member.name, ...forged });
    if (seq % 10 === 0) cluster.runFor(10);
  }
  cluster.runFor(2000);
  assert.ok(bytes.toVictim < bytes.toRelay, `${bytes.toVictim} of ${bytes.toRelay}`);
  assert.ok(counter(relay, 'pings.relayLimit') > 0);
  assert.deepEqual(lost, []);
  assert.ok(isWhole(nodes, own));
  await close(raw, victim);
});

test('answers to an invented member carry gossip, in one packet per ping', async () => {
  const { cluster, nodes, close } = await watchedCluster(1, {
    probe: { intervalMs: false },
    gossip: { intervalMs: false },
  });
  const [relay] = nodes as [MemberNode];
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  const address = hostToBytes('10.8.0.1');
  const bytes = { toRelay: 0, toVictim: 0 };
  let answers = 0;
  cluster.network.onPacket = (_from, to, { length }) => {
    if (to.host === relay.host) bytes.toRelay += length;
    if (to.host !== '10.8.0.1') return;
    bytes.toVictim += length;
    answers += 1;
    assert.ok(length <= 1400);
  };
  const invented = { node: 'victim', address, metadata: noise(500) };
  const forged = { sourceAddress: address, sourcePort: 7946, sourceNode: 'victim' };
  for (let seq = 0; seq < 200; seq += 1) {
    if (seq % 4 === 0) raw.send(relay, raw.alive({ ...invented, incarnation: seq + 1 }));
    raw.send(relay, { type: 'ping', seq, node: relay.member.name, ...forged });
    cluster.runFor(10);
  }
  assert.equal(answers, 200);
  assert.ok(bytes.toVictim > 2 * bytes.toRelay, `${bytes.toVictim} of ${bytes.toRelay}`);
  await close(raw);
});

test('concurrent relayed probes are capped', async () => {
  const { cluster, nodes, close } = await watchedCluster(2, limited({ maxRelayedProbes: 5 }));
  const [relay] = nodes as [MemberNode];
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  const target = Uint8Array.of(10, 77, 0, 1);
  const noSource = { sourceAddress: new Uint8Array(0), sourcePort: 0, sourceNode: '' };
  for (let seq = 0; seq < 50; seq += 1) {
    raw.send(relay, {
      ...{ type: 'indirectPing', seq, node: 'nobody', target, port: 7946, wantsNack: false },
      ...noSource,
    });
  }
  cluster.runFor(50);
  assert.equal(counter(relay, 'pings.relayed'), 5);
  assert.equal(counter(relay, 'pings.relayLimit'), 45);
  await close(raw);
});

test('only eight pings per packet are answered, but all piggybacked gossip is read', async () => {
  const { cluster, nodes, close } = await watchedCluster(2, {});
  const [target] = nodes as [MemberNode];
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  const ping = (seq: number): PacketMessage => ({
    ...{ type: 'ping', seq, node: target.member.name },
    ...{ sourceAddress: new Uint8Array(0), sourcePort: 0, sourceNode: '' },
  });
  const before = counter(target, 'pings.answered');
  raw.send(target, ...Array.from({ length: 200 }, (_, seq) => ping(seq)));
  cluster.runFor(10);
  assert.equal(counter(target, 'pings.answered') - before, 8);
  const news = Array.from({ length: 200 }, (_, at) => raw.alive({ node: `phantom-${at}` }));
  raw.send(target, ping(1), ...news);
  cluster.runFor(10);
  assert.equal(target.member.memberCount, 202);
  await close(raw);
});

function phantoms(raw: RawPeer, count: number): PushPullNode[] {
  return Array.from({ length: count }, (_, i) => {
    const address = Uint8Array.of(10, 99, i >>> 8, i & 255);
    return raw.node({ name: `phantom-${i}`, address });
  });
}

slow(
  'a huge push/pull is merged in slices up to the cap, or rejected if it has too many records',
  async () => {
    const { cluster, nodes, own, lost, close } = await watchedCluster(
      3,
      limited({ maxMembers: 3000 }),
    );
    const [target] = nodes as [MemberNode];
    const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
    const slicesBefore = counter(target, 'pushPulls.slices');
    const answer = await cluster.settle(raw.request(target, raw.pushPull(phantoms(raw, 6000))));
    assert.equal(answer?.type, 'pushPull');
    cluster.runFor(1000);
    assert.equal(target.member.stats().knownNodes, 3000);
    // The members' own exchanges may add a slice or two.
    const slices = counter(target, 'pushPulls.slices') - slicesBefore - Math.ceil(6000 / 128);
    assert.ok(slices >= 0 && slices <= 2, `${slices} more than expected`);
    const refused = await cluster.settle(
      raw.request(target, raw.pushPull(phantoms(raw, 6001))).catch(() => null),
    );
    assert.notEqual(refused?.type, 'pushPull');
    assert.equal(counter(target, 'streams.rejected.ERR_CODEC_LIMIT'), 1);
    assert.deepEqual(lost, []);
    assert.ok(isWhole(nodes, own));
    await close(raw);
  },
);

slow(
  'push/pulls above the concurrency limit, which includes merging, are rejected as busy',
  async () => {
    const { cluster, nodes, own, lost, close } = await watchedCluster(
      3,
      limited({ maxConcurrentPushPulls: 4 }),
    );
    const [target] = nodes as [MemberNode];
    const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
    const requests = Array.from({ length: 40 }, () => {
      return raw.request(target, raw.pushPull(phantoms(raw, 500), false));
    });
    const answers = await cluster.settle(Promise.all(requests));
    const busy = answers.filter((answer) => answer?.type === 'error' && answer.reason === 'busy');
    assert.ok(busy.length > 0 && busy.length < 40, `${busy.length} were refused`);
    assert.equal(counter(target, 'pushPulls.refused'), busy.length);
    cluster.runFor(1000);
    const afterwards = await cluster.settle(raw.request(target, raw.pushPull([], false)));
    assert.equal(afterwards?.type, 'pushPull');
    assert.deepEqual(lost, []);
    assert.ok(isWhole(nodes, own));
    await close(raw);
  },
);

slow('concurrent requests buffer at most four times the maximum message size', async () => {
  const options = limited({ maxStreamMessageBytes: 1_048_576 });
  const { cluster, nodes, own, lost, close } = await watchedCluster(3, options);
  const [target] = nodes as [MemberNode];
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  const message = { type: 'user', payload: noise(1_040_000) } as const;
  let closed = 0;
  for (let i = 0; i < 12; i += 1) {
    raw.dial(target, (sealer, it) => it.write(raw.seal(sealer, message).subarray(0, -1)), {
      onClose: () => (closed += 1),
    });
    cluster.runFor(50);
  }
  cluster.runFor(1000);
  assert.equal(counter(target, 'streams.rejected.memory'), 8);
  assert.equal(closed, 8);
  cluster.runFor(15_000);
  assert.equal(closed, 12);
  assert.equal((await cluster.settle(raw.request(target, raw.pushPull([]))))?.type, 'pushPull');
  assert.deepEqual(lost, []);
  assert.ok(isWhole(nodes, own));
  await close(raw);
});

// @shows malicious-2
slow('a gossip flood fills the queue to its cap, and the cluster stays intact', async () => {
  const options = limited({ maxQueuedBroadcasts: 64, maxMembers: 5000 });
  const { cluster, nodes, own, lost, close } = await watchedCluster(4, options);
  const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
  let most = 0;
  for (let i = 0; i < 3000; i += 1) {
    const address = Uint8Array.of(10, 99, i >>> 8, i & 255);
    raw.send(nodes[i % 4]!, raw.alive({ node: `phantom-${i}`, address }));
    if (i % 100 !== 0) continue;
    cluster.runFor(2);
    most = Math.max(most, ...nodes.map(({ member }) => member.stats().queuedBroadcasts));
  }
  assert.equal(most, 64);
  cluster.runFor(5000);
  assert.deepEqual(lost, []);
  assert.ok(isWhole(nodes, own));
  await close(raw);
});
