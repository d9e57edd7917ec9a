import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { GossipError, SeededRandom } from '../../../src/runtime/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

const KEY = new Uint8Array(32).fill(3);

async function pair(
  cluster: MemberCluster,
  options: MemberlistOptions = {},
): Promise<{ a: MemberNode; b: MemberNode; heard: Uint8Array[] }> {
  const heard: Uint8Array[] = [];
  const delegates = { user: { onUserMessage: (message: Uint8Array) => heard.push(message) } };
  const a = await cluster.spawn(options);
  const b = await cluster.spawn(options, { delegates });
  await cluster.settle(b.member.join([a.host]));
  cluster.runFor(2000);
  return { a, b, heard };
}

test('a best-effort message of packetRoomBytes fills a packet, and one more byte is rejected', async () => {
  const clusters: MemberlistOptions[] = [
    {},
    { label: 'abc' },
    { encryption: { keys: [KEY] } },
    { maxPacketBytes: 600, encryption: { keys: [KEY] }, label: 'x' },
  ];
  for (const options of clusters) {
    const cluster = new MemberCluster();
    const { a, heard } = await pair(cluster, options);
    const maxBytes = options.maxPacketBytes ?? 1400;
    const sizes: number[] = [];
    cluster.network.onPacket = (_from, _to, bytes) => sizes.push(bytes.length);
    const room = a.member.packetRoomBytes();
    a.member.sendBestEffort('n2', new Uint8Array(room).fill(9));
    assert.deepEqual(sizes, [maxBytes]);
    cluster.runFor(5);
    assert.deepEqual(heard, [new Uint8Array(room).fill(9)]);
    assert.throws(
      () => a.member.sendBestEffort('n2', new Uint8Array(room + 1)),
      (error: unknown) => {
        assert.ok(error instanceof GossipError);
        assert.equal(error.code, 'ERR_PACKET_TOO_LARGE');
        assert.equal(error.fields['sizeBytes'], maxBytes + 1);
        assert.equal(error.fields['limitBytes'], maxBytes);
        return true;
      },
    );
    await cluster.close();
  }
});

test('packetRoomBytes shrinks when the first key turns encryption on', async () => {
  const cluster = new MemberCluster();
  const { a } = await pair(cluster, {});
  const plainBytes = a.member.packetRoomBytes();
  a.member.keyring.add(KEY);
  assert.ok(a.member.packetRoomBytes() < plainBytes);
  const sizes: number[] = [];
  cluster.network.onPacket = (_from, _to, bytes) => sizes.push(bytes.length);
  a.member.sendBestEffort('n2', new Uint8Array(a.member.packetRoomBytes()));
  assert.deepEqual(sizes, [1400]);
  await cluster.close();
});

test('maxDirectPacketBytes applies only to direct packets', async () => {
  const cluster = new MemberCluster();
  const { a, heard } = await pair(cluster, { maxDirectPacketBytes: 9000 });
  a.member.sendBestEffort('n2', new Uint8Array(8000));
  cluster.runFor(5);
  assert.equal(heard[0]?.length, 8000);
  assert.ok(a.member.packetRoomBytes() < 1400);
  assert.throws(() => a.member.sendBestEffort('n2', new Uint8Array(9000)), {
    code: 'ERR_PACKET_TOO_LARGE',
  });
  await cluster.close();
});

test('an empty message is delivered', async () => {
  const cluster = new MemberCluster();
  const { a, heard } = await pair(cluster);
  a.member.sendBestEffort('n2', new Uint8Array(0));
  await cluster.settle(a.member.sendReliable('n2', new Uint8Array(0)));
  cluster.runFor(5);
  assert.deepEqual(heard, [new Uint8Array(0), new Uint8Array(0)]);
  await cluster.close();
});

slow('a reliable message arrives intact, and one above the cap is rejected', async () => {
  for (const options of [{}, { encryption: { keys: [KEY] } }]) {
    const cluster = new MemberCluster();
    const { a, heard } = await pair(cluster, {
      ...options,
      limits: { maxStreamMessageBytes: 300_000 },
    });
    const message = Uint8Array.from({ length: 300_000 }, (_, i) => (i * 31) & 0xff);
    await cluster.settle(a.member.sendReliable('n2', message));
    assert.deepEqual(heard, [message]);
    await assert.rejects(a.member.sendReliable('n2', new Uint8Array(300_001)), {
      code: 'ERR_MESSAGE_TOO_LARGE',
    });
    await cluster.close();
  }
});

