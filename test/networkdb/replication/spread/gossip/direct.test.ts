// Direct packets: retransmissions, acknowledgements, and the way through a third member.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../../src/codec/index.ts';
import { Detours } from '../../../../../src/networkdb/replication/spread/gossip/detours.ts';
import { VirtualClock } from '../../../../../src/simulator/index.ts';
import { PACKET_ROOM_BYTES, recipientsOf } from '../../bare-node.ts';
import type { BareGossip } from './bare-gossip.ts';
import { among, directOf, writesIn } from './bare-gossip.ts';

const unanswering = ({ rings, gossip }: BareGossip): readonly string[] =>
  gossip.unanswering(rings.of(asKeyspace('prod')));

test('each unacknowledged packet is sent again one gossip interval after its own last send', () => {
  const node = among('a');
  node.gossip.add('direct', node.write('x'));
  node.clock.runFor(100);
  node.gossip.add('direct', node.write('y'));
  assert.deepEqual(
    node.run(250).map((packet) => `${packet.at} ${writesIn(packet).join()}`),
    ['0 x@1', '100 y@1', '200 x@1', '300 y@1'],
  );
});

test('a member that has left gets no retransmission, and nothing is rerouted for it', () => {
  const node = among('a', 'b');
  node.gossip.add('direct', node.write('k'));
  node.run(10);
  node.state.replica.depart(node.record('a'));
  assert.ok(!recipientsOf(node.run(1_000)).includes('a'));
  assert.deepEqual(node.unanswered, ['b k']);
});

test('a member counts as unanswering until it acknowledges something, is gone, or ten seconds pass', () => {
  const ends = [
    (node: BareGossip): unknown => node.receive({ acknowledged: [2] }),
    (node: BareGossip): unknown => node.gossip.memberGone('a'),
    (node: BareGossip): unknown => node.run(10_000),
  ];
  for (const end of ends) {
    const node = among('a');
    node.gossip.add('direct', node.write('k'));
    node.run(1_000);
    assert.deepEqual(unanswering(node), ['a']);
    end(node);
    assert.deepEqual(unanswering(node), []);
  }
});

test('a member that comes back gets no detours for what it missed before it was gone', () => {
  const node = among('a', 'b');
  node.gossip.add('direct', node.write('missed'));
  node.run(1_000);
  node.gossip.memberGone('a');
  node.gossip.add('direct', node.write('k'));
  const detoured = node
    .run(10)
    .map((packet) => directOf(packet).to)
    .filter((to) => to !== '');
  assert.deepEqual(detoured, ['b']);
});

test('a packet is passed on only to another living member, and only if it fits', () => {
  const node = among('a', 'b');
  const { message: writes } = node.write('k');
  for (const to of ['stranger', 'self']) node.receive({ to, number: 2, writes });
  node.receive({ to: 'b', number: 2, writes: new Uint8Array(PACKET_ROOM_BYTES) });
  assert.deepEqual(node.run(1_000), []);
  node.receive({ to: 'b', number: 2, writes });
  assert.deepEqual(
    node.run(1_000).map((packet) => [packet.to, directOf(packet).via, ...writesIn(packet)]),
    [['b', 'self', 'k@1']],
  );
  assert.equal(node.state.counters.get('tables.sent.passedOn'), 1);
});

test('packets that came through a third member share one acknowledgement, which returns that way', () => {
  const node = among('a', 'b');
  for (const number of [2, 4]) {
    node.receive({ via: 'b', number });
    node.clock.runFor(100);
  }
  assert.deepEqual(
    node
      .run(1_000)
      .map((packet) => [packet.to, directOf(packet).to, directOf(packet).acknowledged]),
    [['b', 'a', [2, 4]]],
  );
});

test('loss that is spread over all paths keeps detours on, although each path has lost little', () => {
  const detours = new Detours(new VirtualClock());
  const missesOne = (member: string): boolean => {
    detours.overdue(member);
    detours.proven(member);
    detours.score(member, true);
    return detours.areNeeded(member);
  };
  assert.deepEqual(['a', 'b', 'c', 'd'].map(missesOne), [false, false, false, true]);
});
