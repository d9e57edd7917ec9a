import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:http';
import { connect as connectTcp } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';

import { until } from '../../../../testkit/until.ts';
import { slow } from '../../../support/slow.ts';
import {
  answerTo,
  ask,
  askHttp2,
  begin,
  gateway,
  mirror,
  overHttp2,
  raw,
  seenIn,
} from './gateway.ts';

const CLOSE = 'Host: shop\r\nConnection: close\r\n';
const CLAIMS = {
  'x-forwarded-for': '192.0.2.1',
  'x-forwarded-proto': 'https',
  'x-forwarded-host': 'other',
  'x-forwarded-port': '1',
  x_forwarded_for: '192.0.2.1',
  'x-real-ip': '192.0.2.1',
  forwarded: 'for=192.0.2.1',
};

test("an instance gets the client's target, host and address, and no header of one connection", async (t) => {
  const to = await gateway(t, [mirror], { prefix: '/v1' });
  const hops = { connection: 'X-Hop, host', 'x-hop': '1', te: 'gzip', 'proxy-authorization': 'a' };
  const headers = { host: 'shop:8', accept: 'a/b', via: '1.0 cdn', ...hops, ...CLAIMS };
  const seen = seenIn(await ask(to, { path: "//a.b/%7e?q='/../'", headers }));
  assert.equal(seen.url, "/v1//a.b/%7e?q='/../'");
  assert.deepEqual(seen.headers, {
    host: 'shop:8',
    accept: 'a/b',
    via: '1.0 cdn, 1.1 networkdb',
    'x-forwarded-for': '127.0.0.1',
    'x-forwarded-proto': 'http',
    'x-forwarded-host': 'shop:8',
    connection: 'keep-alive',
  });
});

test('with trustProxy, the headers of a proxy in front stay, and its address is added', async (t) => {
  const to = await gateway(t, [mirror], { trustProxy: true });
  const { headers } = seenIn(await ask(to, { headers: CLAIMS }));
  assert.deepEqual(headers, { ...headers, ...CLAIMS, 'x-forwarded-for': '192.0.2.1, 127.0.0.1' });
});

test("a middleware's headers arrive, but it cannot change how the body is framed", async (t) => {
  const to = await gateway(t, [mirror], {
    middleware({ headers }) {
      Object.assign(headers, { 'x-user': 'ann', 'x-forwarded-user': 'ann', 'content-length': '1' });
      delete headers.cookie;
    },
  });
  const sent = { cookie: 'a=1', connection: 'x-user', 'x-forwarded-user': 'root' };
  const { body, headers } = seenIn(await ask(to, { method: 'POST', headers: sent }, 'whole'));
  assert.deepEqual(
    [headers['x-user'], headers['x-forwarded-user'], headers.cookie, body],
    ['ann', 'ann', undefined, 'whole'],
  );
});

test("a client cannot make the proxy drop a middleware's header by sending another value", async (t) => {
  const set = { 'x-roles': 'staff, guest', 'x-forwarded-groups': 'staff, guest' };
  const to = await gateway(t, [mirror], {
    middleware: ({ headers }) => Object.assign(headers, set),
  });
  for (const value of ['', 'f', 'guest', ['', ''], ['root', 'staff']]) {
    const sent = { connection: 'x-roles', 'x-roles': value, 'x-forwarded-groups': value };
    const { headers } = seenIn(await ask(to, { headers: sent }));
    assert.deepEqual(headers, { ...headers, ...set }, String(value));
  }
});

test("a client's claims are removed even if they are repeated, empty, or extended by a middleware", async (t) => {
  const to = await gateway(t, [mirror], {
    middleware: ({ headers }) =>
      (headers['x-forwarded-for'] = `${String(headers['x-forwarded-for'])}, 192.0.2.9`),
  });
  const lines = ['X-Forwarded-For: 192.0.2.1', 'X-Real-IP: 192.0.2.1', 'X-Real-IP:', 'Forwarded:'];
  const hops = ['Connection: cookie, from', 'Cookie: a=1', 'Cookie: b=2', 'From: a', 'From: b'];
  const head = [...lines, ...hops].join('\r\n');
  const { headers } = seenIn({ body: await raw(to, `GET / HTTP/1.1\r\n${CLOSE}${head}\r\n\r\n`) });
  assert.equal(headers['x-forwarded-for'], '127.0.0.1');
  for (const name of ['x-real-ip', 'forwarded', 'cookie', 'from'])
    assert.equal(headers[name], undefined, name);
});

