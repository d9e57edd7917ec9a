import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeGossip } from '../../../src/codec/index.ts';
import type { Pings } from '../../../src/memberlist/index.ts';
import { compoundParts } from '../../../testkit/peers/messages.ts';
import { BareNode, PACKET_ROOM_BYTES } from '../replication/bare-node.ts';

const messages = (count: number): Uint8Array[] =>
  Array.from({ length: count }, (_, at) => new Uint8Array(40).fill(at));

test('the packets of a few joins are sent at once, in every turn', () => {
  const node = new BareNode();
  for (let turn = 0; turn < 3; turn += 1) {
    for (const message of messages(16)) node.state.joinPackets.send(['a'], message);
    assert.equal(node.packets.length, 16);
    assert.equal(node.run(1).length, 16);
  }
});

test('the further messages of a turn share packets, in their order', () => {
  const node = new BareNode();
  for (const message of messages(200)) node.state.joinPackets.send(['a', 'b'], message);
  node.packets.length = 0;
  const sent = node.run(1);
  assert.ok(sent.length < 16 && sent.every(({ message }) => message.length <= PACKET_ROOM_BYTES));
  for (const member of ['a', 'b']) {
    const packets = sent.filter(({ to }) => to === member);
    const parts = packets.flatMap(({ message }) => [...compoundParts(decodeGossip(message).data)]);
    assert.deepEqual(parts, messages(200).slice(16));
  }
});

test('callers share one ping, which follows the messages that wait', () => {
  const node = new BareNode();
  const { joinPackets, membership } = node.state;
  const packetsAtPing: number[] = [];
  const roundTrip: Pings['roundTrip'] = (_, __, done) => {
    packetsAtPing.push(node.packets.length);
    done(true);
  };
  membership.pings = { ...membership.pings, roundTrip };
  let answered = 0;
  for (const message of messages(20)) joinPackets.send(['a'], message);
  for (let call = 0; call < 5; call += 1) joinPackets.roundTrip('a', 100, () => (answered += 1));
  assert.equal(answered, 0);
  node.run(1);
  assert.deepEqual([packetsAtPing, answered], [[17], 5]);
});
