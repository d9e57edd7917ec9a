import assert from 'node:assert/strict';
import { test } from 'node:test';

import { hostToBytes } from '../../../src/runtime/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { alive, ClaimsBench } from '../../support/claims-bench.ts';
import { slow } from '../../support/slow.ts';

const note = (text: string): Uint8Array => new TextEncoder().encode(text);
const hears = (heard: string[]): object => ({
  user: {
    onUserMessage: (message: Uint8Array) => heard.push(new TextDecoder().decode(message)),
  },
});

/** Returns the user broadcasts delivered during a five-second flood of membership claims. */
async function heardInFlood(gossip: { userBroadcastShare?: number }): Promise<Set<string>> {
  const cluster = new MemberCluster();
  const heard: string[] = [];
  // The rate cap creates a backlog, so priority decides which messages are sent.
  const options = {
    gossip: { maxBytesPerSecond: 10_000, ...gossip },
    probe: { intervalMs: false },
    pushPull: { intervalMs: false },
  } as const;
  const a = await cluster.spawn(options);
  const b = await cluster.spawn(options, { delegates: hears(heard) });
  await cluster.settle(b.member.join([a.host]));
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  for (let step = 1; step <= 250; step += 1) {
    // All of them share the address of `b`, so `b` receives the gossip for any target.
    const claims = Array.from({ length: 100 }, (_, i) =>
      alive(`crowd-${i}`, step, { address: hostToBytes(b.host), metadata: new Uint8Array(40) }),
    );
    raw.send(a, ...claims);
    if (step === 100) {
      // Both exceed the space left in a packet full of claims.
      a.member.broadcast(note('small'.padEnd(200, '.')));
      a.member.broadcast(note('large'.padEnd(1_300, '.')));
    }
    cluster.runFor(20);
  }
  await cluster.close();
  await cluster.settle(raw.close());
  return new Set(heard.map((text) => text.slice(0, 5)));
}

slow('with a share of 0, membership claims starve user broadcasts, as in Go (299)', async () => {
  assert.deepEqual([...(await heardInFlood({ userBroadcastShare: 0 }))], []);
});

slow(
  'with the default share, user broadcasts of any size get through a flood of claims (299)',
  async () => {
    assert.deepEqual([...(await heardInFlood({}))].sort(), ['large', 'small']);
  },
);

slow('the share is the fraction of packets that user broadcasts fill first', () => {
  for (const [userBroadcastShare, expected] of [
    [0, 0],
    [0.25, 100],
    [0.5, 200],
    [0.9, 360],
  ] as const) {
    const getBroadcasts = (overhead: number, limit: number): Uint8Array[] => {
      return limit > 900 ? [new Uint8Array(limit - overhead)] : [];
    };
    const bench = new ClaimsBench({ gossip: { userBroadcastShare } }, { user: { getBroadcasts } });
    let count = 0;
    for (let packet = 0; packet < 400; packet += 1) {
      for (let i = 0; i < 20; i += 1) bench.claims.alive(alive(`a${i}`, packet + 1));
      const news = bench.parts.sender.takeBroadcasts(1_000, true);
      if (news.some(({ length }) => length > 900)) count += 1;
    }
    assert.ok(Math.abs(count - expected) <= 2, `${count} of 400 at ${userBroadcastShare}`);
  }
});

slow('at most one unused turn is carried over', () => {
  let isTalking = false;
  const getBroadcasts = (overhead: number, limit: number): Uint8Array[] => {
    return isTalking && limit > 900 ? [new Uint8Array(limit - overhead)] : [];
  };
  const bench = new ClaimsBench({}, { user: { getBroadcasts } });
  const turns: boolean[] = [];
  for (let packet = 0; packet < 60; packet += 1) {
    isTalking = packet >= 50;
    for (let i = 0; i < 20; i += 1) bench.claims.alive(alive(`a${i}`, packet + 1));
    const news = bench.parts.sender.takeBroadcasts(1_000, true);
    if (isTalking) turns.push(news.some(({ length }) => length > 900));
  }
  assert.equal(turns[0], true, 'the first is heard at once');
  assert.ok(turns.filter(Boolean).length <= 4, turns.join(' '));
});