test('a body keeps its framing with any method, whatever Connection names', async (t) => {
  const to = await gateway(t, [mirror]);
  const inner = 'GET /inner HTTP/1.1\r\nHost: a\r\n\r\n';
  for (const method of ['GET', 'DELETE', 'POST']) {
    for (const framing of [
      { 'transfer-encoding': 'chunked' },
      { 'content-length': inner.length },
    ]) {
      const headers = { ...framing, connection: 'content-length, transfer-encoding' };
      assert.equal(seenIn(await ask(to, { method, headers }, inner)).body, inner);
    }
  }
});

test('a request that an instance could read otherwise is refused, even if the parser is lenient', async (t) => {
  let count = 0;
  const to = await gateway(t, [(_, response) => response.end(`${(count += 1)}`)], {
    server: { insecureHTTPParser: true },
  });
  const post = (headers: string, version = '1.1'): string =>
    `POST / HTTP/${version}\r\nHost: a\r\n${headers}\r\n\r\n0\r\n\r\n`;
  const get = (target: string, host = 'a'): string =>
    `GET ${target} HTTP/1.1\r\nHost: ${host}\r\n\r\n`;
  const escapes = ['/..', '/a/../b', '/./a', '/%2E%2e/a', '/a\\..\\b', '/..%2Fa', '/..;/a'];
  const refused = [
    [400, post('Content-Length: 5\r\nTransfer-Encoding: chunked')],
    [400, post('Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked')],
    [400, post('Transfer-Encoding: chunked', '1.0')],
    [501, post('Transfer-Encoding: gzip, chunked')],
    [431, post(`${'a:\r\n'.repeat(1_100)}Content-Length: 5`)],
    [400, get('/', 'a\r\nHost: b')],
    [400, get('/', 'a/b')],
    [400, get('/', 'a\r\nX-Odd: \x01')],
    [400, get('ftp://a/')],
    [400, get('http://user@a/')],
    [400, get('http://a/admin')],
    [400, get('HTTPS://a?b')],
    [400, 'GET / HTTP/2.0\r\nHost: a\r\n\r\n'],
    [400, get('*')],
    ...escapes.map((target) => [400, get(target)] as const),
  ] as const;
  for (const [status, bytes] of refused)
    assert.match(await raw(to, bytes), RegExp(`^HTTP/1.1 ${status} `), bytes.slice(0, 99));
  for (const path of ['/.well-known/a', '/a..b/...', '/a%2Fb', '/a?to=/../b'])
    assert.equal((await ask(to, { path })).status, 200, path);
  assert.deepEqual([count, to.warnings], [4, []]);
});

test('OPTIONS may ask for the whole server, and HTTP/1.0 needs no host', async (t) => {
  const to = await gateway(t, [mirror], { prefix: '/v1' });
  assert.equal(seenIn(await ask(to, { method: 'OPTIONS', path: '*' })).url, '*');
  const old = seenIn({ body: await raw(to, 'GET / HTTP/1.0\r\n\r\n') });
  assert.deepEqual(
    [old.headers.host, old.headers.via],
    [new URL(to.urls[0]!).host, '1.0 networkdb'],
  );
});

test('Max-Forwards counts down for OPTIONS and TRACE, and the proxy answers at zero', async (t) => {
  const to = await gateway(t, [mirror]);
  const send = (method: string, left: number): ReturnType<typeof ask> =>
    ask(to, { method, headers: { 'max-forwards': `${left}` } });
  assert.equal(seenIn(await send('TRACE', 3)).headers['max-forwards'], '2');
  assert.equal(seenIn(await send('GET', 0)).headers['max-forwards'], '0');
  assert.deepEqual(
    [(await send('OPTIONS', 0)).status, (await send('TRACE', 0)).status],
    [204, 501],
  );
});

