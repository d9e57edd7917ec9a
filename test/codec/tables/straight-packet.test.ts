import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  asKeyspace,
  decodeGossip,
  decodeStraightPacket,
  deputyMark,
  encodeStraightPacket,
  MAX_PACKET_IDS,
  STRAIGHT_OVERHEAD_BYTES,
} from '../../../src/codec/index.ts';

const PACKET = {
  kind: 1,
  from: 'a',
  keyspace: asKeyspace('n\0'),
  ids: [1, -2],
  deputies: -3,
  writes: Uint8Array.of(7),
  writer: '',
};

test('a straight packet and the mark of a deputy have fixed bytes', () => {
  const bytes = encodeStraightPacket(PACKET);
  const hex = '0817121b0a016112026e001a0801000000feffffff220107280135fdffffff';
  assert.equal(Buffer.from(bytes).toString('hex'), hex);
  assert.deepEqual(decodeStraightPacket(decodeGossip(bytes).data), PACKET);
  const follow = encodeStraightPacket({ kind: 3, from: 'a', writer: 'b' });
  assert.equal(Buffer.from(follow).toString('hex'), '081712080a016128033a0162');
  assert.equal(decodeStraightPacket(decodeGossip(follow).data).writer, 'b');
  assert.equal(deputyMark('a'), 1 + (0xe8b7be43 % 0xffff));
});

test('the stated overhead holds for the longest fields', () => {
  const [text, writes] = ['n'.repeat(200), new Uint8Array(60_000)];
  const ids = Array.from({ length: MAX_PACKET_IDS }, (_, at) => at);
  const packet = { ...PACKET, from: text, keyspace: asKeyspace(text), ids, writes };
  const ownBytes = 2 * text.length + 4 * ids.length + writes.length;
  assert.ok(encodeStraightPacket(packet).length <= STRAIGHT_OVERHEAD_BYTES + ownBytes);
});

test('a packet that is cut off, has no sender, half an id or too many is refused', () => {
  const ids = Array.from({ length: MAX_PACKET_IDS + 1 }, (_, at) => at);
  for (const body of [
    Uint8Array.of(0x0a, 5, 97),
    Uint8Array.of(0x28, 1),
    Uint8Array.of(0x0a, 1, 97, 0x1a, 2, 1, 1),
    decodeGossip(encodeStraightPacket({ ...PACKET, ids })).data,
  ])
    assert.throws(() => decodeStraightPacket(body), { name: 'CodecError' });
});
