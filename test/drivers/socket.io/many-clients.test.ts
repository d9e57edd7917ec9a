import assert from 'node:assert/strict';

import { createAdapter } from '../../../src/drivers/socket.io/index.ts';
import { countCalls, upTo, withPair } from '../../support/readers.ts';
import { slow } from '../../support/slow.ts';
import { Client, serverOf } from './in-memory.ts';

slow("another server's burst reaches many clients in order, over several turns", () =>
  withPair(async (a, b, world) => {
    const [crowded, sender] = [a, b].map((each) => serverOf({ adapter: createAdapter(each) }));
    const clients = await Promise.all(
      upTo(64).map((at) => Client.connect(world, crowded!, `${at}`)),
    );
    const calls = countCalls(a);
    for (const { socket } of clients) await socket.onAnyOutgoing(calls.add).join('room');
    for (const at of upTo(40)) (at < 20 ? sender! : sender!.to('room')).emit('news', at);
    await world.sleep(100);
    for (const { got } of clients)
      assert.deepEqual(
        got.map(([, at]) => at),
        upTo(40),
      );
    assert.equal(calls.mostInOneTurn, 1_024);
  }),
);

slow('a busy server keeps up with steady broadcasts to many clients', () =>
  withPair(async (a, b, world) => {
    const [crowded, sender] = [a, b].map((each) => serverOf({ adapter: createAdapter(each) }));
    const [client] = await Promise.all(
      upTo(256).map((at) => Client.connect(world, crowded!, `${at}`)),
    );
    world.node('n1').every(1, () => world.node('n1').pause(100));
    for (const at of upTo(300)) {
      sender!.emit('news', at);
      await world.sleep(4);
    }
    await world.sleep(1_000);
    assert.equal(client!.got.length, 300);
  }),
);

slow("a burst that takes a slow server seconds has gone out before a stop's callback", () =>
  withPair(async (a, b, world) => {
    const [crowded, sender] = [a, b].map((each) => serverOf({ adapter: createAdapter(each) }));
    const clients = await Promise.all(
      upTo(128).map((at) => Client.connect(world, crowded!, `${at}`)),
    );
    const node = world.node('n1');
    let sent = 0;
    clients[0]!.socket.onAnyOutgoing(() => {
      if ((sent += 1) % 8 === 0) node.pause(400);
    });
    for (const at of upTo(100)) sender!.emit('news', at);
    await world.until(() => sent > 0);
    await node.db.stop(() => assert.equal(sent, 100));
  }),
);
