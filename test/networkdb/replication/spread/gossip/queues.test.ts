// Which queued writes the gossip transport sends, to whom, and when it drops them.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PACKET_ROOM_BYTES, recipientsOf } from '../../bare-node.ts';
import { among, BareGossip, distinctWrites, isDirect, writesIn } from './bare-gossip.ts';

const GO = { features: 'go' } as const;

test('a write is no longer retransmitted once a newer one to its key is queued in any list', () => {
  for (const list of ['direct', 'own', 'relay', 'streamed'] as const) {
    const node = among('a', 'b');
    node.gossip.add('own', node.write('k'));
    node.run(10);
    node.gossip.add(list, node.write('k', { time: 2 }));
    assert.deepEqual(distinctWrites(node.run(3_000)), ['k@2'], list);
  }
});

test('a write is no longer retransmitted once a newer one to its key takes another transport', () => {
  const node = among('a', 'b');
  node.gossip.add('own', node.write('k'));
  node.run(10);
  node.gossip.forget(node.write('k', { time: 2 }));
  assert.deepEqual(node.run(3_000), []);
});

test('a write that a connection failed to deliver does not displace a newer one', () => {
  const node = among('a', 'b');
  node.gossip.add('own', node.write('k', { time: 2 }));
  node.gossip.retry('own', node.write('k'));
  assert.deepEqual(distinctWrites(node.run(3_000)), ['k@2']);
});

test('writes queued for direct packets take the gossip ring if a Go member arrives', () => {
  const node = among('a');
  node.gossip.add('direct', node.write('k'));
  node.add(['b'], GO);
  const sent = node.run(10);
  assert.deepEqual(distinctWrites(sent), ['k@1']);
  assert.deepEqual(recipientsOf(sent), ['a', 'b']);
  assert.ok(!sent.some(isDirect));
});

test('no packet is empty or too large while local and relayed writes are sent and retransmitted', () => {
  const node = among('a', 'b');
  for (let at = 0; at < 4; at += 1) {
    node.gossip.add('own', node.write(`own${at}`, { bytes: 800 }));
    node.gossip.add('relay', node.write(`relayed${at}`, { bytes: 800 }));
    node.clock.runFor(70);
  }
  const sent = node.run(3_000);
  assert.equal(distinctWrites(sent).length, 8);
  for (const packet of sent) {
    assert.ok(packet.message.length <= PACKET_ROOM_BYTES);
    assert.equal(writesIn(packet).length, 1);
  }
});

test('a silent neighbour must acknowledge the last retransmission, in packets that fit', () => {
  const node = among('a', 'b');
  // Together they fill a packet, and leave no room for the header of a direct one.
  for (const key of ['x', 'y']) node.gossip.add('relay', node.write(key, { bytes: 685 }));
  const asked = node.run(4_000).filter(isDirect);
  assert.deepEqual(distinctWrites(asked), ['x@1', 'y@1']);
  assert.ok(asked.every(({ message }) => message.length <= PACKET_ROOM_BYTES));
  assert.deepEqual(node.unanswered.sort(), ['a x', 'a y', 'b x', 'b y']);
});

test('a write that a neighbour has not sent back is rerouted if it fits no direct packet', () => {
  const node = among('a', 'b');
  node.gossip.add('relay', node.write('k', { bytes: node.gossip.eventRoomBytes }));
  assert.ok(!node.run(4_000).some(isDirect));
  assert.deepEqual(node.unanswered.sort(), ['a k', 'b k']);
});

test('in a gossip ring of two, a write is sent back once and never retransmitted', () => {
  const node = among('a');
  node.gossip.add('relay', node.write('k'), node.record('a').address);
  assert.deepEqual(recipientsOf(node.run(3_000)), ['a']);
});

test('a backlog of several batches is rerouted, and none of it goes in packets', () => {
  const write = among().write('k', { bytes: 1_300 });
  for (const list of ['direct', 'own', 'relay', 'streamed'] as const) {
    const node = among('a', 'b');
    let handedBack = 0;
    node.onBacklog = () => void (handedBack += 1);
    for (let at = 0; at < 500; at += 1) node.gossip.add(list, { ...write, key: `k${at}` });
    assert.equal(node.run(100).length, 0, list);
    assert.equal(handedBack, 500, list);
  }
});

test('a local write enters every zone at once, unless a member runs Go', () => {
  const firstRecipients = (announced: { features?: 'go' }): string[] => {
    const node = new BareGossip();
    for (const zone of 'abcdef') node.add([`${zone}1`, `${zone}2`], { ...announced, zone });
    node.gossip.add('own', node.write('k'));
    return recipientsOf(node.run(1));
  };
  assert.deepEqual(new Set(firstRecipients({}).map((name) => name[0])), new Set('abcdef'));
  assert.equal(firstRecipients(GO).length, 3);
});

test('writes wait until the gossip sender starts', () => {
  const node = new BareGossip({}, false);
  node.add(['a']);
  node.gossip.add('own', node.write('k'));
  assert.deepEqual(node.run(100), []);
  node.gossip.start();
  assert.deepEqual(distinctWrites(node.run(10)), ['k@1']);
});

test('queued writes are dropped, and no timer stays, when the last peer goes or the network is closed', () => {
  const ends = [
    (node: BareGossip): void => node.state.replica.depart(node.record('a')),
    (node: BareGossip): void => node.state.attachments.dropOwn('prod'),
  ];
  for (const end of ends) {
    const node = among('a');
    node.gossip.add('own', node.write('k'));
    node.run(10);
    end(node);
    assert.deepEqual(node.run(1_000), []);
    assert.deepEqual(node.gossip.size, { own: 0, relay: 0 });
    assert.equal(node.clock.pendingCount, 0);
  }
});

test('a stopped gossip sender holds no write and no timer, and sends nothing', () => {
  for (const hasUnsent of [false, true]) {
    const node = among('a', 'b');
    node.gossip.add('own', node.write('sent'));
    node.gossip.add('direct', node.write('unacknowledged'));
    node.run(10);
    if (hasUnsent) node.gossip.add('own', node.write('unsent'));
    node.gossip.stop();
    node.state.life.close();
    assert.equal(node.gossip.longest, 0);
    assert.equal(node.gossip.direct.lengthOf(node.write('k').keyspace), 0);
    node.gossip.add('own', node.write('late'));
    assert.equal(node.clock.pendingCount, 0);
    assert.deepEqual(node.run(1_000), []);
  }
});
