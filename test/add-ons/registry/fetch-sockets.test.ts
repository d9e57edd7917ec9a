import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Server } from 'node:net';
import { createServer as createTcpServer } from 'node:net';
import { test } from 'node:test';

import { fetchWork } from '../../../src/add-ons/registry/http/fetch/fetch.ts';
import type { FetchOptions } from '../../../src/add-ons/registry/http/fetch/request.ts';
import { readRequest } from '../../../src/add-ons/registry/http/fetch/request.ts';
import { NO_BODY } from '../../../src/add-ons/registry/calls/answer-body.ts';
import type { Outcome } from '../../../src/add-ons/registry/calls/work.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { slow } from '../../support/slow.ts';

/* What only the real `fetch` shows. Each test makes one try. */

const MB = 2 ** 20;

async function tryOn(
  server: Server,
  scheme: string,
  options: FetchOptions,
): Promise<Outcome<Response>> {
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const url = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const work = fetchWork(await readRequest('/old', options), { now: () => 0 });
  return new Promise<Outcome<Response>>((end) =>
    work.send({ url } as never, { end, startedAt: 0 } as never),
  ).finally(() => server.close());
}

function upload(megabytes: number): FetchOptions {
  let left = megabytes * 16;
  const body = new ReadableStream<Uint8Array>({
    pull: (it) => (left-- > 0 ? it.enqueue(new Uint8Array(MB / 16)) : it.close()),
  });
  return { method: 'POST', body, redirect: 'error' };
}

test('a write whose TLS handshake fails may move on, unlike one that is reset after it was sent', async () => {
  const resets = (): Server => createTcpServer((it) => it.on('data', () => it.resetAndDestroy()));
  for (const [server, scheme, mayRepeat] of [
    [createServer(), 'https', true],
    [resets(), 'https', true],
    [resets(), 'http', false],
  ] as const) {
    const outcome = await tryOn(server, scheme, { method: 'POST', body: 'x' });
    assert.deepEqual([outcome.result, outcome.mayRepeat], ['failure', mayRepeat]);
  }
});

test('a redirect in raw UTF-8 leads where a browser would go', async () => {
  const server = createServer(({ socket, url }, response) => {
    if (url !== '/old') response.setHeader('connection', 'close').end(url);
    else socket.end('HTTP/1.1 302 Found\r\nlocation: /für?€\r\nconnection: close\r\n\r\n');
  });
  const response = await (await tryOn(server, 'http', { redirect: 'follow' })).take(NO_BODY);
  assert.equal(await response.text(), '/f%C3%BCr?%E2%82%AC');
});

test("a redirect in Latin-1, which Node's servers send, keeps its letters", async () => {
  const server = createServer(({ url }, response) => {
    response.setHeader('connection', 'close');
    if (url !== '/old') response.end(url);
    else response.writeHead(302, { location: '/für?é' }).end();
  });
  const response = await (await tryOn(server, 'http', { redirect: 'follow' })).take(NO_BODY);
  assert.equal(await response.text(), '/f%C3%BCr?%C3%A9');
});

test("a redirect of an upload with redirect: 'error' is no failure of its instance", async () => {
  const server = createServer((request, response) => {
    const headers = { location: '/new', connection: 'close' };
    request.resume().on('end', () => response.writeHead(307, headers).end());
  });
  const outcome = await tryOn(server, 'http', upload(1));
  assert.equal(outcome.result, 'success');
  await assert.rejects(Promise.resolve(outcome.take(NO_BODY)), /is a redirect/);
});

slow('a streamed upload is not held in memory', async () => {
  const held = (): number => {
    // Buffers are freed only by the second collection.
    collectGarbage();
    collectGarbage();
    return process.memoryUsage().arrayBuffers;
  };
  const before = held();
  let atEnd = Infinity;
  const server = createServer((request, response) => {
    request.resume().on('end', () => {
      atEnd = held();
      response.setHeader('connection', 'close').end();
    });
  });
  await tryOn(server, 'http', { ...upload(64), redirect: 'manual' });
  assert.ok(atEnd - before < 32 * MB, `${atEnd - before} bytes`);
});

test("a tracer's headers replace those of a forwarded request, which stay if it adds none", async () => {
  const headers = { TraceParent: 'client', tracestate: 'a=1', baggage: 'b=2' };
  const echo = (): Server =>
    createServer(({ headers: got }, response) =>
      response.end([got['traceparent'], got['tracestate'], got['baggage']].join(' ')),
    );
  for (const [added, expected] of [
    [{}, 'client a=1 b=2'],
    [{ traceparent: 'try' }, 'try a=1 b=2'],
    [{ traceparent: 'try', tracestate: 'a=3' }, 'try a=3 b=2'],
  ] as const) {
    const tracer = (message: unknown): void => {
      const { request } = message as { request: { addHeader(name: string, value: string): void } };
      for (const [name, value] of Object.entries<string>(added)) request.addHeader(name, value);
    };
    subscribe('undici:request:create', tracer);
    const forwarded = [new Request('http://gateway/', { headers }), { headers }];
    const sent = await Promise.all(
      forwarded.map(async (options) =>
        (await (await tryOn(echo(), 'http', options)).take(NO_BODY)).text(),
      ),
    ).finally(() => unsubscribe('undici:request:create', tracer));
    assert.deepEqual(sent, [expected, expected]);
  }
});

test('an upload gets the answer of an instance that refuses it and closes', async () => {
  const chunk = new Uint8Array(MB / 16);
  let sendMore = (): void => undefined;
  const body = new ReadableStream<Uint8Array>({
    start: (it) => (sendMore = () => it.enqueue(chunk))(),
  });
  // The next write comes before the client has polled for the answer.
  const server = createTcpServer((socket) =>
    socket.once('data', () =>
      socket.write('HTTP/1.1 413 Too Large\r\ncontent-length: 4\r\n\r\nless', () => {
        socket.resetAndDestroy();
        sendMore();
      }),
    ),
  );
  const outcome = await tryOn(server, 'http', { method: 'POST', body });
  const response = await outcome.take(NO_BODY);
  assert.deepEqual([response.status, await response.text()], [413, 'less']);
});

test('a body arrives whole although the forwarded headers have another length', async () => {
  for (const headers of [{ 'Content-Length': '2' }, new Headers({ 'content-length': '20' })]) {
    const server = createServer((request, response) =>
      request.pipe(response.setHeader('connection', 'close')),
    );
    const signal = AbortSignal.timeout(20_000);
    const outcome = await tryOn(server, 'http', { method: 'POST', body: 'grown', headers, signal });
    assert.equal(await (await outcome.take(NO_BODY)).text(), 'grown');
  }
});
