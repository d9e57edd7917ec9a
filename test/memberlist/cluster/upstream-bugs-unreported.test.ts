import assert from 'node:assert/strict';
import { test } from 'node:test';

import { sealEnvelope } from '../../../src/codec/ciphers/aes-gcm.ts';
import {
  createWire,
  encodeCompound,
  Keyring,
  MESSAGE_TYPE,
  wireKeyLengths,
} from '../../../src/codec/index.ts';
import { BroadcastQueue } from '../../../src/memberlist/queues/broadcast-queue.ts';
import { resolveMemberlistConfig } from '../../../src/memberlist/index.ts';
import { MAX_INCARNATION } from '../../../src/memberlist/members/precedence.ts';
import { hostToBytes, SeededRandom } from '../../../src/runtime/index.ts';
import { seededEntropy } from '../../../src/simulator/index.ts';
import { compressMessage } from '../../../testkit/peers/compress.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { ClaimsBench, suspect } from '../../support/claims-bench.ts';
import { slow } from '../../support/slow.ts';

/*
 * Bugs found by reading and measuring Go's memberlist. Each test shows that this library avoids one.
 *
 * Covered in other files:
 *
 *   other junk causes no crash                        junk.test.ts
 *   inflated stream size is limited                   codec/protobuf-wire/stream.test.ts, codec/memberlist-wire/stream.test.ts
 *   checksum and lengths count in the packet budget   packet-sender.test.ts
 */

const KEY = new Uint8Array(32).fill(3);

test('nacks arrive before the probe deadline, so a dead member does not hurt local health', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(6);
  const watchers = nodes.slice(0, 5).map(({ member }) => member);
  nodes[5]!.runtime.crash();
  let worst = 0;
  const isSuspect = (): boolean => {
    for (const { healthScore } of watchers) worst = Math.max(worst, healthScore);
    return watchers.every((member) => member.member('n6')?.state === 'dead');
  };
  assert.ok(cluster.runUntil(isSuspect, 60_000));
  assert.equal(worst, 0);
  await cluster.close();
});

slow('members started together do not probe together', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(8);
  cluster.runFor(20_000); // let gossip finish, so that each ping directly follows its checksum
  const start = cluster.clock.now();
  const phases = new Map<string, number>();
  cluster.network.onPacket = (from, _to, bytes) => {
    if (bytes[5] !== MESSAGE_TYPE.ping || phases.has(from.host)) return;
    phases.set(from.host, cluster.clock.now() - start);
  };
  cluster.runFor(1_000);
  assert.equal(phases.size, nodes.length);
  const tenths = new Set([...phases.values()].map((phase) => Math.floor(phase / 100)));
  assert.ok(tenths.size >= 4, [...phases.values()].join(' '));
  await cluster.close();
});

test('a refutation replaces older queued claims about the local node', () => {
  const bench = new ClaimsBench();
  bench.claims.announce(new Uint8Array(0));
  bench.claims.suspect(suspect('me', 2));
  bench.claims.suspect(suspect('me', 7));
  assert.deepEqual(bench.queued(), ['alive me 8']);
});

slow(
  'a forged accusation at the maximum incarnation does not exclude a member permanently',
  async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(4);
    const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
    const codes: string[] = [];
    nodes[1]!.member.on('warning', ({ code }) => codes.push(code));
    raw.send(nodes[0]!, suspect('n2', MAX_INCARNATION, 'n3'));
    assert.ok(cluster.runUntil(() => nodes[0]!.member.member('n2')?.state === 'dead', 60_000));
    assert.ok(codes.includes('WARN_INCARNATION_EXHAUSTED'));
    const isBack = (): boolean => nodes.every(({ member }) => member.memberCount === 4);
    assert.ok(cluster.runUntil(isBack, 600_000), 'once the others have forgotten the number');
    await cluster.close();
    await cluster.settle(raw.close());
  },
);

test('every plaintext packet has a checksum, including pings and acks', async () => {
  const cluster = new MemberCluster();
  const first: (number | undefined)[] = [];
  cluster.network.onPacket = (_from, _to, bytes) => first.push(bytes[0]);
  await cluster.spawnJoined(3);
  cluster.runFor(5_000);
  assert.ok(first.length > 20);
  assert.deepEqual(new Set(first), new Set([MESSAGE_TYPE.checksum]));
  await cluster.close();
});

slow('byte counters match the bytes on the network', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(3, { encryption: { keys: [KEY] }, label: 'cluster' });
  cluster.runFor(60_000);
  const sum = (name: string): number =>
    nodes.reduce((total, { member }) => total + (member.stats().counters[name] ?? 0), 0);
  const network = cluster.network.counters();
  assert.equal(sum('packets.sentBytes'), network['packets.bytes']);
  assert.equal(sum('streams.sentBytes'), network['streams.bytes']);
  assert.equal(sum('streams.receivedBytes'), network['streams.bytes']);
  await cluster.close();
});

