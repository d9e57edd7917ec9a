// Which queued writes the gossip transport sends, to whom, and when it drops them.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PACKET_ROOM_BYTES, recipientsOf } from '../../bare-node.ts';
import { among, BareGossip, distinctWrites, isStraight, writesIn } from './bare-gossip.ts';

const GO = { features: 'go' } as const;

test('a write is no longer retransmitted once a newer one to its key is queued in any list', () => {
  for (const list of ['straight', 'own', 'relay', 'streamed'] as const) {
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
  node.gossip.retry(node.write('k'));
  assert.deepEqual(distinctWrites(node.run(3_000)), ['k@2']);
});

test('writes queued for a straight packet are gossiped if a Go member arrives', () => {
  const node = among('a');
  node.gossip.add('straight', node.write('k'));
  node.add(['b'], GO);
  const sent = node.run(10);
  assert.deepEqual(distinctWrites(sent), ['k@1']);
  assert.deepEqual(recipientsOf(sent), ['a', 'b']);
  assert.ok(!sent.some(isStraight));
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

test('a backlog of several batches is rerouted, and none of it goes in packets', () => {
  const write = among().write('k', { bytes: 1_300 });
  for (const list of ['straight', 'own', 'relay', 'streamed'] as const) {
    const node = among('a', 'b');
    let handedBack = 0;
    node.onBacklog = () => void (handedBack += 1);
    for (let at = 0; at < 500; at += 1) node.gossip.add(list, { ...write, key: `k${at}` });
    assert.equal(node.run(100).length, 0, list);
    assert.equal(handedBack, 500, list);
  }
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
    node.gossip.add('straight', node.write('unnamed'));
    node.run(10);
    if (hasUnsent) node.gossip.add('own', node.write('unsent'));
    node.gossip.stop();
    node.straight.stop();
    node.state.life.close();
    assert.equal(node.gossip.longest, 0);
    node.gossip.add('own', node.write('late'));
    assert.equal(node.clock.pendingCount, 0);
    assert.deepEqual(node.run(1_000), []);
  }
});
