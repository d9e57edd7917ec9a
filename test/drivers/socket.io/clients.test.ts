import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';

import type { Socket } from 'socket.io-client';

import { slow } from '../../support/slow.ts';
import type { ChatServer } from '../../support/socket-io-servers.ts';
import { heard, startServer, stopServers, untilCount } from '../../support/socket-io-servers.ts';

/* Three servers with one client each. An operation on one server reaches all clients. */

let servers: ChatServer[] = [];
let a: ChatServer;
let b: ChatServer;
let c: ChatServer;

/** Collects each client's `news` events until all receive the `end` event that follows them. */
async function heardBy(send: () => void): Promise<unknown[][]> {
  const clients = servers.map(({ client }) => {
    const events: unknown[] = [];
    const listener = (...args: unknown[]): void => {
      events.push(args);
    };
    client.on('news', listener);
    return { client, events, listener };
  });
  const ends = servers.map(async ({ client }) => heard(client, 'end'));
  send();
  a.io.emit('end');
  await Promise.all(ends);
  for (const { client, listener } of clients) client.off('news', listener);
  return clients.map(({ events }) => events);
}

/** Waits until all servers have processed earlier messages, which they handle in order. */
const settled = async (): Promise<unknown> => heardBy(() => undefined);

describe('the clients of three servers', () => {
  before(async () => {
    a = await startServer();
    b = await startServer(a);
    c = await startServer(a);
    servers = [a, b, c];
    await untilCount(servers, 3);
  });

  after(async () => stopServers(servers));

  test('an event reaches the clients of all servers, and all get the same', async () => {
    const order = {
      toJSON: () => ({ id: 'order-1', at: new Date(0), proof: Buffer.from([1, 2]) }),
    };
    const given = ['text', 7, [null, undefined], new Uint8Array([3, 4]), { deep: [order] }];
    const [here, ...elsewhere] = await heardBy(() => a.io.emit('news', ...given));
    const at = '1970-01-01T00:00:00.000Z';
    const proof = Buffer.from([1, 2]);
    const expected = [
      'text',
      7,
      [null, null],
      Buffer.from([3, 4]),
      { deep: [{ id: 'order-1', at, proof }] },
    ];
    assert.deepEqual(here, [expected]);
    for (const each of elsewhere) assert.deepEqual(each, here);
  });

  test('rooms and exclusions apply on all servers', async () => {
    b.socket.data = { name: 'b' };
    a.io.in(b.socket.id).socketsJoin(['red', 'blue']);
    a.io.in(c.socket.id).socketsJoin('red');
    await settled();
    assert.deepEqual(await heardBy(() => a.io.to('red').emit('news', 1)), [[], [[1]], [[1]]]);
    const except = await heardBy(() => a.io.to('red').except('blue').emit('news', 2));
    assert.deepEqual(except, [[], [], [[2]]]);
    assert.deepEqual(await heardBy(() => a.io.local.emit('news', 3)), [[[3]], [], []]);
    const [found, ...more] = await a.io.in('blue').fetchSockets();
    assert.deepEqual([found?.id, found?.data, more], [b.socket.id, { name: 'b' }, []]);
    a.io.socketsLeave('red');
    await settled();
    assert.deepEqual(await heardBy(() => a.io.to('red').emit('news', 4)), [[], [], []]);
  });

  test('clients of all servers acknowledge, with binary data too', async () => {
    for (const [at, { client }] of servers.entries()) {
      client.once('question', (text: string, reply: (value: unknown) => void) => {
        reply(Buffer.from([text.length, at]));
      });
    }
    const replies = (await a.io.timeout(10_000).emitWithAck('question', 'abc')) as Buffer[];
    assert.ok(replies.every((reply) => Buffer.isBuffer(reply)));
    assert.deepEqual(replies.map((reply) => [...reply]).sort(), [
      [3, 0],
      [3, 1],
      [3, 2],
    ]);
    const [remote] = await a.io.in(b.socket.id).fetchSockets();
    b.client.once('question', (reply: (value: string) => void) => {
      reply('from b');
    });
    assert.equal(await remote?.timeout(10_000).emitWithAck('question'), 'from b');
    assert.deepEqual(await a.io.to('nobody').timeout(10_000).emitWithAck('question'), []);
  });

  test('servers send each other events and requests', async () => {
    const told = Promise.all([b, c].map(async ({ io }) => heard(io, 'told')));
    a.io.serverSideEmit('told', 1, Buffer.from([2]));
    assert.deepEqual(await told, [
      [1, Buffer.from([2])],
      [1, Buffer.from([2])],
    ]);
    b.io.on('asked', (what: string, reply: (value: string) => void) => {
      reply(`b has ${what}`);
    });
    c.io.on('asked', (what: string, reply: (value: string) => void) => {
      reply(`c has ${what}`);
    });
    const replies = await a.io.serverSideEmitWithAck('asked', 'tea');
    assert.deepEqual(replies.sort(), ['b has tea', 'c has tea']);
  });

  test('a request does not wait for servers that lack the namespace', async () => {
    const [ofA, ofB] = [a.io.of('/some'), b.io.of('/some')];
    const client: Socket = b.client.io.socket('/some');
    await heard(client, 'connect');
    assert.equal((await ofA.fetchSockets()).length, 1);
    ofB.on('asked', (reply: (value: string) => void) => {
      reply('b');
    });
    assert.deepEqual(await ofA.serverSideEmitWithAck('asked'), ['b']);
    client.once('question', (reply: (value: number) => void) => {
      reply(1);
    });
    assert.deepEqual(await ofA.timeout(10_000).emitWithAck('question'), [1]);
    // Events in this namespace do not reach the other one.
    assert.deepEqual(await heardBy(() => ofA.emit('news')), [[], [], []]);
    client.disconnect();
  });

  slow('servers with another name on the same network receive nothing', async () => {
    const other = await startServer(a, { name: 'other' });
    try {
      assert.equal(await other.io.of('/').adapter.serverCount(), 1);
      assert.deepEqual(
        (await other.io.fetchSockets()).map(({ id }) => id),
        [other.socket.id],
      );
      assert.equal((await a.io.fetchSockets()).length, 3);
      other.client.on('news', () => {
        assert.fail('a server with another name received the event');
      });
      await heardBy(() => a.io.emit('news'));
      await other.io.timeout(10_000).to('nobody').emitWithAck('end');
    } finally {
      await stopServers([other]);
    }
  });

  test('one server disconnects the clients of all', async () => {
    const ends = servers.map(async ({ client }) => heard(client, 'disconnect'));
    a.io.disconnectSockets();
    assert.deepEqual(
      (await Promise.all(ends)).map(([reason]) => reason as string),
      Array(3).fill('io server disconnect'),
    );
  });
});
