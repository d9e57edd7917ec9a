// An eavesdropper records a small stream request that makes a member send its whole table.
// Replaying it, immediately or later, must have no effect.
import assert from 'node:assert/strict';

import type { WireName } from '../../src/codec/index.ts';
import { bytes } from '../../src/networkdb/index.ts';
import { createMemoryRuntime } from '../../src/simulator/index.ts';
import { noise } from '../codec/support.ts';
import { DbCluster } from '../../testkit/cluster.ts';
import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import { recordedTransport } from '../../testkit/peers/recorder.ts';
import { slow } from '../support/slow.ts';

/** Records a node's table fetch and replays it after each of `waitsMs`. After `servedAfterMs` more, it works again. */
async function playBack(
  wire: WireName,
  waitsMs: readonly number[],
  servedAfterMs?: number,
): Promise<void> {
  const sealed = { wire, encryption: { keys: [new Uint8Array(32).fill(9)] } };
  const cluster = new DbCluster();
  const owner = await cluster.spawnDb(sealed);
  const table = (await cluster.settle(owner.db.joinNetwork('n'))).table('t', bytes);
  for (let i = 0; i < 200; i += 1) table.set(`k${i}`, noise(1000, i));
  const host = '10.0.7.1';
  const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 70 });
  const { transport, requests } = recordedTransport(runtime.transport);
  const asker = await cluster.spawnDb({ ...sealed, runtime: { ...runtime, transport } }, host);
  await cluster.settle(asker.db.join([owner.host]));
  await cluster.settle(asker.db.joinNetwork('n'));
  cluster.runFor(5000);
  const sentBytes = (): number => owner.db.stats().tables.counters['tables.sync.bytes'] ?? 0;
  assert.ok(sentBytes() > 200_000);
  const recorded = requests().filter(({ to }) => to.host === owner.host);
  assert.ok(recorded.some((request) => request.bytes.length < 250));
  const outsider = await RawPeer.start(cluster, { host: '10.9.0.1' });
  // After a Noise handshake, a recorded request has the keys of another stream.
  const code = wire === 'protobuf' ? 'ERR_KEY_MISMATCH' : 'ERR_REPLAYED';
  const refused = (): number =>
    owner.db.stats().membership.counters[`streams.rejected.${code}`] ?? 0;
  for (const waitMs of waitsMs) {
    cluster.runFor(waitMs);
    const before = { sent: sentBytes(), refused: refused() };
    for (const request of recorded) {
      for (let i = 0; i < 5; i += 1) {
        const answer = await cluster.settle(outsider.dialBytes(owner, request.bytes));
        assert.ok(answer.length < 150, 'the reply should be only a refusal');
      }
    }
    assert.equal(refused() - before.refused, 5 * recorded.length);
    assert.ok(sentBytes() - before.sent < 10_000, `${sentBytes() - before.sent} bytes`);
  }
  if (servedAfterMs !== undefined) {
    cluster.runFor(servedAfterMs);
    const before = { sent: sentBytes(), refused: refused() };
    for (const request of recorded) await cluster.settle(outsider.dialBytes(owner, request.bytes));
    cluster.runFor(1000);
    assert.equal(refused(), before.refused);
    assert.ok(sentBytes() - before.sent > 200_000, `${sentBytes() - before.sent} bytes`);
  }
  await cluster.close();
  await cluster.settle(outsider.close());
}

// @shows replays-1
slow('a replayed request for a full table is rejected', async () => {
  await playBack('protobuf', [0, 1000, 90_000, 600_000]);
});

// @shows beside-go-2
slow(
  'on the memberlist wire a replayed request is rejected for a minute, and served after two',
  async () => {
    await playBack('memberlist', [0, 1000, 54_000], 60_000);
  },
);
