import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage, RequestOptions, Server, ServerResponse } from 'node:http';
import { Agent, createServer, request } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { createServer as createHttpsServer, Agent as HttpsAgent } from 'node:https';
import { connect } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { WebSocket, WebSocketServer } from 'ws';

import { slow } from '../../support/slow.ts';
import { HOST, portOf, serve } from './servers.ts';

/** With this, a close that waits for its deadline fails the test by its timeout. */
const PATIENT = { graceMs: 3_600_000 };
const LIMIT = { timeout: 60_000 };

/** A shared key needs no certificate, and so no openssl. */
const PSK = Buffer.alloc(32, 1);
const TLS = { ciphers: 'PSK', maxVersion: 'TLSv1.2' } as const;
const KINDS = {
  http: () => ({ server: createServer(), agent: new Agent({ keepAlive: true }) }),
  https: () => ({
    server: createHttpsServer({ ...TLS, pskCallback: () => PSK }),
    agent: new HttpsAgent({
      ...TLS,
      keepAlive: true,
      pskCallback: () => ({ psk: PSK, identity: 'test' }),
      checkServerIdentity: () => undefined,
    }),
  }),
};

async function post(url: string, agent: RequestOptions['agent']): Promise<IncomingMessage> {
  const [answer] = (await once(request(url, { method: 'POST', agent }).end('x'), 'response')) as [
    IncomingMessage,
  ];
  return answer;
}

async function nextResponse(server: Server): Promise<ServerResponse> {
  const [, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
  return response;
}

for (const [kind, create] of Object.entries(KINDS)) {
  test(
    `over ${kind}, a running request is answered in full, and told to leave`,
    LIMIT,
    async (t) => {
      const { server, agent } = create();
      const { url, close } = await serve(t, server, PATIENT);
      const answering = post(url, agent);
      const response = await nextResponse(server);
      const closing = close();
      await assert.rejects(post(url, create().agent), { code: 'ECONNREFUSED' });
      response.writeHead(200, ['set-cookie', 'a=1', 'set-cookie', 'b=2']).end('done');
      const answer = await answering;
      assert.equal(answer.headers.connection, 'close');
      assert.deepEqual(answer.headers['set-cookie'], ['a=1', 'b=2']);
      assert.equal(await text(answer), 'done');
      await closing;
    },
  );

  test(
    `over ${kind}, a POST that meets the close on an idle connection is answered`,
    LIMIT,
    async (t) => {
      const { server, agent } = create();
      server.on('request', (_, response: ServerResponse) => response.end('ok'));
      const { url, close } = await serve(t, server, PATIENT);
      await text(await post(url, agent));
      const answering = post(url, agent);
      await close();
      const answer = await answering;
      assert.deepEqual([answer.headers.connection, await text(answer)], ['close', 'ok']);
    },
  );

  slow(`over ${kind}, a slow client gets all of an answer that has ended`, LIMIT, async (t) => {
    const body = Buffer.alloc(32 * 2 ** 20);
    const { server, agent } = create();
    server.on('request', (_, response: ServerResponse) => response.end(body));
    const { url, close } = await serve(t, server, PATIENT);
    const answer = await post(url, agent);
    const closing = close();
    await sleep(700);
    assert.equal((await buffer(answer)).length, body.length);
    await closing;
  });

  slow(`over ${kind}, idle connections do not hold up the close`, LIMIT, async (t) => {
    const { server, agent } = create();
    server.keepAliveTimeout = 0;
    const { url, close } = await serve(t, server, PATIENT);
    const answers = [post(url, agent), post(url, agent)];
    const responses: ServerResponse[] = [];
    server.on('request', (_, response: ServerResponse) => responses.push(response));
    while (responses.length < 2) await sleep(5);
    responses[0]!.end('ok');
    const unused = connect(portOf(server), HOST).resume();
    await once(server, 'connection');
    const closing = close();
    await once(unused, 'close');
    responses[1]!.end('ok');
    for (const answer of answers) assert.equal(await text(await answer), 'ok');
    await closing;
  });
}

slow('a request that arrives while the process stalls is answered', LIMIT, async (t) => {
  const server = createServer((_, response) => response.end('ok'));
  const { close } = await serve(t, server, PATIENT);
  const socket = connect(portOf(server), HOST);
  await Promise.all([once(server, 'connection'), once(socket, 'connect')]);
  await new Promise(setImmediate);
  const closing = close();
  socket.write('POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 0\r\n\r\n');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400);
  assert.match(await text(socket), /^HTTP\/1.1 200/);
  await closing;
});