test('a gateway that lists itself answers 508', async (t) => {
  const to = await gateway(t, [(...args) => to.proxy(...args)]);
  assert.equal((await ask(to)).status, 508);
  assert.equal(to.failures.length, 1);
});

test("a request's trailers arrive, except those that claim an address", async (t) => {
  const to = await gateway(t, [mirror]);
  const outgoing = begin(to, { method: 'PUT', headers: { trailer: 'x-sum', te: 'trailers' } });
  outgoing.write('a');
  outgoing.addTrailers({ 'x-sum': '97', 'x-forwarded-for': '192.0.2.1' });
  const { headers, trailers } = seenIn(await answerTo(outgoing.end()));
  assert.deepEqual(
    [headers.trailer, headers['te'], trailers],
    ['x-sum', 'trailers', { 'x-sum': '97' }],
  );
});

test('a client that expects 100 Continue gets one: from the server, or through checkContinue from the instance', async (t) => {
  const instance = createServer(mirror).on('checkContinue', (message, response) => {
    if (message.url === '/full') return void response.writeHead(507).end();
    response.writeContinue();
    mirror(message, response);
  });
  const to = await gateway(t, [instance]);
  const send = async (path: string): Promise<[number, number]> => {
    let continues = 0;
    const outgoing = begin(to, { method: 'PUT', path, headers: { expect: '100-continue' } });
    outgoing.on('continue', () => ((continues += 1), outgoing.end('a')));
    return [(await answerTo(outgoing)).status, continues];
  };
  assert.deepEqual(await send('/'), [200, 1]);
  to.server.on('checkContinue', to.proxy);
  assert.deepEqual(await send('/'), [200, 1]);
  assert.deepEqual(await send('/full'), [507, 0]);
});

test('pipelined requests are answered in their order', async (t) => {
  const to = await gateway(t, [({ url }, response) => response.end(`<${url}>`)]);
  const got = await raw(to, `GET /1 HTTP/1.1\r\nHost: a\r\n\r\nGET /2 HTTP/1.1\r\n${CLOSE}\r\n`);
  assert.deepEqual(got.match(/<.*?>/g), ['</1>', '</2>']);
});

test('a body that a parser has read gives 500 and a warning, and reaches no instance', async (t) => {
  const to = await gateway(t, [() => assert.fail()], { middleware: (message) => text(message) });
  const { body, status } = await ask(to, { method: 'POST' }, 'a');
  assert.equal(status, 500);
  assert.match(body, /before any body parser/);
  assert.match(to.warnings.join(), /^WARN_USAGE .*proxy of orders/);
});

test('a client may speak HTTP/2', async (t) => {
  const { proxy } = await gateway(t, [mirror]);
  const session = await overHttp2(t, proxy);
  const stream = session.request({ ':method': 'POST', ':path': '/a', ':authority': 'shop' });
  await once(stream.end('whole'), 'response');
  const { body, headers, url } = seenIn({ body: await text(stream) });
  assert.deepEqual(
    [url, headers.host, headers.via, body],
    ['/a', 'shop', '2.0 networkdb', 'whole'],
  );
  const plain = seenIn({ body: await text(session.request({ ':path': '/' })) });
  assert.equal(plain.headers['transfer-encoding'], undefined);
});

test('in HTTP/2, a second host or a method in lower case is refused, and blames no instance', async (t) => {
  const to = await gateway(t, [mirror]);
  const session = await overHttp2(t, (request, response) => {
    if (request.url === '/renamed') request.headers.host = 'inner';
    to.proxy(request, response);
  });
  const shop = { ':authority': 'shop' };
  for (const odd of [{ host: 'admin' }, { ':method': 'delete' }, { ':method': 'connect' }])
    assert.equal((await askHttp2(session, { ...shop, ...odd })).status, 400);
  assert.equal(to.balancer.counts.calls, 0);
  assert.equal(seenIn(await askHttp2(session, { ...shop, host: 'Shop' })).headers.host, 'Shop');
  const renamed = await askHttp2(session, { ...shop, host: 'shop', ':path': '/renamed' });
  assert.equal(seenIn(renamed).headers.host, 'inner');
});