test('a receiver rejects a message above its own cap', async () => {
  const cluster = new MemberCluster();
  const a = await cluster.spawn();
  const b = await cluster.spawn({ limits: { maxStreamMessageBytes: 65_536 } });
  await cluster.settle(b.member.join([a.host]));
  const sending = a.member.sendReliable('n2', new Uint8Array(100_000));
  await assert.rejects(cluster.settle(sending), { code: 'ERR_REMOTE' });
  assert.equal(b.member.stats().counters['streams.rejected.ERR_CODEC_LIMIT'], 1);
  await cluster.close();
});

slow('a stream that makes progress gets extra time, but a stalled one times out', async () => {
  const cluster = new MemberCluster();
  const { a, b, heard } = await pair(cluster, {
    probe: { intervalMs: false },
    limits: { streamTimeoutMs: 500 },
  });
  const MIB = 1024 * 1024;
  cluster.network.setBandwidth(a.host, 2 * MIB);
  const random = new SeededRandom(5);
  const message = Uint8Array.from({ length: 3 * MIB }, () => random.uint32());
  const start = cluster.clock.now();
  await cluster.settle(a.member.sendReliable('n2', message));
  assert.ok(cluster.clock.now() - start > 1400, 'longer than the limit alone');
  assert.deepEqual(heard, [message]);
  cluster.network.setBandwidth(a.host, 10_000);
  const slow = a.member.sendReliable('n2', message);
  await assert.rejects(cluster.settle(slow), (error: { code: string }) => {
    return ['ERR_TIMEOUT', 'ERR_STREAM_CLOSED'].includes(error.code);
  });
  cluster.network.setBandwidth(a.host, null);
  assert.equal(b.member.memberCount, 2);
  await cluster.close();
});

test('a peer that opens a stream and stalls is dropped at the timeout', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn({
    limits: { streamTimeoutMs: 2000 },
    probe: { intervalMs: false },
  });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const closed: number[] = [];
  const handlers = { onData: () => {}, onClose: () => closed.push(cluster.clock.now()) };
  raw.transport.dial({ host: node.host, port: 7946 }, handlers).write(Uint8Array.of(14));
  cluster.runFor(1000);
  assert.equal(node.member.stats().counters['streams.accepted'], 1);
  assert.equal(closed.length, 0);
  cluster.runFor(1500);
  assert.ok(closed[0]! >= 2000 && closed[0]! < 2100, `${closed.join()} ms`);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a truncated request is rejected immediately', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn({ probe: { intervalMs: false } });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const start = cluster.clock.now();
  const answer = await cluster.settle(raw.requestOf(node, Uint8Array.of(8)));
  assert.ok(cluster.clock.now() - start < 100);
  assert.equal(answer?.type, 'error');
  assert.equal(node.member.stats().counters['streams.rejected.ERR_CODEC_TRUNCATED'], 1);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a truncated response fails immediately', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn({ probe: { intervalMs: false } });
  const transport = cluster.network.transport({ host: '10.0.9.9' });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.8' });
  const limits = {
    maxInboundStreams: 4,
    maxStreamBytes: 1e6,
    streamIdleMs: 1e6,
    dialTimeoutMs: 1e6,
  };
  await cluster.settle(
    new Promise<void>((resolve) => {
      transport.listen(
        { bindAddress: '10.0.9.9', bindPort: 7946, limits },
        {
          onPacket: () => {},
          onStream: (connection) => {
            const { opener: request, sealer: reply } = raw.ends.accept(
              (it) => void connection.write(it),
            );
            return {
              onData: (bytes) => {
                request.push(bytes);
                if (!request.isComplete) return;
                for (const c of [...reply.push(Uint8Array.of(6)), ...reply.finish()]) {
                  connection.write(c);
                }
              },
              onClose: () => {},
            };
          },
        },
        () => resolve(),
      );
    }),
  );
  const start = cluster.clock.now();
  const joining = node.member.join(['10.0.9.9']).then(
    () => null,
    (e: unknown) => e as GossipError,
  );
  const error = await cluster.settle(joining);
  assert.ok(cluster.clock.now() - start < 100);
  assert.equal((error?.fields['attempts'] as { code: string }[])[0]?.code, 'ERR_CODEC_TRUNCATED');
  await cluster.close();
  await cluster.settle(raw.close());
});

