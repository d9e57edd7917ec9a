import assert from 'node:assert/strict';
import { test } from 'node:test';

import { GO_PACKETS, GoPacing } from '../../../src/networkdb/go/go-pacing.ts';
import type { NodeTable } from '../../../src/networkdb/replica/peers/nodes.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';

test('each Go node has its own limit of packets per second', () => {
  const clock = new VirtualClock();
  const get = (name: string) => ({ features: name.startsWith('go') ? null : 0 });
  const nodes = Object.assign(Object.create(null) as NodeTable, { get });
  const pacer = new GoPacing({ clock, nodes });
  const send = (peer: string): number => {
    let sent = 0;
    for (; pacer.hasRoomFor([peer]) && sent < 1_000; sent += 1) pacer.notePacket(peer);
    return sent;
  };
  const sendFor = (peer: string, durationMs: number): number => {
    let sent = send(peer);
    for (let ms = 0; ms < durationMs; ms += 10) {
      clock.runFor(10);
      sent += send(peer);
    }
    return sent;
  };
  assert.ok(Math.abs(sendFor('go1', 30) - GO_PACKETS) <= 4);
  for (let i = 0; i < 2_000; i += 1) pacer.notePacket(`go of a crowd ${i}`);
  assert.ok(send('go1') <= 4, 'it is not forgotten among many');
  assert.ok(Math.abs(sendFor('go1', 1_000) - GO_PACKETS) <= 4);
  clock.runFor(2_000);
  assert.ok(Math.abs(sendFor('go1', 30) - GO_PACKETS) <= 4, 'after a pause all of it again');
  assert.ok(sendFor('ours', 1_000) > 10 * GO_PACKETS);
});
