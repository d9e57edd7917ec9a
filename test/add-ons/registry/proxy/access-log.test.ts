import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import type { ProxySummary } from '../../../../src/add-ons/registry/index.ts';
import { until } from '../../../../testkit/until.ts';
import { slow } from '../../../support/slow.ts';
import type { Gateway } from './gateway.ts';
import {
  ask,
  begin,
  CLOSED,
  gateway,
  headOf,
  IN_ORDER,
  mirror,
  overHttp2,
  raw,
  start,
} from './gateway.ts';

interface Logged extends Gateway {
  readonly summaries: ProxySummary[];
  /** Waits for so many lines. Each has the path, the status, the place of the member, and those of the tries. */
  lines(count: number): Promise<string[]>;
}

async function logged(
  t: TestContext,
  instances: Parameters<typeof gateway>[1],
  setup: Parameters<typeof gateway>[2] = {},
): Promise<Logged> {
  const summaries: ProxySummary[] = [];
  const lines: string[] = [];
  const to: Gateway = await gateway(t, instances, {
    ...setup,
    onEnd({ url }, summary) {
      const { member, status, tried } = summary;
      summaries.push(summary);
      const place = member === null ? null : to.placeOf(member);
      lines.push(`${url} ${status} ${place} [${tried.map(to.placeOf).join()}]`);
    },
  });
  return {
    ...to,
    summaries,
    lines: (count) => until(() => lines.length >= count).then(() => lines),
  };
}

slow(
  'onEnd names the member that answered and all that were tried, also for an error',
  async (t) => {
    const echoStatus = createServer(({ url }, response) =>
      response.writeHead(Number(url!.slice(1))).end(),
    );
    const to = await logged(t, [CLOSED, echoStatus], {
      route: ({ url }) => ({ only: ({ at }) => at === (url === '/closed' ? 0 : 1) }),
    });
    for (const path of ['/200', '/500', '/closed', '/../a']) await ask(to, { path });
    await ask(to, { method: 'OPTIONS', headers: { 'max-forwards': '0' } });
    assert.deepEqual(await to.lines(5), [
      '/200 200 1 [1]',
      '/500 500 1 [1]',
      '/closed 502 null [0]',
      '/../a 400 null []',
      '/ 204 null []',
    ]);
    const retrying = await logged(t, [CLOSED, mirror], IN_ORDER);
    await ask(retrying);
    assert.deepEqual(await retrying.lines(1), ['/ 200 1 [0,1]']);
  },
);

test('after a hedge, the member need not be the last that was tried', async (t) => {
  const second = createServer();
  const hedged = once(second, 'request');
  const to = await logged(t, [(_, response) => void hedged.then(() => response.end()), second], {
    ...IN_ORDER,
    hedgeMs: 1,
  });
  await ask(to);
  assert.deepEqual(await to.lines(1), ['/ 200 0 [0,1]']);
});

test("a stream is logged at its end, with the instance's status even if it breaks off", async (t) => {
  const instance = createServer();
  const to = await logged(t, [instance]);
  for (const end of ['end', 'destroy'] as const) {
    const asked = headOf(begin(to, { path: `/${end}` }).end());
    const [, response] = (await once(instance, 'request')) as [unknown, ServerResponse];
    response.write('half');
    const message = await asked;
    await delay(30);
    response[end]();
    await text(message).catch(() => undefined);
  }
  assert.deepEqual(await to.lines(2), ['/end 200 0 [0]', '/destroy 200 0 [0]']);
  assert.ok(to.summaries.every(({ durationMs }) => durationMs >= 25));
});

test('in HTTP/2, a request is logged with its answer, even if its upload never ends', async (t) => {
  const to = await logged(t, [CLOSED]);
  (await overHttp2(t, to.proxy)).request({ ':method': 'POST' }).write('half');
  assert.deepEqual(await to.lines(1), ['/ 502 null [0]']);
});

test('a WebSocket gives 101 when it closes', async (t) => {
  const instance = createServer();
  const to = await logged(t, [instance]);
  const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n';
  const client = connect(to.port, '127.0.0.1');
  client.write(`GET /chat HTTP/1.1\r\nHost: a\r\n${upgrade}`);
  const [, socket] = (await once(instance, 'upgrade')) as [IncomingMessage, Socket];
  socket.write(`HTTP/1.1 101 Switching Protocols\r\n${upgrade}`);
  await once(client, 'data');
  assert.deepEqual(to.summaries, []);
  client.destroy();
  assert.deepEqual(await to.lines(1), ['/chat 101 0 [0]']);
});

test('a client that leaves without an answer gives 499, wherever its request is by then', async (t) => {
  const instance = createServer();
  const to = await logged(t, [instance], {
    middleware: ({ url }, response) => url === '/early' && once(response, 'close'),
  });
  const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;
  const early = connect(to.port, '127.0.0.1');
  early.write(get('/early'));
  await once(to.server, 'request');
  early.destroy();
  await to.lines(1);

  const pipelining = connect(to.port, '127.0.0.1');
  pipelining.write(get('/sent') + get('/queued'));
  await once(instance, 'request');
  pipelining.destroy();
  await to.lines(3);

  const session = await overHttp2(t, to.proxy);
  for (const method of ['GET', 'HEAD']) {
    const stream = session.request({ ':method': method, ':path': `/${method}` });
    await once(instance, 'request');
    stream.destroy();
  }
  assert.deepEqual((await to.lines(5)).toSorted(), [
    '/GET 499 null [0]',
    '/HEAD 499 null [0]',
    '/early 499 null []',
    '/queued 499 null []',
    '/sent 499 null [0]',
  ]);
});

test('onEnd and route run in the context of their request, even a pipelined one, and onEnd may fail', async (t) => {
  const storage = new AsyncLocalStorage<string | undefined>();
  t.after(() => storage.disable());
  for (const fail of [() => assert.fail(), () => Promise.reject(new Error('later'))]) {
    const stores = { route: [] as unknown[], onEnd: [] as unknown[] };
    const { proxy, warnings } = await gateway(t, [mirror], {
      route: () => void stores.route.push(storage.getStore()),
      onEnd: () => (stores.onEnd.push(storage.getStore()), fail()),
    });
    const server = createServer((...args) => storage.run(args[0].url, proxy, ...args));
    const last = 'GET /b HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n';
    await raw({ port: await start(t, server) }, `GET /a HTTP/1.1\r\nHost: a\r\n\r\n${last}`);
    await until(() => stores.onEnd.length === 2);
    assert.deepEqual(stores, { route: ['/a', '/b'], onEnd: ['/a', '/b'] });
    assert.match(warnings.join(), /^WARN_USAGE .*onEnd/);
  }
});
