import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { Agent, createServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import { connect, createServer as createTcpServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';

import { until } from '../../../../testkit/until.ts';
import { slow } from '../../../support/slow.ts';
import type { Gateway } from './gateway.ts';
import {
  answering,
  answerTo,
  ask,
  askHttp2,
  begin,
  gateway,
  headOf,
  inFlight,
  overHttp2,
  raw,
  start,
} from './gateway.ts';

const OK = 'HTTP/1.1 200 OK\r\n';

test("an answer keeps its status, headers and bytes, beside a middleware's headers", async (t) => {
  const name = Buffer.from('attachment; filename="訂單"').toString('latin1');
  const instance = answering(
    'HTTP/1.1 418 Short And Stout\r\nContent-Length: 2\r\nContent-Encoding: zstd\r\n' +
      `Content-Disposition: ${name}\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nVary: Accept\r\n` +
      'Connection: x-hop\r\nX-Hop: 1\r\nProxy-Authenticate: a\r\nX-Both: inner\r\nDate: now\r\n\r\nab',
  );
  const to = await gateway(t, [instance], {
    middleware: (_, response) =>
      response.setHeader('set-cookie', 'id=0').setHeader('vary', 'Origin').setHeader('x-both', 'a'),
  });
  const { body, headers, message, status } = await ask(to);
  assert.deepEqual([status, message.statusMessage, body], [418, 'Short And Stout', 'ab']);
  assert.deepEqual(headers, {
    'content-length': '2',
    'content-encoding': 'zstd',
    'content-disposition': name,
    'set-cookie': ['id=0', 'a=1', 'b=2'],
    vary: 'Origin, Accept',
    'x-both': 'inner',
    date: 'now',
    connection: 'close',
  });
});

test("a Location within the instance's URL becomes a path of the gateway", async (t) => {
  let location = '';
  let mount: object = {};
  const to = await gateway(t, [(_, response) => response.writeHead(302, { location }).end()], {
    prefix: '/v1',
    middleware: (message) => Object.assign(message, mount),
  });
  const url = to.urls[0]!;
  const rows: [mount: object, given: string, expected?: string][] = [
    [{}, `${url}/a?b`, '/a?b'],
    [{}, `${url}?b`, '/?b'],
    [{}, '/v1/a', '/a'],
    [{}, `${url}//other.test`, '/.//other.test'],
    [{ baseUrl: '/api' }, `${url}/a`, '/api/a'],
    [{ originalUrl: '/api' }, '/v1/a', '/api/a'],
    [{}, `${url}0/a`],
    [{}, '/v2/a'],
    [{}, 'a'],
    [{ baseUrl: '/api' }, 'https://other.test/v1/a'],
    [{ baseUrl: '/api', originalUrl: '/api/a?b', url: '/api/a' }, '/v1/api/b', '/api/b'],
  ];
  for (const row of rows) {
    [mount, location] = row;
    assert.equal((await ask(to)).headers.location, row[2] ?? location);
  }
});

test("a Location that the instance has built from the client's Host stays under the mount", async (t) => {
  let location = '';
  let mount = '';
  const redirect: RequestListener = (_, response) => response.writeHead(308, { location }).end();
  const middleware = (message: IncomingMessage): unknown =>
    Object.assign(message, { baseUrl: mount });
  const plain = await gateway(t, [redirect], { middleware });
  const prefixed = await gateway(t, [redirect], { middleware, prefix: '/v1' });
  const rows: [to: Gateway, mount: string, path: string, given: string, expected?: string][] = [
    [plain, '/api', '/a?b', 'http://shop.test/a/?b', '/api/a/?b'],
    [plain, '/api', '/a', 'http://SHOP.test:80/login', '/api/login'],
    [plain, '/api', '/api', 'http://shop.test/api/', '/api/api/'],
    [plain, '/api', '/%7ea/', 'https://shop.test/~a', 'https://shop.test/api/~a'],
    [prefixed, '', '/a', 'http://shop.test/v1/a/', '/a/'],
    [prefixed, '', '/a', 'http://shop.test/v1//other.test', '/.//other.test'],
    [prefixed, '/api', '/a', 'http://shop.test/v1/login', '/api/login'],
    // These are public already, or lead elsewhere.
    [plain, '', '/a', 'http://shop.test/a/'],
    [plain, '/api', '/a', 'http://shop.test/api/login'],
    [plain, '/api', '/login', 'https://shop.test/login'],
    [plain, '/api', '/a', '//shop.test/login'],
    [plain, '/api', '/a', 'http://shop.test:81/a/'],
    [plain, '/api', '/a', 'http://shop.test.other.test/a/'],
    [prefixed, '/api', '/a', 'http://shop.test/login'],
  ];
  for (const [to, base, path, given, expected = given] of rows) {
    [mount, location] = [base, given];
    const { headers } = await ask(to, { path, headers: { host: 'shop.test' } });
    assert.equal(headers.location, expected);
  }
});

test('a repeated header keeps its lines, unless an answer can have only one', async (t) => {
  const repeated = ['www-authenticate', 'strict-transport-security', 'x-robots-tag'];
  const single = ['content-type', 'x-content-type-options'];
  const lines = [...repeated, ...single].map(
    (name) => `${name}: a\r\n${name.toUpperCase()}: b, c\r\n`,
  );
  const to = await gateway(t, [answering(`${OK}${lines.join('')}Content-Length: 0\r\n\r\n`)]);
  const { headersDistinct } = (await ask(to)).message;
  for (const name of repeated) assert.deepEqual(headersDistinct[name], ['a', 'b, c']);
  assert.deepEqual(headersDistinct['content-type'], ['a']);
  const stream = (await overHttp2(t, to.proxy)).request();
  const [, , rawHeaders] = (await once(stream, 'response')) as [unknown, unknown, string[]];
  assert.deepEqual(
    [...repeated, ...single].map((name) => rawHeaders.filter((it) => it === name).length),
    [2, 2, 2, 1, 1],
  );
});

test('an answer may have 999 headers, of 16 KiB together', async (t) => {
  let lines = '';
  const to = await gateway(t, [
    ({ socket }) => socket.end(`${OK}${lines}Connection: close\r\n\r\n`),
  ]);
  const statusWith = async (given: string): Promise<string> => {
    lines = given;
    return (await raw(to, 'GET / HTTP/1.0\r\n\r\n')).slice(9, 12);
  };
  assert.equal(await statusWith('a: 1\r\n'.repeat(999)), '502');
  assert.equal(await statusWith('a: 1\r\n'.repeat(998)), '200');
  assert.equal(await statusWith(`a: ${'1'.repeat(16_400)}\r\n`), '502');
  assert.equal(await statusWith(`a: ${'1'.repeat(16_300)}\r\n`), '200');
});

test('a client of HTTP/2 gets no length or body that its protocol forbids', async (t) => {
  const answers = [
    'HTTP/1.1 204 No Content\r\nContent-Length: 2\r\n\r\n',
    'HTTP/1.1 205 Reset Content\r\nContent-Length: 2\r\n\r\nab',
    'HTTP/1.1 205 Reset Content\r\nContent-Length: 200000\r\n\r\n' + 'a'.repeat(200_000),
    `HTTP/1.1 103 Early Hints\r\nContent-Length: 2\r\n\r\n${OK}Content-Length: 0\r\n\r\n`,
  ];
  const instance = createTcpServer((socket) =>
    socket.on('error', () => undefined).on('data', () => socket.write(answers.shift()!)),
  );
  const to = await gateway(t, [instance]);
  const session = await overHttp2(t, to.proxy);
  for (const expected of [204, 205, 205, 200]) {
    const { body, status } = await askHttp2(session);
    assert.deepEqual([status, body], [expected, '']);
  }
  assert.deepEqual(to.failures, []);
});

test("a 502 for a status that HTTP/2 lacks has none of the instance's headers", async (t) => {
  const theirs = 'Cache-Control: max-age=60\r\nContent-Encoding: gzip\r\nSet-Cookie: a=1\r\n';
  const to = await gateway(t, [
    answering(`HTTP/1.1 600 Odd\r\n${theirs}Content-Length: 0\r\n\r\n`),
  ]);
  const session = await overHttp2(t, (request, response) => {
    response.setHeader('x-id', '7');
    to.proxy(request, response);
  });
  const { headers, status } = await askHttp2(session);
  assert.deepEqual(
    [status, Object.keys(headers).sort()],
    [502, [':status', 'content-length', 'content-type', 'date', 'x-id']],
  );
});

test('a 426 names the protocol that the instance demands', async (t) => {
  const demand = 'Connection: upgrade\r\nUpgrade: websocket\r\nContent-Length: 0\r\n\r\n';
  const to = await gateway(t, [answering(`HTTP/1.1 426 Upgrade Required\r\n${demand}`)]);
  const { headers } = await ask(to);
  assert.deepEqual([headers.upgrade, headers.connection], ['websocket', 'upgrade, close']);
  assert.equal((await askHttp2(await overHttp2(t, to.proxy))).status, 426);
});

test('stray bytes after a whole answer end only its connection', async (t) => {
  const rows = [
    ['HEAD', `${OK}Content-Length: 2\r\n\r\nab`, ''],
    ['GET', 'HTTP/1.1 204 No Content\r\n\r\nab', ''],
    ['POST', `${OK}Content-Length: 2\r\n\r\nab\0`, 'ab'],
    ['GET', `${OK}Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n0\r\n\r\n`, 'ab'],
    ['GET', `${OK}Content-Length: 2\r\n\r\nab${OK}Content-Length: 2\r\n\r\ncd`, 'ab'],
    ['GET', `${OK}Content-Length: 200000\r\n\r\n${'a'.repeat(200_001)}`, 'a'.repeat(200_000)],
  ] as const;
  const to = await gateway(t, [({ socket, url }) => socket.write(rows[Number(url!.slice(1))]![1])]);
  for (const [at, [method, , expected]] of rows.entries()) {
    const { body, status } = await ask(to, { method, path: `/${at}` });
    assert.ok(status < 300 && body === expected, `row ${at}: ${status}`);
  }
  assert.deepEqual([to.failures, to.balancer.counts.failures], [[], 0]);
});

test('an idle connection on which stray bytes arrive gets no further request', async (t) => {
  const sockets: Socket[] = [];
  const instance = answering(`${OK}Keep-Alive: timeout=60\r\nContent-Length: 9\r\n\r\n`);
  const to = await gateway(t, [instance.on('connection', (socket) => sockets.push(socket))]);
  await ask(to, { method: 'HEAD' });
  sockets[0]!.write('half');
  await until(() => sockets[0]!.destroyed);
  assert.equal((await ask(to, { method: 'HEAD' })).status, 200);
});

test('an answer without a length is whole after a close, and broken after a reset', async (t) => {
  const instance = createTcpServer();
  const to = await gateway(t, [instance]);
  const download = async (finish: (socket: Socket) => unknown): Promise<string> => {
    const asked = headOf(begin(to).end());
    const [socket] = (await once(instance, 'connection')) as [Socket];
    await once(socket, 'data');
    socket.write('HTTP/1.0 200 OK\r\n\r\n');
    const message = await asked;
    finish(socket);
    return text(message).catch(() => 'broken');
  };
  assert.equal(await download((socket) => socket.end('all')), 'all');
  assert.equal(await download((socket) => socket.resetAndDestroy()), 'broken');
  const withLastData = (socket: Socket): unknown => (
    socket.write('half'),
    socket.resetAndDestroy()
  );
  assert.equal(await download(withLastData), 'broken');
  assert.deepEqual([to.failures.length, to.balancer.counts.failures], [2, 2]);
});

test('interim answers and trailers reach each client that can take them', async (t) => {
  const instance = answering(
    `HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\n${OK}Trailer: x-sum\r\n` +
      'Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\nX-Sum: 97\r\n\r\n',
  );
  const to = await gateway(t, [instance]);
  const hints: unknown[] = [];
  const outgoing = begin(to).on('information', (it) =>
    hints.push(it.statusCode, it.headers['link']),
  );
  const { headers, message } = await answerTo(outgoing.end());
  assert.deepEqual(hints, [103, '</a.css>']);
  assert.deepEqual([headers.trailer, message.trailers['x-sum']], ['x-sum', '97']);
  assert.match(await raw(to, 'GET / HTTP/1.0\r\n\r\n'), /^HTTP\/1.1 200 [^]*\r\n\r\na$/);
});

test('an answer without a body keeps its length, and leaves both connections usable', async (t) => {
  const instance = createServer(({ url }, response) =>
    response.writeHead(Number(url!.slice(1)), { 'content-length': 5 }).end('hello'),
  );
  let connections = 0;
  const to = await gateway(t, [instance.on('connection', () => (connections += 1))]);
  const agent = new Agent({ keepAlive: true });
  t.after(() => agent.destroy());
  const seen: string[] = [];
  for (const line of ['HEAD /200', 'GET /304', 'GET /200', 'GET /200']) {
    const [method, path] = line.split(' ');
    const { body, headers } = await ask(to, { agent, method, path });
    seen.push(`${headers['content-length']} ${body}`);
  }
  assert.deepEqual([seen, connections], [['5 ', '5 ', '5 hello', '5 hello'], 1]);
});

test('a malformed answer gives 502, whose text names no address', async (t) => {
  const flawed = [
    '-ERR unknown command\r\n',
    'HTTP/1.1 099 Odd\r\nContent-Length: 0\r\n\r\n',
    'HTTP/1.1 200 O\x7fK\r\nContent-Length: 0\r\n\r\n',
    'HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n',
    `${OK}Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
    `${OK}Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n`,
    `${OK}Transfer-Encoding: chunked\r\n\r\nnoise\r\n`,
  ];
  const to = await gateway(t, [
    ({ socket, url }) => socket.write(flawed[Number(url!.slice(1))]!, 'latin1'),
  ]);
  for (const [at, bytes] of flawed.entries()) {
    const { body, status } = await ask(to, { path: `/${at}` });
    assert.deepEqual([status, body], [502, 'the service gave no valid answer\n'], bytes);
  }
  assert.equal(to.failures.length, flawed.length);
});

test("a stream's head arrives at once, and the stream breaks off when the instance's does", async (t) => {
  const instance = createServer();
  const to = await gateway(t, [instance]);
  const asked = headOf(begin(to).end());
  const [, response] = (await once(instance, 'request')) as [unknown, ServerResponse];
  response.flushHeaders();
  const message = await asked;
  response.write('half');
  assert.equal(String(await once(message, 'data')), 'half');
  await until(() => inFlight(to) === 1);
  response.destroy();
  await assert.rejects(text(message), { code: 'ECONNRESET' });
  assert.deepEqual([to.balancer.counts.failures, inFlight(to)], [1, 0]);
  assert.deepEqual(
    to.failures.map(({ status, tried }) => [status, tried]),
    [[200, [0]]],
  );
});

test("a client that leaves ends the instance's request at any stage, and is no error", async (t) => {
  const instance = createServer();
  const to = await gateway(t, [instance]);
  for (const stage of ['upload', 'wait', 'stream']) {
    const outgoing = begin(to, { method: 'POST' });
    if (stage === 'upload') outgoing.write('half');
    else outgoing.end();
    const [, response] = (await once(instance, 'request')) as [unknown, ServerResponse];
    if (stage === 'stream') {
      response.write('half');
      await headOf(outgoing);
    }
    outgoing.destroy();
    await once(response, 'close');
  }
  assert.deepEqual([to.failures, inFlight(to)], [[], 0]);
});

slow('an early answer reaches a client that still uploads', async (t) => {
  const to = await gateway(t, [(_, response) => response.writeHead(413).end('too large')]);
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.after(() => agent.destroy());
  for (let count = 0; count < 2; count += 1) {
    const { body, status } = await ask(to, { agent, method: 'POST' }, 'x'.repeat(8_000_000));
    assert.deepEqual([status, body], [413, 'too large']);
  }
});

test('an early answer is not lost if the instance closes its connection at once', async (t) => {
  const refusing = createTcpServer((socket) => {
    let bytes = 0;
    socket.on('data', ({ length }) => {
      if ((bytes += length) < 200_000 || socket.destroyed) return;
      socket.write('HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n');
      socket.resetAndDestroy();
    });
  });
  const to = await gateway(t, [refusing]);
  const agent = new Agent({ keepAlive: true });
  t.after(() => agent.destroy());
  assert.equal((await ask(to, { agent, method: 'POST' }, 'x'.repeat(8_000_000))).status, 413);
});

slow('a side that does not read holds up the other, in both directions', async (t) => {
  const instance = createServer();
  const to = await gateway(t, [instance]);
  const outgoing = begin(to, { method: 'POST' });
  outgoing.flushHeaders();
  const [upload, response] = (await once(instance, 'request')) as [IncomingMessage, ServerResponse];
  response.flushHeaders();
  const download = await headOf(outgoing);
  const block = Buffer.alloc(1 << 20);
  for (const [writer, reader] of [
    [outgoing, upload],
    [response, download],
  ] as const) {
    let written = 0;
    do {
      writer.write(block);
      written += block.length;
      assert.ok(written < 100 * block.length, 'the proxy holds the body in memory');
    } while (await Promise.race([once(writer, 'drain'), delay(200, false)]));
    let read = 0;
    reader.on('data', ({ length }: Buffer) => (read += length));
    await until(() => read === written);
  }
});

test('the bytes of a header stay the same if the body comes after the head', async (t) => {
  const instance = createTcpServer();
  const to = await gateway(t, [instance]);
  const asked = headOf(begin(to).end());
  const [socket] = (await once(instance, 'connection')) as [Socket];
  socket.write(`${OK}Set-Cookie: n=caf\xc3\xa9\r\nContent-Length: 2\r\n\r\n`, 'latin1');
  assert.deepEqual((await asked).headers['set-cookie'], ['n=caf\xc3\xa9']);
});

test('an answer that breaks off resets the connection of an HTTP/1.0 client', async (t) => {
  const instance = createServer();
  const client = connect((await gateway(t, [instance])).port, '127.0.0.1');
  client.write('GET / HTTP/1.0\r\n\r\n');
  const [, response] = (await once(instance, 'request')) as [unknown, ServerResponse];
  response.write('half');
  await once(client, 'data');
  response.destroy();
  await assert.rejects(once(client, 'close'), { code: 'ECONNRESET' });
});

test('over TLS, an answer that breaks off ends with a reset for an HTTP/1.0 client', async (t) => {
  const instance = createServer();
  const to = await gateway(t, [instance]);
  // A shared key saves the test a certificate.
  const psk = Buffer.alloc(16, 1);
  const tls = { ciphers: 'PSK', maxVersion: 'TLSv1.2' } as const;
  const port = await start(t, createHttpsServer({ ...tls, pskCallback: () => psk }, to.proxy));
  const client = connectTls(port, '127.0.0.1', {
    ...tls,
    pskCallback: () => ({ psk, identity: 'a' }),
    checkServerIdentity: () => undefined,
  });
  client.write('GET / HTTP/1.0\r\n\r\n');
  const [, response] = (await once(instance, 'request')) as [unknown, ServerResponse];
  response.write('half');
  await once(client, 'data');
  response.destroy();
  await assert.rejects(once(client, 'close'), { code: 'ECONNRESET' });
  assert.equal(to.failures.length, 1);
});
