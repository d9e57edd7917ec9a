// Outsiders control how many packets we reject. So rejecting one must not create an Error with a
// stack trace, and the errors from a single packet must be bounded.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { WireName } from '../../src/codec/index.ts';
import {
  createWire,
  encodeCompound,
  Keyring,
  labelHeader,
  MESSAGE_TYPE,
  Refusal,
  wireKeyLengths,
} from '../../src/codec/index.ts';
import { GossipError, SeededRandom } from '../../src/runtime/index.ts';
import { countingEntropy, joinBytes, keyOf, noise, utf8 } from '../codec/support.ts';
import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';
import { slow } from '../support/slow.ts';

function packetsOf(wire: WireName, key: number | null, label = '') {
  return createWire(wire, {
    keyring: new Keyring(key === null ? [] : [keyOf(key)], wireKeyLengths(wire)),
    label: utf8(label),
    entropy: countingEntropy(),
    verifyIncoming: true,
    verifyOutgoing: true,
    compression: false,
  }).packets;
}

/** Noise with every first byte, packets with other labels, keys and wires, and truncated packets. */
function strangePackets(): Uint8Array[] {
  const random = new SeededRandom(5);
  const strange = Array.from({ length: 2048 }, (_, i) => {
    return joinBytes([Uint8Array.of(i & 255), noise(random.uint32() % 80, i)]);
  });
  const ping = utf8('\0\x08\x01\x12\x01b');
  for (const wire of ['protobuf', 'memberlist'] as const) {
    for (const key of [null, 8]) {
      for (const label of ['', 'blue', 'red']) {
        const packet = packetsOf(wire, key, label).seal(ping);
        strange.push(packet, packet.subarray(0, packet.length - 4), packet.subarray(0, 12));
      }
    }
  }
  return [...strange, new Uint8Array(0), labelHeader(utf8('blue')), Uint8Array.of(0xf4, 0, 1)];
}

slow('reading an outsider packet returns a Refusal with the code that `open` throws', () => {
  const reasons = new Set<string>();
  for (const wire of ['protobuf', 'memberlist'] as const) {
    const packets = packetsOf(wire, 7, 'blue');
    const bare = packetsOf(wire, 7);
    for (const strange of strangePackets()) {
      for (const ours of [packets, bare]) {
        const read = ours.read(strange);
        assert.ok(read instanceof Refusal);
        reasons.add(read.code);
        assert.throws(
          () => ours.open(strange),
          (error) => error instanceof GossipError && error.code === read.code,
        );
      }
    }
  }
  assert.deepEqual([...reasons].sort(), [
    'ERR_CODEC_MALFORMED',
    'ERR_CODEC_OTHER_WIRE',
    'ERR_CODEC_TRUNCATED',
    'ERR_CODEC_UNSUPPORTED',
    'ERR_KEY_MISMATCH',
    'ERR_LABEL_MISMATCH',
    'ERR_NOT_SEALED',
  ]);
});

test('at most 32 corrupt messages per packet are decoded, and unknown types do not count', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn();
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const flood = (part: Uint8Array): Uint8Array => {
    const inner = encodeCompound(Array<Uint8Array>(250).fill(part));
    return encodeCompound([inner, inner]);
  };
  const count = (reason: string): number =>
    node.member.stats().counters[`packets.dropped.${reason}`] ?? 0;
  raw.sendMessage(node, flood(Uint8Array.of(MESSAGE_TYPE.alive, 8)));
  cluster.runFor(5);
  assert.ok(count('ERR_CODEC_TRUNCATED') > 16 && count('ERR_CODEC_TRUNCATED') <= 32);
  raw.sendMessage(node, flood(Uint8Array.of(200, 1)));
  cluster.runFor(5);
  assert.equal(count('ERR_CODEC_UNSUPPORTED'), 500);
  await cluster.close();
  await cluster.settle(raw.close());
});