test("in HTTP/2, only the scheme's default port may differ between the two hosts", async (t) => {
  const session = await overHttp2(t, (await gateway(t, [mirror])).proxy);
  for (const [scheme, authority, host, status] of [
    ['http', 'shop', 'shop:80', 200],
    ['https', 'shop:443', 'shop', 200],
    ['http', '[::80]', '[::80]:80', 200],
    ['http', 'shop', 'shop:443', 400],
    ['https', 'shop', 'shop:80', 400],
    ['http', 'shop', 'shop:8080', 400],
  ] as const) {
    const head = { ':scheme': scheme, ':authority': authority, host };
    assert.equal((await askHttp2(session, head)).status, status, `${scheme} ${host}`);
  }
});

test('in HTTP/2, announced trailers arrive even if the body has a length', async (t) => {
  const session = await overHttp2(t, (await gateway(t, [mirror])).proxy);
  const head = { ':method': 'PUT', 'content-length': 1, trailer: 'x-sum' };
  const stream = session.request(head, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'x-sum': '97' })).end('a');
  const { body, trailers } = seenIn({ body: await text(stream) });
  assert.deepEqual([body, trailers], ['a', { 'x-sum': '97' }]);
});

slow('in HTTP/2, a stalled upload gets its whole 408, and then its stream is closed', async (t) => {
  const session = await overHttp2(t, (await gateway(t, [mirror], { timeoutMs: 1_000 })).proxy);
  const stream = session.request({ ':method': 'POST' });
  let body = '';
  stream.on('data', (chunk) => (body += String(chunk))).write('half');
  await until(() => stream.closed);
  assert.deepEqual([body, stream.rstCode], ['the body did not arrive in time\n', 0]);
});

test('a malformed trailer is left out, and its request goes on', async (t) => {
  const to = await gateway(t, [mirror], { server: { insecureHTTPParser: true } });
  const head = `PUT / HTTP/1.1\r\n${CLOSE}Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n`;
  for (const odd of ['X-Odd: a\x01b', 'X-Odd: \x7f']) {
    const { body, trailers } = seenIn({
      body: await raw(to, `${head}${odd}\r\nX-Sum: 97\r\n\r\n`),
    });
    assert.deepEqual([body, trailers], ['a', { 'x-sum': '97' }]);
  }
});

test('the bytes of a header stay the same, whenever the body comes', async (t) => {
  const instance = createServer(mirror);
  const to = await gateway(t, [instance]);
  to.server.on('checkContinue', to.proxy);
  const value = Buffer.from('日é').toString('latin1');
  const head = `POST / HTTP/1.1\r\n${CLOSE}Content-Disposition: ${value}\r\nContent-Length: 1\r\n`;
  for (const rest of ['\r\na', '\r\n', 'Expect: 100-continue\r\n\r\n']) {
    const client = connectTcp(to.port, '127.0.0.1');
    client.write(head + rest, 'latin1');
    const [{ headers }] = (await once(instance, 'request')) as [IncomingMessage];
    client.destroy();
    assert.equal(headers['content-disposition'], value, rest);
  }
});

test('a request may have 999 headers, and may have passed seven gateways', async (t) => {
  const to = await gateway(t, [mirror]);
  const statusWith = async (lines: string): Promise<string> =>
    (await raw(to, `GET / HTTP/1.1\r\n${CLOSE}${lines}\r\n`)).slice(9, 12);
  assert.equal(await statusWith('a: 1\r\n'.repeat(998)), '431');
  assert.equal(await statusWith('a: 1\r\n'.repeat(997)), '200');
  assert.equal(await statusWith('Via: 1.1 networkdb\r\n'.repeat(8)), '508');
  assert.equal(await statusWith('Via: 1.1 networkdb\r\n'.repeat(7)), '200');
});