test('an empty keyring, pruning an unused queue and leave after close do not crash', async () => {
  const cluster = new MemberCluster();
  const plain = await cluster.spawn();
  const sealed = await RawPeer.start(cluster, { host: '10.0.9.9', keys: [KEY] });
  sealed.send(plain, sealed.alive());
  const refused = await cluster.settle(sealed.request(plain, sealed.pushPull()).catch(() => null));
  assert.ok(refused === null || refused.type === 'error');
  assert.deepEqual(plain.member.keyring.list(), []);
  assert.throws(() => plain.member.keyring.use(KEY), { code: 'ERR_KEY_UNKNOWN' });
  const queue = new BroadcastQueue({ nodeCount: () => 3, retransmitMult: 4 });
  queue.prune(5);
  queue.clear();
  assert.equal(queue.length, 0);
  await cluster.settle(plain.member.close());
  await assert.rejects(plain.member.leave(), { code: 'ERR_CLOSED' });
  await cluster.settle(sealed.close());
});

test('plaintext streams have a total size limit, and compounds have a depth limit', async () => {
  const cluster = new MemberCluster();
  let heard = 0;
  const delegates = { user: { onUserMessage: () => (heard += 1) } };
  const limits = { maxStreamMessageBytes: 100_000 };
  const node = await cluster.spawn({ limits }, { delegates });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const payload = new Uint8Array(100_001);
  const reply = await cluster.settle(raw.request(node, { type: 'user', payload }));
  assert.equal(reply?.type, 'error');
  assert.equal(node.member.stats().counters['streams.rejected.ERR_CODEC_LIMIT'], 1);
  let nested: Uint8Array = Uint8Array.of(MESSAGE_TYPE.user);
  for (let depth = 0; depth < 60; depth += 1) nested = encodeCompound([nested]);
  raw.sendMessage(node, nested);
  cluster.runFor(5);
  assert.equal(heard, 0);
  assert.equal(node.member.stats().counters['packets.dropped.ERR_CODEC_LIMIT'], 1);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('acks go only to unicast addresses, and sequence numbers start at random', async () => {
  const cluster = new MemberCluster();
  const { member, host } = await cluster.spawn();
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const targets = new Set<string>();
  cluster.network.onPacket = (from, to) => {
    if (from.host === host) targets.add(to.host);
  };
  for (const source of ['255.255.255.255', '224.0.0.1', '0.0.0.0', 'ff02::1', '::']) {
    const origin = { sourceAddress: hostToBytes(source), sourcePort: 7946, sourceNode: 'x' };
    raw.send({ host }, { type: 'ping', seq: 1, node: member.name, ...origin });
  }
  cluster.runFor(10);
  assert.deepEqual([...targets], [raw.address.host]);
  await cluster.close();
  await cluster.settle(raw.close());
  const firstNumbers = new Set<number>();
  for (let seed = 1; seed <= 5; seed += 1) {
    const other = new MemberCluster({ seed });
    const node = await other.spawn();
    const peer = await RawPeer.start(other, { host: '10.0.9.9' });
    await other.settle(peer.request(node, peer.pushPull()));
    other.runUntil(() => peer.heard.some(({ type }) => type === 'ping'), 5_000);
    for (const message of peer.heard) if (message.type === 'ping') firstNumbers.add(message.seq);
    await other.close();
    await other.settle(peer.close());
  }
  assert.ok(firstNumbers.size >= 5);
  assert.ok([...firstNumbers].every((seq) => seq > 1_000));
});

test('two consecutive updates both resolve', async () => {
  const cluster = new MemberCluster();
  let count = 0;
  const delegates = { user: { localMetadata: () => Uint8Array.of((count += 1)) } };
  const node = await cluster.spawn({}, { delegates });
  await cluster.spawn();
  await cluster.settle(node.member.join(['10.0.0.2']));
  await cluster.settle(Promise.all([node.member.updateNode(), node.member.updateNode()]));
  assert.equal(count, 3);
  await cluster.close();
});

test('awareness.maxMult rejects zero, and a value of one disables scaling', async () => {
  assert.throws(() => resolveMemberlistConfig({ awareness: { maxMult: 0 } }), {
    code: 'ERR_CONFIG_INVALID',
  });
  const bench = new ClaimsBench({ awareness: { maxMult: 1 } });
  bench.claims.suspect(suspect('me', 5));
  assert.equal(bench.parts.awareness.score, 0);
});

test('a join with the wrong label reports the reason', async () => {
  const cluster = new MemberCluster();
  await cluster.spawn({ label: 'blue' });
  const red = await cluster.spawn({ label: 'red' });
  await assert.rejects(cluster.settle(red.member.join(['10.0.0.1'])), (error: Error) => {
    assert.match(error.message, /10\.0\.0\.1:7946 uses another label/);
    return true;
  });
  await cluster.close();
});

test('bad padding in an authentic envelope is dropped, and later packets are processed', async () => {
  const cluster = new MemberCluster();
  const key = new Uint8Array(16).fill(5);
  const node = await cluster.spawn({ wire: 'memberlist', encryption: { keys: [key] } });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const wire = createWire('memberlist', {
    keyring: new Keyring([key], wireKeyLengths('memberlist')),
    label: new Uint8Array(0),
    entropy: seededEntropy(new SeededRandom(1)),
    verifyIncoming: true,
    verifyOutgoing: true,
    compression: false,
  });
  const seal = (plaintext: Uint8Array, nonce: number): Uint8Array => {
    const secret = { key, nonce: new Uint8Array(12).fill(nonce), bound: new Uint8Array(0) };
    const sealed = sealEnvelope(1, plaintext, secret);
    sealed[0] = 0; // version 0 means padded; nothing else differs
    return sealed;
  };
  // Not a 16-byte block, no padding, padding longer than the data, and only padding.
  const bad = [
    new Uint8Array(0),
    new Uint8Array(15).fill(15),
    new Uint8Array(16),
    new Uint8Array(16).fill(17),
    new Uint8Array(32).fill(255),
    new Uint8Array(16).fill(16),
  ];
  for (const [at, plaintext] of bad.entries()) raw.sendBytes(node, seal(plaintext, at));
  const accusation = suspect(node.member.name, 9);
  raw.sendBytes(node, wire.packets.seal(wire.encodePacketMessage(accusation)));
  cluster.runFor(10);
  const { counters } = node.member.stats();
  const dropped = Object.entries(counters).filter(([name]) => name.startsWith('packets.dropped.'));
  assert.equal(
    dropped.reduce((sum, [, count]) => sum + count, 0),
    bad.length,
  );
  assert.equal(counters['packets.dropped.ERR_INTERNAL'], undefined);
  assert.equal(node.member.localMember.incarnation, 10, 'it refuted what came after');
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a packet inflates to at most 1 MiB in total across all its parts', async () => {
  const cluster = new MemberCluster();
  const heard: number[] = [];
  const delegates = { user: { onUserMessage: (bytes: Uint8Array) => heard.push(bytes.length) } };
  const node = await cluster.spawn({ wire: 'memberlist' }, { delegates });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const message = (bytes: number): Uint8Array => {
    return compressMessage(new Uint8Array(bytes).fill(MESSAGE_TYPE.user));
  };
  const bomb = message(1_048_577);
  raw.sendBytes(node, bomb);
  raw.sendBytes(node, encodeCompound([message(500_000), message(500_000), message(500_000)]));
  raw.sendBytes(node, message(1_048_576));
  cluster.runFor(50);
  assert.ok(bomb.length < 2_500, 'it fits into a packet');
  assert.deepEqual(heard, [499_999, 499_999, 1_048_575]);
  assert.equal(node.member.stats().counters['packets.dropped.ERR_CODEC_LIMIT'], 2);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a stream that is empty after decryption or decompression is rejected', async () => {
  const cluster = new MemberCluster();
  const key = new Uint8Array(16).fill(5);
  const sealed = await cluster.spawn({ wire: 'memberlist', encryption: { keys: [key] } });
  const plain = await cluster.spawn({ wire: 'memberlist' });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const frame = Uint8Array.of(10, 0, 0, 0, 29); // type byte and length of an empty envelope
  const secret = { key, nonce: new Uint8Array(12).fill(1), bound: frame };
  const empty = sealEnvelope(1, new Uint8Array(0), secret);
  assert.equal(empty.length, 29);
  await cluster.settle(raw.dialBytes(sealed, Uint8Array.of(...frame, ...empty)));
  await cluster.settle(raw.dialBytes(plain, compressMessage(new Uint8Array(0))));
  for (const { member } of [sealed, plain]) {
    const { counters } = member.stats();
    const names = Object.keys(counters).filter((name) => name.startsWith('streams.rejected.'));
    assert.equal(names.length, 1, JSON.stringify(counters));
    assert.match(names[0] as string, /ERR_CODEC_/);
  }
  await cluster.close();
  await cluster.settle(raw.close());
});

test('an empty list of allowed networks is rejected as ambiguous', () => {
  assert.throws(() => resolveMemberlistConfig({ allowedNetworks: [] }), {
    code: 'ERR_CONFIG_INVALID',
  });
  assert.equal(resolveMemberlistConfig({}).allowedNetworks, null, 'left out it means all');
});

// @follows WARN_INCARNATION_EXHAUSTED
slow('after such an accusation, the advised change of key stops further ones', async () => {
  const [old, next] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)];
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4, { encryption: { keys: [old] } });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9', keys: [old] });
  const told: string[] = [];
  nodes[1]!.member.on('warning', ({ code, message }) => told.push(`${code} ${message}`));
  const accuse = (): void => raw.send(nodes[0]!, suspect('n2', MAX_INCARNATION, 'n3'));
  const isWhole = (): boolean => nodes.every(({ member }) => member.memberCount === 4);
  accuse();
  assert.ok(cluster.runUntil(() => !isWhole(), 60_000));
  assert.match(told.join(), /WARN_INCARNATION_EXHAUSTED .*have forgotten.*replace the cluster key/);
  for (const step of ['add', 'use'] as const)
    for (const { member } of nodes) member.keyring[step](next);
  assert.ok(cluster.runUntil(isWhole, 600_000));
  for (const { member } of nodes) member.keyring.remove(old);
  accuse();
  assert.ok(!cluster.runUntil(() => !isWhole(), 60_000));
  await cluster.close();
  await cluster.settle(raw.close());
});
