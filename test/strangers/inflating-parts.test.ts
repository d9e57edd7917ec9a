// A memberlist wire packet can hold many compressed parts that each inflate past the packet limit.
// Failed parts count against that limit too, which bounds the work per packet.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeCompound, MAX_INFLATED_PACKET_BYTES, MESSAGE_TYPE } from '../../src/codec/index.ts';
import { MemberComponents } from '../../src/cluster/components.ts';
import { resolvePorts } from '../../src/memberlist/config/ports.ts';
import { resolveMemberlistConfig } from '../../src/memberlist/index.ts';
import { SeededRandom } from '../../src/runtime/index.ts';
import { createMemoryRuntime, MemoryNetwork, VirtualClock } from '../../src/simulator/index.ts';
import { compressMessage } from '../../testkit/peers/compress.ts';

const FROM = { host: '10.0.0.2', port: 7946 };

/** Returns a member's packet reader, recording the inflate limit given to each compressed part. */
function countingInbound() {
  const allowedBytes: number[] = [];
  const handed: number[] = [];
  const network = new MemoryNetwork({ clock: new VirtualClock(), random: new SeededRandom(1) });
  const runtime = createMemoryRuntime({ network, host: '10.0.0.1', seed: 1 });
  const user = { onUserMessage: (payload: Uint8Array) => handed.push(payload.length) };
  const config = resolveMemberlistConfig({ wire: 'memberlist' });
  const context = new MemberComponents(config, resolvePorts(runtime), { user });
  const { wire } = context;
  const inflateMessage = (bytes: Uint8Array, maxBytes: number): Uint8Array => {
    allowedBytes.push(maxBytes);
    return wire.inflateMessage(bytes, maxBytes);
  };
  const { inbound } = Object.assign(context, { wire: { ...wire, inflateMessage } });
  return { inbound, allowedBytes, handed, counters: context.counters };
}

function zeros(bytes: number): Uint8Array {
  return compressMessage(new Uint8Array(bytes).fill(MESSAGE_TYPE.user));
}

test('oversized compressed parts count against the limit, and uncompressed parts still pass', () => {
  const { inbound, allowedBytes, handed, counters } = countingInbound();
  const tooLarge = zeros(MAX_INFLATED_PACKET_BYTES + 1);
  const small = Uint8Array.of(MESSAGE_TYPE.user, 1, 2);
  const parts = [zeros(1000), ...Array<Uint8Array>(25).fill(tooLarge), small];
  inbound.onPacket(encodeCompound(parts), FROM);
  assert.deepEqual(allowedBytes, [MAX_INFLATED_PACKET_BYTES, MAX_INFLATED_PACKET_BYTES - 1000]);
  assert.deepEqual(handed, [999, 2]);
  assert.equal(counters.get('packets.dropped.ERR_CODEC_LIMIT'), 25);
});

test('a truncated compressed part counts too, and the limit resets for the next packet', () => {
  const { inbound, allowedBytes, handed } = countingInbound();
  const whole = zeros(1_000_000);
  const broken = whole.slice(0, -3);
  // The two bytes after 0xda hold the length of the code stream.
  const lengthAt = broken.indexOf(0xda) + 1;
  const length = ((broken[lengthAt] as number) << 8) + (broken[lengthAt + 1] as number) - 3;
  broken.set([length >>> 8, length & 255], lengthAt);
  inbound.onPacket(encodeCompound([broken, whole]), FROM);
  assert.deepEqual(handed, []);
  inbound.onPacket(whole, FROM);
  assert.deepEqual(handed, [999_999]);
  assert.equal(allowedBytes.length, 2);
});