test(
  'after graceMs, requests and WebSockets are cut off, also those from before the adoption',
  LIMIT,
  async (t) => {
    const server = createServer().listen(0, HOST);
    const sockets = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload: 1 });
    server.on('upgrade', (...upgrade) => sockets.handleUpgrade(...upgrade, () => undefined));
    await once(server, 'listening');
    const socket = new WebSocket(`ws://${HOST}:${portOf(server)}`);
    await once(socket, 'open');
    const { url, close } = await serve(t, server, { graceMs: 20 });
    const refusal = assert.rejects(post(url, false), { code: 'ECONNRESET' });
    await nextResponse(server);
    await Promise.all([close(), once(socket, 'close'), refusal]);
  },
);

test('an HTTP/2 session is told to leave, and its running stream finishes', LIMIT, async (t) => {
  const server = createHttp2Server();
  const { url, close } = await serve(t, server, PATIENT);
  const session = connectHttp2(url);
  const answer = session.request({ ':method': 'POST' }).end();
  const [stream] = (await once(server, 'stream')) as [ServerHttp2Stream];
  const closing = close();
  await once(session, 'goaway');
  stream.respond();
  stream.resume().end('done');
  assert.equal(await text(answer), 'done');
  await closing;
  assert.equal(server.listenerCount('request'), 0);
});

test('close() may be repeated, and may follow the close of the application', LIMIT, async (t) => {
  for (const before of ['nothing', 'a close', 'a finished close']) {
    const server = createServer();
    const onClose = t.mock.fn();
    const { close } = await serve(t, server.on('close', onClose), PATIENT);
    if (before !== 'nothing') server.close();
    if (before === 'a finished close') await once(server, 'close');
    await Promise.all([close(), close()]);
    await close();
    assert.equal(onClose.mock.callCount(), 1, before);
    assert.equal(Object.hasOwn(server, 'closeIdleConnections'), false);
  }
});

test(
  'fetch() can tell that a stream which began during the close was cut off',
  LIMIT,
  async (t) => {
    const server = createServer();
    const { url, close } = await serve(t, server, { graceMs: 500 });
    const asked = fetch(url);
    const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
    const closed = close();
    response.write('half');
    const answer = await asked;
    assert.equal(answer.headers.get('keep-alive'), 'timeout=0');
    await assert.rejects(answer.text());
    await closed;
  },
);

test(
  'a stream that began during the close fails in fetch() if its process dies',
  LIMIT,
  async (t) => {
    const server = createServer();
    const { url, close } = await serve(t, server);
    const asked = fetch(url);
    const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
    const closed = close();
    response.write('half');
    const answer = await asked;
    // That is what the kernel does with the sockets of a killed process.
    response.socket?.destroy();
    assert.equal(answer.headers.get('keep-alive'), 'timeout=0');
    await assert.rejects(answer.text());
    await closed;
  },
);

test(
  'fetch() is told to leave in every form of writeHead(), which keeps all cookies',
  LIMIT,
  async (t) => {
    const cookies = ['a=1', 'b=2'];
    const pairs = cookies.map((cookie) => ['set-cookie', cookie]);
    for (const headers of [pairs, pairs.flat(), { 'set-cookie': cookies }]) {
      const server = createServer();
      const { url, close } = await serve(t, server, PATIENT);
      const asked = fetch(url);
      const response = await nextResponse(server);
      const closed = close();
      response.writeHead(200, headers).end('done');
      const answer = await asked;
      const seen = [
        answer.headers.get('keep-alive'),
        answer.headers.getSetCookie(),
        await answer.text(),
      ];
      assert.deepEqual(seen, ['timeout=0', cookies, 'done']);
      await closed;
    }
  },
);
