// An eavesdropper replays the packets of an encrypted cluster at a high rate. Answering replayed pings
// would use up the gossip that piggybacks on acks, and amplify traffic.
import assert from 'node:assert/strict';

import type { Memberlist } from '../../src/cluster/index.ts';
import { createMemoryRuntime } from '../../src/simulator/index.ts';
import type { MemberNode } from '../../testkit/memberlists.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';
import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import { recordedTransport } from '../../testkit/peers/recorder.ts';
import { LAST_RELEASE, loadRelease } from '../../testkit/released.ts';
import { toHexText } from '../codec/support.ts';
import { needs } from '../support/releases.ts';
import { slow } from '../support/slow.ts';

const SEALED = { encryption: { keys: [new Uint8Array(32).fill(9)] } };

/** Starts a cluster of ten and records a minute of one member's packets. The victim publishes a version. */
async function recordedCluster() {
  const cluster = new MemberCluster();
  const said = { version: 0 };
  const localMetadata = (): Uint8Array => Uint8Array.of(said.version);
  const victim = await cluster.spawn(SEALED, { delegates: { user: { localMetadata } } });
  const host = '10.0.7.1';
  const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 70 });
  const { transport, packets } = recordedTransport(runtime.transport);
  const talker = await cluster.spawn({ ...SEALED, runtime: { ...runtime, transport } }, { host });
  await cluster.settle(talker.member.join([victim.host]));
  const others: MemberNode[] = [];
  for (let i = 0; i < 8; i += 1) {
    const other = await cluster.spawn(SEALED);
    await cluster.settle(other.member.join([victim.host]));
    others.push(other);
  }
  cluster.runFor(60_000);
  const recorded = packets.filter(({ to }) => to.host === victim.host);
  const outsider = await RawPeer.start(cluster, { host: '10.9.0.1' });
  const close = async (): Promise<void> => {
    await cluster.close();
    await cluster.settle(outsider.close());
  };
  return { cluster, said, victim, others: [talker, ...others], packets, recorded, outsider, close };
}

function counter({ member }: MemberNode, name: string): number {
  return member.stats().counters[name] ?? 0;
}

slow('replayed pings are not answered and do not slow down gossip', async () => {
  const { cluster, said, victim, others, recorded, outsider, close } = await recordedCluster();
  const rounds = 20;
  const hearMs = async (isFlooded: boolean): Promise<number[]> => {
    const times: number[] = [];
    for (let round = 0; round < rounds; round += 1) {
      said.version += 1;
      const startedAt = cluster.clock.now();
      void victim.member.updateNode().catch(() => undefined);
      const isKnown = ({ member }: MemberNode): boolean =>
        member.member(victim.member.name)?.metadata[0] === said.version;
      while (!others.every(isKnown)) {
        if (isFlooded) for (const { bytes } of recorded) outsider.sendBytes(victim, bytes);
        cluster.runFor(5);
        assert.ok(cluster.clock.now() - startedAt < 3000, 'a member missed the update');
      }
      times.push(cluster.clock.now() - startedAt);
      cluster.runFor(500);
    }
    return times.sort((a, b) => a - b);
  };
  assert.ok(recorded.length > 10);
  const quiet = await hearMs(false);
  const before = { answered: counter(victim, 'pings.answered'), at: cluster.clock.now() };
  const flooded = await hearMs(true);
  const answered = counter(victim, 'pings.answered') - before.answered;
  const seconds = (cluster.clock.now() - before.at) / 1000;
  assert.ok(counter(victim, 'packets.dropped.ERR_REPLAYED') > 1000);
  assert.ok(answered <= 3 * seconds, `${answered} pings answered in ${seconds} s`);
  const middle = rounds >> 1;
  assert.ok(
    flooded[middle]! <= 2 * quiet[middle]! + 5,
    `${flooded[middle]} ms during the flood, baseline ${quiet[middle]}`,
  );
  await close();
});

// @shows replays-1
slow(
  'a packet replayed to a different member is accepted once, and never after two minutes',
  async () => {
    const { cluster, victim, packets, recorded, outsider, close } = await recordedCluster();
    const heard = new Set(recorded.map(({ bytes }) => toHexText(bytes)));
    const elsewhere = packets.filter(({ bytes }) => !heard.has(toHexText(bytes))).slice(-40);
    const play = (): number => {
      const before = counter(victim, 'packets.dropped.ERR_REPLAYED');
      for (const { bytes } of elsewhere) outsider.sendBytes(victim, bytes);
      cluster.runFor(20);
      return counter(victim, 'packets.dropped.ERR_REPLAYED') - before;
    };
    assert.equal(play(), 0);
    assert.equal(play(), 40);
    const restarted = await cluster.spawn(SEALED);
    await cluster.settle(restarted.member.join([victim.host]));
    cluster.runFor(121_000);
    for (const { bytes } of elsewhere) outsider.sendBytes(restarted, bytes);
    cluster.runFor(20);
    assert.equal(counter(restarted, 'packets.dropped.ERR_REPLAYED'), 40);
    await close();
  },
);

slow(
  'a member of the last release sends nothing to a stranger that replays our pings',
  needs(LAST_RELEASE),
  async () => {
    const released = await loadRelease<{ Memberlist: typeof Memberlist }>(
      LAST_RELEASE,
      'cluster/public.js',
    );
    const cluster = new MemberCluster();
    const node = await cluster.spawn(SEALED);
    const host = '10.0.0.9';
    const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 9 });
    const options = { ...SEALED, nodeName: 'old', bindAddress: host, runtime };
    const old = await cluster.settle(released.Memberlist.create(options));
    await cluster.settle(old.join([node.host]));
    const recorded: Uint8Array[] = [];
    cluster.network.onPacket = (from, _to, bytes) => {
      if (from.host === node.host) recorded.push(bytes.slice());
    };
    cluster.runFor(10_000);
    // The key only lets the test read what the stranger receives.
    const outsider = await RawPeer.start(cluster, { host: '10.9.0.1', ...SEALED.encryption });
    for (const bytes of recorded) outsider.sendBytes({ host }, bytes);
    cluster.runFor(20);
    assert.equal(outsider.heard.length, 0);
    await cluster.settle(Promise.all([old.close(), outsider.close()]));
    await cluster.close();
  },
);