test('sending to an unknown member fails', async () => {
  const cluster = new MemberCluster();
  const { member } = await cluster.spawn();
  const unknown = { code: 'ERR_MEMBER_UNKNOWN' };
  assert.throws(() => member.sendBestEffort('x', new Uint8Array(1)), unknown);
  await assert.rejects(member.sendReliable('x', new Uint8Array(1)), unknown);
  await assert.rejects(member.ping('x'), unknown);
  await cluster.close();
});

test('a reliable send to a crashed member fails, and can be aborted', async () => {
  const cluster = new MemberCluster();
  const { a, b } = await pair(cluster);
  b.runtime.crash();
  await assert.rejects(cluster.settle(a.member.sendReliable('n2', new Uint8Array(1))), {
    code: 'ERR_DIAL_FAILED',
  });
  a.member.sendBestEffort('n2', new Uint8Array(1));
  const abort = new AbortController();
  const sending = a.member.sendReliable('n2', new Uint8Array(1), { signal: abort.signal });
  abort.abort(new Error('never mind'));
  await assert.rejects(sending, { message: 'never mind' });
  await cluster.close();
});

test('a ping measures the round trip, and has no effect on health or state', async () => {
  const cluster = new MemberCluster({ latencyMs: 7 });
  const { a, b } = await pair(cluster, { probe: { intervalMs: false } });
  assert.equal(await cluster.settle(a.member.ping('n2')), 14);
  assert.ok((await cluster.settle(a.member.ping('n1'))) >= 0, 'ourselves too');
  b.runtime.crash();
  const start = cluster.clock.now();
  const silent = { code: 'ERR_NO_PING_RESPONSE', name: 'TimeoutError' };
  await assert.rejects(cluster.settle(a.member.ping('n2')), silent);
  assert.equal(cluster.clock.now() - start, 500);
  await assert.rejects(cluster.settle(a.member.ping('n2', { timeoutMs: 50 })), silent);
  assert.equal(cluster.clock.now() - start, 550);
  assert.equal(a.member.member('n2')?.state, 'alive');
  assert.equal(a.member.healthScore, 0);
  await cluster.close();
});

test('an aborted ping leaves nothing behind', async () => {
  const cluster = new MemberCluster();
  const { a } = await pair(cluster, { probe: { intervalMs: false } });
  const before = cluster.clock.pendingCount;
  const abort = new AbortController();
  const pinging = a.member.ping('n2', { signal: abort.signal, timeoutMs: 60_000 });
  abort.abort(new Error('enough'));
  await assert.rejects(pinging, { message: 'enough' });
  cluster.runFor(3);
  assert.ok(cluster.clock.pendingCount <= before);
  await cluster.close();
});

test('new metadata emits an update event on every member before updateNode resolves', async () => {
  const cluster = new MemberCluster();
  let metadata = Uint8Array.of(1);
  const delegates = { user: { localMetadata: () => metadata } };
  const a = await cluster.spawn({}, { delegates });
  const others = [await cluster.spawn(), await cluster.spawn(), await cluster.spawn()];
  for (const { member } of others) await cluster.settle(member.join([a.host]));
  cluster.runFor(5000);
  const updates: number[] = [];
  for (const { member } of [a, ...others]) {
    member.on('update', (updated) => updates.push(updated.metadata[0]!));
  }
  metadata = Uint8Array.of(2);
  await cluster.settle(a.member.updateNode());
  assert.deepEqual(updates, [2, 2, 2, 2]);
  assert.equal(a.member.localMember.incarnation, 2);
  metadata = new Uint8Array(513);
  await assert.rejects(a.member.updateNode(), { code: 'ERR_VALUE_TOO_LARGE' });
  assert.equal(a.member.localMember.incarnation, 2);
  assert.deepEqual(a.member.localMember.metadata, Uint8Array.of(2));
  await cluster.close();
});

test('updateNode resolves immediately on a lone node, and rejects on close if pending', async () => {
  const cluster = new MemberCluster();
  const alone = await cluster.spawn();
  await cluster.settle(alone.member.updateNode());
  assert.equal(cluster.clock.now(), 0);
  const [a] = await cluster.spawnJoined(3);
  const closed = assert.rejects(a!.member.updateNode(), { code: 'ERR_CLOSED' });
  await cluster.settle(a!.member.close());
  await closed;
  await cluster.close();
});

