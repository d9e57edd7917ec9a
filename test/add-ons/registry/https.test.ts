// Calls by name to instances that offer HTTP/2, which Node's `fetch` would choose.
import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import { createSecureServer } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { test } from 'node:test';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { inspect } from 'node:util';

import { listen } from '../../../src/add-ons/http/index.ts';
import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { Authority } from '../../support/etcd/certificates.ts';
import { node } from '../http/servers.ts';

type Listener = (request: Http2ServerRequest, response: Http2ServerResponse) => void;

const echo: Listener = (request, response) =>
  void text(request).then((body) => response.end(`${request.httpVersion} ${body}`));

/** Registers one instance, whose certificate the process trusts until the test ends. */
async function serviceWith(t: TestContext, listener: Listener, allowHTTP1 = true) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'https-'));
  const authority = new Authority(folder.path, 'authority');
  const { cert, key } = authority.sign('shop');
  const trusted = getCACertificates();
  setDefaultCACertificates([authority.pem]);
  t.after(() => setDefaultCACertificates(trusted));
  const options = { cert: readFileSync(cert), key: readFileSync(key), allowHTTP1 };
  const db = await node(t);
  const { close, url } = await listen(db, createSecureServer(options, listener), { graceMs: 0 });
  t.after(close);
  const service = registry(await db.joinNetwork('shop'), 'orders', json<{ url: string }>());
  service.register({ url });
  return service;
}

test('an answer that an instance with HTTP/2 breaks off does not look whole', async (t) => {
  let breakOff = (): void => undefined;
  const service = await serviceWith(t, (_, response) => {
    response.write('half');
    breakOff = () => response.destroy();
  });
  const response = await service.fetch('/report');
  breakOff();
  await assert.rejects(response.text());
});

test("a call's own dispatcher sends it, and uses HTTP/1.1 too", async (t) => {
  const service = await serviceWith(t, echo);
  assert.equal(await (await service.fetch('/')).text(), '1.1 ');
  // Node does not export the class of its dispatcher.
  const global = Reflect.get(globalThis, Symbol.for('undici.globalDispatcher.2')) as object;
  const dispatcher = new (global.constructor as new () => NonNullable<RequestInit['dispatcher']>)();
  t.after(() => dispatcher.destroy());
  let connections = 0;
  dispatcher.on('connect', () => (connections += 1));
  const response = await service.fetch('/', { method: 'POST', body: 'order', dispatcher });
  assert.deepEqual([await response.text(), connections], ['1.1 order', 1]);
});

test('an instance that speaks only HTTP/2 gets each call once, also a streamed one', async (t) => {
  const service = await serviceWith(t, echo, false);
  const headers = { 'proxy-connection': 'keep-alive' };
  const answers = [
    await service.fetch('/', { method: 'POST', body: new Blob(['streamed']).stream() }),
    await service.fetch('/', new Request('http://shop.example', { headers })),
  ];
  assert.deepEqual(await Promise.all(answers.map((it) => it.text())), ['2.0 streamed', '2.0 ']);
  assert.deepEqual(
    service.stats().map(({ failures }) => failures),
    [0],
  );
});

test('a proxy counts an instance that speaks only HTTP/2 as failed, and reports why', async (t) => {
  const service = await serviceWith(t, echo, false);
  const errors: unknown[] = [];
  const proxy = service.proxy({ onError: (error) => void errors.push(error) });
  const { close, url } = await listen(await node(t), createServer(proxy), { graceMs: 0 });
  t.after(close);
  assert.equal((await fetch(url)).status, 502);
  assert.match(inspect(errors), /no application protocol/);
  assert.notEqual(service.stats()[0]?.failures, 0);
});
