// The bounds on what the gossip transport sends: per second, per member, and per turn of the event loop.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { GO_PACKETS } from '../../../../../src/networkdb/go/go-pacing.ts';
import {
  PACKET_WINDOW_MS,
  PACKETS_PER_WINDOW,
} from '../../../../../src/networkdb/replica/peers/pacing.ts';
import { atMost } from '../../../../support/costs.ts';
import { BareGossip, distinctWrites, writesIn } from './bare-gossip.ts';

for (const list of ['straight', 'own'] as const) {
  const how = list === 'straight' ? 'in straight packets' : 'by gossip';

  test(`writes ${how} and their retransmissions keep to maxBytesPerSecond, and are counted`, () => {
    const node = new BareGossip({ maxBytesPerSecond: 50_000 });
    node.add(['a', 'b']);
    node.fill(list, 60);
    const sent = node.run(1_000).filter((packet) => writesIn(packet).length > 0);
    const bytes = sent.reduce((sum, { message }) => sum + message.length, 0);
    // The credit of 100 ms at the start, and the last send may overdraw.
    assert.ok(bytes >= 50_000 && bytes <= 58_000, `${bytes} bytes`);
    assert.equal(node.state.counters.get('tables.sent.bytes'), bytes);
    assert.equal(node.state.counters.get('tables.sent.packets'), sent.length);
  });

  test(`a burst ${how} fills one window of a member, and then gives way to another network`, () => {
    const node = new BareGossip();
    node.add(['a']);
    node.join('quiet');
    node.attach('a', 'quiet');
    node.fill(list, 100);
    node.gossip.add(list, node.write('other', { network: 'quiet' }));
    assert.equal(node.run(PACKET_WINDOW_MS - 1).length, PACKETS_PER_WINDOW);
    assert.ok(distinctWrites(node.run(PACKET_WINDOW_MS)).includes('other@1'));
  });

  test(`writes ${how} to many networks are spread over turns of the event loop`, () => {
    const node = new BareGossip();
    for (let at = 0; at < 160; at += 1) {
      const name = `n${at}`;
      node.list(name);
      node.join(name);
      node.attach(name, name);
      node.gossip.add(list, node.write(name, { network: name }));
    }
    const sent = node.run(500);
    assert.equal(distinctWrites(sent).length, 160);
    const perTurn = new Map<number, number>();
    for (const { at } of sent) perTurn.set(at, (perTurn.get(at) ?? 0) + 1);
    atMost(Math.max(...perTurn.values()), 130, 'packets in one turn');
  });
}

test('a Go node gets no more packets than its queue takes', () => {
  const node = new BareGossip();
  node.add(['a'], { features: 'go' });
  node.fill('own', 200);
  const { length } = node.run(250);
  assert.ok(length >= GO_PACKETS && length <= 1.25 * GO_PACKETS, `${length} packets`);
});
