import assert from 'node:assert/strict';

import type { Server } from 'socket.io';

import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { createAdapter } from '../../../src/drivers/socket.io/index.ts';
import { slow } from '../../support/slow.ts';
import { Client, serverOf } from './in-memory.ts';

/* `route: 'watchers'`. like-built-in.test.ts checks what clients see; these check what travels, and when. */

async function routed(
  run: (world: World, first: Server, second: Server) => Promise<void>,
): Promise<void> {
  await simulate({ seed: 1, nodes: 3, network: { latencyMs: 20 } }, async (world) => {
    const [first, second] = await Promise.all(
      world.nodes.map(async ({ db }) =>
        serverOf({ adapter: createAdapter(await db.joinNetwork('chat'), { route: 'watchers' }) }),
      ),
    );
    await world.sleep(1_000);
    // A server learns the others' rooms when it first sends.
    first!.emit('hello');
    await world.sleep(1_000);
    await run(world, first!, second!);
  });
}

function streamBytes(world: World): number {
  return world.network.counters()['streams.bytes'] ?? 0;
}

slow('a message travels only to the servers that have its room', async () => {
  await routed(async (world, first, second) => {
    const near = await Client.connect(world, first, 'near');
    const far = await Client.connect(world, second, 'far');
    await Promise.all([near.socket.join('here'), far.socket.join('there')]);
    const payload = Buffer.alloc(100_000);
    const copiesFor = async (room: string): Promise<number> => {
      const before = streamBytes(world);
      first.to(room).emit('news', payload);
      await world.sleep(1_000);
      return Math.floor((streamBytes(world) - before) / payload.length);
    };
    assert.equal(await copiesFor('here'), 0);
    assert.equal(await copiesFor(near.socket.id), 0);
    assert.equal(await copiesFor('there'), 1);
    assert.equal(await copiesFor(far.socket.id), 2);
    await far.socket.leave('there');
    await world.sleep(100);
    assert.equal(await copiesFor('there'), 0);
    assert.deepEqual([near.got.length, far.got.length], [2, 2]);
  });
});

slow(
  'a room is reached once join() has resolved, and a socket as soon as it has an id',
  async () => {
    await routed(async (world, first, second) => {
      const { socket, got } = await Client.connect(world, second, 'far');
      first.to(socket.id).emit('by id');
      const rooms = ['plain', 'x'.repeat(5_000), '\ud800', 7 as never];
      for (const room of rooms) {
        await socket.join(room);
        first.to(room).emit('by room');
      }
      await world.sleep(100);
      assert.deepEqual(got.flat(), ['by id', ...rooms.map(() => 'by room')]);
    });
  },
);

slow('commands reach a socket that has only just joined their room', async () => {
  await routed(async (world, first, second) => {
    const { socket } = await Client.connect(world, second, 'far');
    void socket.join(['paid', 'staff']);
    first.in('staff').socketsJoin('admins');
    first.in('paid').socketsLeave('paid');
    await world.sleep(100);
    assert.deepEqual([...socket.rooms], [socket.id, 'staff', 'admins']);
    void socket.join('banned');
    first.in('banned').disconnectSockets();
    await world.sleep(100);
    assert.equal(socket.connected, false);
  });
});

slow('a room is reached right after socketsJoin(), however many rooms follow', async () => {
  await routed(async (world, first, second) => {
    const { got } = await Client.connect(world, second, 'far');
    first.socketsJoin('lobby');
    first.in('nobody').socketsJoin(Array.from({ length: 10_001 }, (_, at) => `room-${at}`));
    first.to('lobby').emit('welcome');
    await world.sleep(1_000);
    assert.deepEqual(got, [['welcome']]);
  });
});

slow('an unknown route is refused, and so is a second route for an open server', async () => {
  await routed(async (world) => {
    const network = world.node('n1').db.network('chat')!;
    const misuse = { code: 'ERR_ARGUMENT_INVALID' };
    assert.throws(() => createAdapter(network, { name: 'other', route: 'rooms' as never }), misuse);
    assert.throws(() => createAdapter(network), misuse);
  });
});
