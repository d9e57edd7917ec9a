import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  decodeDirectPacket,
  decodeGossip,
  encodeDirectPacket,
} from '../../../../src/codec/index.ts';

const PACKET = { from: 'a', to: 'b', via: '', number: 300, acknowledged: [1, 2] };

test('a direct packet has fixed bytes', () => {
  const packet = { ...PACKET, writes: Uint8Array.of(7) };
  const bytes = encodeDirectPacket(packet);
  assert.equal(Buffer.from(bytes).toString('hex'), '081312100a016112016220ac0228012802320107');
  assert.deepEqual(decodeDirectPacket(decodeGossip(bytes).data), packet);
});

test('a packet that is cut off or has no sender is refused', () => {
  assert.throws(() => decodeDirectPacket(Uint8Array.of(0x0a, 5, 97)), { name: 'CodecError' });
  assert.throws(() => decodeDirectPacket(Uint8Array.of(0x20, 1)), { name: 'CodecError' });
});