slow('a broadcast reaches the members and calls finished after its last retransmit', async () => {
  const cluster = new MemberCluster();
  const heard: string[] = [];
  const nodes: MemberNode[] = [];
  for (let i = 0; i < 8; i += 1) nodes.push(await cluster.spawn({}, { delegates: hears(heard) }));
  for (const { member } of nodes) await cluster.settle(member.join(['10.0.0.1']));
  cluster.runFor(3_000);
  const { member } = nodes[0] as MemberNode;
  let finished = 0;
  const bytes = note('hello');
  member.broadcast(bytes, { finished: () => (finished += 1) });
  bytes.fill(0); // the caller may reuse its buffer
  assert.equal(member.stats().queuedUserBroadcasts, 1);
  assert.ok(
    cluster.runUntil(() => heard.length > 0, 20),
    'the first send is prompt',
  );
  assert.ok(cluster.runUntil(() => finished === 1, 5_000));
  assert.deepEqual(new Set(heard), new Set(['hello']));
  assert.equal(member.stats().queuedUserBroadcasts, 0);
  cluster.runFor(5_000);
  assert.equal(finished, 1);
  await cluster.close();
});

test('a keyed broadcast replaces the previous one, and unkeyed broadcasts coexist', async () => {
  const cluster = new MemberCluster();
  const { member } = await cluster.spawn();
  const gone: string[] = [];
  const add = (text: string, key?: string): void => {
    const finished = (): number => gone.push(text);
    member.broadcast(note(text), key === undefined ? { finished } : { key, finished });
  };
  add('old', 'load');
  add('plain');
  add('plain');
  add('new', 'load');
  add('other', 'disk');
  assert.deepEqual(gone, ['old']);
  assert.equal(member.stats().queuedUserBroadcasts, 4);
  member.pruneBroadcasts(1);
  assert.equal(member.stats().queuedUserBroadcasts, 1);
  assert.equal(gone.length, 4);
  await cluster.settle(member.close());
  assert.deepEqual(gone.sort(), ['new', 'old', 'other', 'plain', 'plain']);
});

test('a broadcast at the size limit is sent, and oversized or invalid ones are rejected', async () => {
  const cluster = new MemberCluster();
  const heard: string[] = [];
  const options = { label: 'cluster', maxPacketBytes: 600 };
  const a = await cluster.spawn(options);
  const b = await cluster.spawn(options, { delegates: hears(heard) });
  await cluster.settle(b.member.join([a.host]));
  cluster.runFor(10_000);
  let limitBytes = 0;
  const tooLarge = (): void => {
    a.member.broadcast(new Uint8Array(600));
  };
  assert.throws(tooLarge, (error: Error & { fields: Record<string, number>; code: string }) => {
    limitBytes = error.fields['limitBytes'] ?? 0;
    return error.code === 'ERR_PACKET_TOO_LARGE' && error.fields['sizeBytes'] === 600;
  });
  assert.throws(() => {
    a.member.broadcast(new Uint8Array(limitBytes + 1));
  });
  a.member.broadcast(note('x'.repeat(limitBytes)));
  assert.ok(cluster.runUntil(() => heard.length > 0, 2_000));
  assert.equal(heard[0]?.length, limitBytes);
  for (const wrong of ['text', null, { length: 3 }]) {
    const call = (): void => {
      a.member.broadcast(wrong as unknown as Uint8Array);
    };
    assert.throws(call, { code: 'ERR_ARGUMENT_INVALID' });
  }
  await cluster.settle(a.member.leave());
  assert.throws(tooLarge, { code: 'ERR_LEFT' });
  await cluster.close();
});

test('bytes are copied at the call, so a Buffer can be reused', async () => {
  const cluster = new MemberCluster();
  const heard: string[] = [];
  const used = Buffer.from('0');
  const user = { localMetadata: () => used };
  const key = Buffer.alloc(32, 7);
  const options = { encryption: { keys: [key] } };
  const a = await cluster.spawn(options, { delegates: { user } });
  key.fill(0);
  const b = await cluster.spawn(
    { encryption: { keys: [Buffer.alloc(32, 7)] } },
    { delegates: hears(heard) },
  );
  await cluster.settle(b.member.join([a.host]));
  const seen: string[] = [];
  for (const { member } of [a, b]) {
    member.on('update', ({ metadata }) => seen.push(new TextDecoder().decode(metadata)));
  }
  for (const text of ['1', '2', '3']) {
    used.write(text);
    a.member.broadcast(used);
  }
  used.write('4');
  await cluster.settle(a.member.updateNode());
  used.write('5');
  cluster.runFor(1_000);
  assert.deepEqual([...new Set(heard)].sort(), ['1', '2', '3']);
  assert.deepEqual(seen, ['4', '4']);
  const own = a.member.localMember.metadata;
  own.fill(0);
  assert.equal(new TextDecoder().decode(a.member.localMember.metadata), '4');
  await cluster.close();
});
