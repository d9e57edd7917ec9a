import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  decodeDirectPacket,
  decodeGossip,
  DIRECT_OVERHEAD_BYTES,
  encodeDirectPacket,
} from '../../../src/codec/index.ts';

const PACKET = { from: 'a', to: 'b', via: '', number: 300, acknowledged: [1, 2] };

test('a direct packet has fixed bytes', () => {
  const packet = { ...PACKET, writes: Uint8Array.of(7) };
  const bytes = encodeDirectPacket(packet);
  assert.equal(Buffer.from(bytes).toString('hex'), '081312100a016112016220ac0228012802320107');
  assert.deepEqual(decodeDirectPacket(decodeGossip(bytes).data), packet);
});

test('the stated overhead holds for the longest fields', () => {
  const [name, writes] = ['n'.repeat(200), new Uint8Array(60_000)];
  const longest = { from: name, to: name, number: 0xffff_ffff, acknowledged: [], writes };
  const { length } = encodeDirectPacket({ ...PACKET, ...longest });
  assert.ok(length <= DIRECT_OVERHEAD_BYTES + 2 * name.length + writes.length);
});

test('a packet that is cut off or has no sender is refused', () => {
  assert.throws(() => decodeDirectPacket(Uint8Array.of(0x0a, 5, 97)), { name: 'CodecError' });
  assert.throws(() => decodeDirectPacket(Uint8Array.of(0x20, 1)), { name: 'CodecError' });
});
