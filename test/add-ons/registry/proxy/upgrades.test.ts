import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage, Server } from 'node:http';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { connect } from 'node:net';
import { test } from 'node:test';

import { until } from '../../../../testkit/until.ts';
import {
  answering,
  ask,
  CLOSED,
  gateway,
  IN_ORDER,
  inFlight,
  mirror,
  raw,
  seenIn,
} from './gateway.ts';

const UPGRADE = 'Connection: Upgrade\r\nUpgrade: WebSocket\r\n';
const H2C = 'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AA\r\n';
const HANDSHAKE = `GET / HTTP/1.1\r\nHost: a\r\n${UPGRADE}\r\n`;
const GRANTED = `HTTP/1.1 101 Switching Protocols\r\n${UPGRADE}Sec-WebSocket-Accept: key\r\n\r\n`;

async function nextUpgrade(instance: Server): Promise<Socket> {
  const [, socket] = (await once(instance, 'upgrade')) as [IncomingMessage, Socket];
  return socket.on('error', () => undefined).on('end', () => socket.destroy());
}

test('a WebSocket passes a closed port, loses no early byte, and ends with either side', async (t) => {
  const instance = createServer();
  const to = await gateway(t, [CLOSED, instance], IN_ORDER);
  for (const closer of ['client', 'instance']) {
    const client = connect(to.port, '127.0.0.1');
    let got = '';
    client.on('data', (chunk) => (got += String(chunk))).write(`${HANDSHAKE}early`);
    const socket = await nextUpgrade(instance);
    socket.write(`${GRANTED}hello `);
    socket.pipe(socket);
    await until(() => got.endsWith('\r\n\r\nhello early'));
    assert.match(got, /^HTTP\/1.1 101 [^]*sec-websocket-accept: key/);
    await until(() => inFlight(to) === 1);
    (closer === 'client' ? client : socket).resetAndDestroy();
    await until(() => client.destroyed && socket.destroyed && inFlight(to) === 0);
  }
  assert.deepEqual(to.failures, []);
});

test('a WebSocket loses no early byte on a connection that has served a request', async (t) => {
  let connections = 0;
  const instance = createServer(mirror).on('connection', () => (connections += 1));
  const to = await gateway(t, [instance]);
  await ask(to);
  const client = connect(to.port, '127.0.0.1');
  let got = '';
  client.on('data', (chunk) => (got += String(chunk))).write(HANDSHAKE);
  const socket = await nextUpgrade(instance);
  socket.write(`${GRANTED}hello `);
  await until(() => got.endsWith('hello '));
  socket.write('again');
  await until(() => got.endsWith('\r\n\r\nhello again'));
  assert.equal(connections, 1);
});

test('a refused WebSocket gets the answer, and what its client has sent ahead goes nowhere', async (t) => {
  const seen: unknown[] = [];
  const to = await gateway(t, [
    ({ url }, response) => (seen.push(url), response.writeHead(401).end('who?')),
  ]);
  const got = await raw(to, `${HANDSHAKE}GET /inner HTTP/1.1\r\nHost: a\r\n\r\n`);
  assert.match(got, /^HTTP\/1.1 401 [^]*who\?/);
  await ask(to, { path: '/next' });
  assert.deepEqual(seen, ['/', '/next']);
});

test('a client that leaves during the handshake ends it at the instance', async (t) => {
  const instance = createServer();
  const client = connect((await gateway(t, [instance])).port, '127.0.0.1');
  client.write(HANDSHAKE);
  const socket = await nextUpgrade(instance);
  client.destroy();
  await once(socket.resume(), 'close');
});

test('an offer of another protocol is an ordinary request, as Java and curl expect of h2c', async (t) => {
  const to = await gateway(t, [mirror], {
    middleware: (message) => (message.url = `/checked${message.url}`),
  });
  const large = 'x'.repeat(200_000);
  const chunked = 'Transfer-Encoding: chunked\r\n\r\n';
  for (const [rest, body] of [
    ['\r\n', ''],
    ['Content-Length: 1\r\n\r\na', 'a'],
    ['Expect: 100-continue\r\nContent-Length: 1\r\n\r\na', 'a'],
    [`Content-Length: ${large.length}\r\n\r\n${large}`, large],
    [`${chunked}0\r\n\r\n`, ''],
    [`${chunked}${large.length.toString(16)}\r\n${large}\r\n0\r\n\r\n`, large],
  ] as const) {
    const got = await raw(to, `POST /a HTTP/1.1\r\nHost: a\r\n${H2C}${rest}`);
    const { headers, url, body: seenBody } = seenIn({ body: got });
    assert.deepEqual(
      [url, headers.upgrade, headers['http2-settings'], seenBody === body],
      ['/checked/a', undefined, undefined, true],
    );
    assert.equal(got.startsWith('HTTP/1.1 100 '), rest.startsWith('Expect'));
  }
});

test("a WebSocket passes the server's middleware, unless a listener of the application hands it over", async (t) => {
  const instance = createServer().on('upgrade', ({ url }, socket) =>
    socket.end(`${GRANTED}${url}`),
  );
  const to = await gateway(t, [instance], {
    middleware: (message) => (message.url = '/checked'),
  });
  assert.match(await raw(to, HANDSHAKE), /^HTTP\/1.1 101 [^]*\n\/checked$/);
  to.server.removeAllListeners('upgrade').on('upgrade', (...args) => to.proxy.upgrade(...args));
  assert.match(await raw(to, HANDSHAKE), /^HTTP\/1.1 101 [^]*\n\/$/);
});

test('a server without request listeners passes WebSockets, and refuses other offers', async (t) => {
  const to = await gateway(t, [createServer().on('upgrade', (_, socket) => socket.end(GRANTED))]);
  to.server.removeAllListeners('request');
  assert.match(await raw(to, HANDSHAKE), /^HTTP\/1.1 101 /);
  assert.match(await raw(to, `GET / HTTP/1.1\r\nHost: a\r\n${H2C}\r\n`), /^HTTP\/1.1 400 /);
});

test('an instance cannot switch to a protocol other than WebSocket', async (t) => {
  const to = await gateway(t, [answering(GRANTED.replace('WebSocket', 'h2c'))]);
  assert.match(await raw(to, HANDSHAKE), /^HTTP\/1.1 502 /);
});

test('an upgrade behind an unanswered request closes its connection, and harms no other', async (t) => {
  const to = await gateway(t, [({ url }, response) => url === '/held' || response.end()]);
  for (const next of [HANDSHAKE, `PUT / HTTP/1.1\r\nHost: a\r\n${H2C}Content-Length: 1\r\n\r\na`])
    assert.equal(await raw(to, `GET /held HTTP/1.1\r\nHost: a\r\n\r\n${next}`), '');
  assert.equal((await ask(to)).status, 200);
});
