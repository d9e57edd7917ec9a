import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Server, ServerOptions } from 'socket.io';
import * as defaultParser from 'socket.io-parser';

import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { createAdapter } from '../../../src/drivers/socket.io/index.ts';
import { slow } from '../../support/slow.ts';
import { Client, serverOf } from './in-memory.ts';

/* Values that JSON cannot carry, and requests at a server's last moments. */

async function twoServers(
  run: (world: World, first: Server, second: Server, warnings: string[]) => Promise<void>,
  options: Partial<ServerOptions> = {},
): Promise<void> {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const warnings: string[] = [];
    const [first, second] = await Promise.all(
      world.nodes.map(async ({ db }) => {
        db.on('warning', ({ message }) => warnings.push(message));
        return serverOf({ ...options, adapter: createAdapter(await db.joinNetwork('chat')) });
      }),
    );
    await world.sleep(1_000);
    await run(world, first!, second!, warnings);
  });
}

function nested(depth: number): unknown {
  return JSON.parse('['.repeat(depth) + ']'.repeat(depth));
}

async function namesIn(io: Pick<Server, 'fetchSockets'>): Promise<unknown[]> {
  return (await io.fetchSockets()).map(({ data }) => (data as { name: string }).name);
}

slow('a socket whose data cannot be encoded is listed without those fields', async () => {
  await twoServers(async (world, first, second, warnings) => {
    const { socket } = await Client.connect(world, second, 'odd');
    await Client.connect(world, second, 'plain');
    Object.assign(socket.data as object, { self: socket.data as unknown, id: 1n, role: 'admin' });
    socket.handshake.auth = { token: nested(100_000) };
    const [odd, plain] = await first.fetchSockets();
    assert.deepEqual([odd!.data, plain!.data], [{ name: 'odd', role: 'admin' }, { name: 'plain' }]);
    assert.equal(odd!.handshake.auth, undefined);
    assert.match(warnings.join(), /leaves out .*: handshake\.auth, data\.self, data\.id$/);
  });
});

test('a reply that cannot be encoded fails the request at once, and names the cause', async () => {
  await twoServers(async (world, first, second) => {
    second.on('count', (reply: (value: bigint) => void) => reply(1n));
    const askedAt = world.now;
    await assert.rejects(first.serverSideEmitWithAck('count'), {
      code: 'ERR_TABLE_CODEC',
      message: /^n2 could not send its answer: .*BigInt/,
    });
    assert.ok(world.now - askedAt < 100);
    assert.throws(() => first.serverSideEmit('news', 1n), TypeError);
  });
});

test('a custom parser gives local and remote clients the same values, in both directions', async () => {
  const parser = {
    ...defaultParser,
    Encoder: class extends defaultParser.Encoder {
      constructor() {
        super((_key, value: unknown) => (typeof value === 'bigint' ? `${value}n` : value));
      }
    },
    Decoder: class extends defaultParser.Decoder {
      constructor() {
        super((_key, value: unknown) =>
          typeof value === 'string' && /^\d+n$/.test(value) ? BigInt(value.slice(0, -1)) : value,
        );
      }
    },
  };
  await twoServers(
    async (world, first, second) => {
      const near = await Client.connect(world, first, 'near', { parser });
      const far = await Client.connect(world, second, 'far', { parser });
      [near.reply, far.reply] = [1n, 2n];
      const order = { id: 12n, bytes: Buffer.from('x') };
      assert.deepEqual(await first.timeout(60_000).emitWithAck('order', order), [1n, 2n]);
      assert.deepEqual([near.got, far.got], [[['order', order]], [['order', order]]]);
    },
    { parser },
  );
});

test('a local broadcast with acknowledgements does not wait for other servers', async () => {
  await twoServers(async (world, first, second) => {
    await Client.connect(world, first, 'near');
    await Client.connect(world, second, 'far');
    assert.deepEqual(await first.local.timeout(2_000).emitWithAck('who'), ['near']);
  });
});

test('disconnect handlers see the other servers while their own server closes, and after', async () => {
  await twoServers(async (world, first, second) => {
    const { socket } = await Client.connect(world, first, 'leaves');
    await Client.connect(world, second, 'stays');
    let left: unknown;
    socket.on('disconnect', () => void namesIn(first).then((names) => (left = names)));
    await first.close();
    await world.sleep(0);
    assert.deepEqual(left, ['stays']);
    assert.deepEqual(await namesIn(first), ['stays']);
    await world.node('n1').db.leave();
    assert.deepEqual(await namesIn(first), []);
  });
});

test('a request outlives the dynamic namespace that made it', async () => {
  await twoServers(
    async (world, first, second) => {
      for (const io of [first, second]) io.of(/^\/doc-\d+$/);
      const { socket } = await Client.connect(world, first, 'leaves', { nsp: '/doc-1' });
      await Client.connect(world, second, 'stays', { nsp: '/doc-1' });
      socket.disconnect();
      assert.deepEqual(await namesIn(socket.nsp), ['stays']);
    },
    { cleanupEmptyChildNamespaces: true },
  );
});

test('a callback of serverSideEmit() that throws raises a warning', async () => {
  await twoServers(async (world, first, second, warnings) => {
    second.on('ask', (answer: (value: number) => void) => answer(1));
    first.serverSideEmit('ask', () => {
      throw new Error('a bug');
    });
    await world.sleep(1_000);
    assert.deepEqual(warnings, ['socket.io: a listener threw: a bug']);
  });
});