slow('metadata is limited so that the announcement fits in a packet', async () => {
  const cluster = new MemberCluster();
  const sized = (size: number) => ({ user: { localMetadata: () => new Uint8Array(size) } });
  const small = { maxPacketBytes: 512, label: 'cluster', encryption: { keys: [KEY] } };
  let fits = 512;
  for (; fits > 0; fits -= 1) {
    const host = `10.1.${fits >> 8}.${fits & 0xff}`;
    const started = await cluster.spawn(small, { host, delegates: sized(fits) }).catch(() => null);
    if (started !== null) break;
  }
  assert.ok(fits > 350 && fits < 450, `${fits} bytes`);
  const peer = await cluster.spawn(small, { host: '10.0.0.7' });
  const sizes: number[] = [];
  cluster.network.onPacket = (_from, _to, bytes) => sizes.push(bytes.length);
  const full = cluster.nodes[0]!;
  await cluster.settle(peer.member.join([full.host]));
  cluster.runFor(3000);
  assert.ok(sizes.every((size) => size <= 512));
  assert.equal(full.member.stats().queuedBroadcasts, 0, 'it was gossiped');
  await cluster.close();
});

test('messages can be sent to an address, even one that is not a member', async () => {
  const cluster = new MemberCluster();
  const { a, b, heard } = await pair(cluster);
  const to = { host: b.host, port: 7946 };
  a.member.sendBestEffort(to, Uint8Array.of(1));
  a.member.sendBestEffort({ ...to, host: '::ffff:10.0.0.2', name: 'n2' }, Uint8Array.of(2));
  await cluster.settle(a.member.sendReliable(to, Uint8Array.of(3)));
  cluster.runFor(5);
  assert.deepEqual(heard, [Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)]);
  const stranger = await RawPeer.start(cluster, { host: '10.0.9.9' });
  a.member.sendBestEffort({ host: '10.0.9.9', port: 7946 }, Uint8Array.of(4));
  await cluster.settle(a.member.sendReliable({ host: '10.0.9.9', port: 7946 }, Uint8Array.of(5)));
  cluster.runFor(5);
  assert.deepEqual(stranger.userMessages, [Uint8Array.of(4)]);
  assert.deepEqual(stranger.requests, [{ type: 'user', payload: Uint8Array.of(5) }]);
  assert.equal(a.member.memberCount, 2, 'which makes nobody a member');
  await cluster.close();
  await cluster.settle(stranger.close());
});

test('any node at an address answers a ping, unless the ping names another node', async () => {
  const cluster = new MemberCluster();
  const { a, b } = await pair(cluster);
  const to = { host: b.host, port: 7946 };
  assert.equal(await cluster.settle(a.member.ping(to)), 2);
  assert.equal(await cluster.settle(a.member.ping({ ...to, name: 'n2' })), 2);
  await assert.rejects(cluster.settle(a.member.ping({ ...to, name: 'n7' })), {
    code: 'ERR_NO_PING_RESPONSE',
  });
  await assert.rejects(cluster.settle(a.member.ping({ host: '10.0.0.99', port: 1 })), {
    code: 'ERR_NO_PING_RESPONSE',
    message: '10.0.0.99:1 did not answer within 500 ms',
  });
  await cluster.close();
});

test('an invalid target is rejected before anything is sent', async () => {
  const cluster = new MemberCluster();
  const { a } = await pair(cluster);
  const invalid = { code: 'ERR_ARGUMENT_INVALID' };
  const targets: unknown[] = [
    null,
    7,
    {},
    { host: 'localhost', port: 7946 },
    { host: '0.0.0.0', port: 7946 },
    { host: '10.0.0.2' },
    { host: '10.0.0.2', port: 0 },
    { host: '10.0.0.2', port: 65_536 },
    { host: '10.0.0.2', port: 7946, name: 7 },
  ];
  for (const target of targets) {
    const to = target as { host: string; port: number };
    assert.throws(() => {
      a.member.sendBestEffort(to, new Uint8Array(1));
    }, invalid);
    await assert.rejects(a.member.sendReliable(to, new Uint8Array(1)), invalid);
    await assert.rejects(a.member.ping(to), invalid);
  }
  await cluster.close();
});
