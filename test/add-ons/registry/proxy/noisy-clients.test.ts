import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { Server as HttpServer } from 'node:http';
import { createServer } from 'node:http';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { Server } from 'socket.io';
import type { Socket } from 'socket.io-client';
import { io } from 'socket.io-client';

import { slow } from '../../../support/slow.ts';
import { HOST } from '../../http/servers.ts';
import type { Gateway } from './gateway.ts';
import { ask, begin, gateway, headOf } from './gateway.ts';

const CLIENTS = 8;

/** A healthy instance. Its answers and its socket.io sessions begin with its place. */
function instance(t: TestContext, at: number): HttpServer {
  const server = createServer((request, response) => {
    if (request.url === '/throttled') response.writeHead(429).end();
    else if (request.url === '/missing') response.writeHead(404).end();
    // It gives up on a client that stalls.
    else if (request.url === '/upload') setTimeout(() => request.destroy(), 600);
    else if (request.url === '/') setTimeout(() => response.end(`${at}`), 5);
  });
  const chat = new Server(server);
  chat.engine.generateId = () => `${at}.${randomUUID()}`;
  chat.on('connection', (socket) => socket.on('where', (reply: (at: number) => void) => reply(at)));
  t.after(() => chat.engine.close());
  return server;
}

async function connect(
  t: TestContext,
  { port }: Gateway,
  transport: 'polling' | 'websocket',
  query = {},
): Promise<Socket> {
  const options = { transports: [transport], query, forceNew: true, reconnection: false };
  const socket = io(`http://${HOST}:${port}`, options);
  t.after(() => socket.close());
  await once(socket as never, 'connect');
  return socket;
}

/** A reload of a page with slow parts, a stalled upload, and requests that every instance refuses. */
async function makeNoise(to: Gateway): Promise<void> {
  const page = Array.from({ length: 6 }, () => begin(to, { path: '/report' }).end());
  const upload = begin(to, { method: 'POST', path: '/upload', headers: { 'content-length': 9 } });
  upload.write('a');
  for (let count = 0; count < 20; count += 1) {
    await ask(to, { path: '/throttled', headers: { 'x-user': 'bot' } });
    await Promise.all([ask(to, { path: '/missing' }), delay(35)]);
  }
  for (const request of [...page, upload]) request.destroy();
}

slow('noisy clients of a gateway neither move the other users nor blame an instance', async (t) => {
  const to = await gateway(t, [instance(t, 0), instance(t, 1)], {
    route: ({ headers, url }) => {
      const query = new URLSearchParams(url!.split('?')[1]);
      const place = query.get('sid') ?? query.get('at');
      if (place !== null) return { only: ({ at }) => place.startsWith(`${at}`) };
      return { affinity: headers['x-user'] as string | undefined };
    },
  });
  const placeOf = async (user?: number): Promise<string> =>
    (await ask(to, { headers: user === undefined ? {} : { 'x-user': `user ${user}` } })).body;
  const homes: string[] = [];
  for (let user = 0; user < CLIENTS; user += 1) homes.push(await placeOf(user));
  // All WebSockets are on one instance, as after the other's restart.
  const sockets = await Promise.all([
    ...Array.from({ length: 40 }, () => connect(t, to, 'websocket', { at: 0 })),
    ...Array.from({ length: 10 }, (_, n) => connect(t, to, 'polling', { at: n % 2 })),
  ]);

  let isNoisy = true;
  const free: string[] = [];
  const users = homes.map(async (home, user) => {
    while (isNoisy || free.length < 200) {
      assert.equal(await placeOf(user), home);
      free.push(await placeOf());
    }
  });
  const noise = async (): Promise<void> => {
    for (let round = 0; round < 3; round += 1) {
      await makeNoise(to);
      await Promise.all(sockets.map((socket) => socket.emitWithAck('where')));
    }
  };
  await Promise.all([noise().finally(() => (isNoisy = false)), ...users]);

  const share = free.filter((at) => at === '0').length / free.length;
  assert.ok(share > 0.3 && share < 0.7, `${share}`);
  // Only the bot's first 429 cannot be told from a fault.
  assert.deepEqual(
    to.orders
      .stats()
      .map(({ failures }) => failures)
      .sort(),
    [0, 1],
  );
  assert.equal(to.balancer.counts.failures, 1);
});

slow('an instance that resets an upload between two chunks is blamed', async (t) => {
  const to = await gateway(t, [
    (request, response) => (request.method === 'GET' ? response.end() : request.destroy()),
  ]);
  await ask(to);
  const upload = begin(to, { method: 'POST', headers: { 'content-length': 9 } });
  upload.write('a');
  assert.equal((await headOf(upload)).statusCode, 502);
  upload.destroy();
  assert.equal(to.orders.stats()[0]!.failures, 1);
});

slow(
  'an instance that resets every paused upload is blamed, if another finishes them',
  async (t) => {
    const to = await gateway(t, [
      (request) => void setTimeout(() => request.destroy(), 300),
      (request, response) => void request.resume().on('end', () => response.end()),
    ]);
    const upload = async (): Promise<void> => {
      const request = begin(to, { method: 'POST', headers: { 'content-length': 2 } });
      request.write('a');
      await Promise.all([headOf(request), delay(500).then(() => request.end('b'))]);
      request.destroy();
    };
    for (let round = 0; round < 5; round += 1) await Promise.all(Array.from({ length: 8 }, upload));
    assert.equal(to.orders.stats().filter(({ failures }) => failures > 0).length, 1);
  },
);
