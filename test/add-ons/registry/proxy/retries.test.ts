import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import http, { Agent, createServer } from 'node:http';
import { createServer as createTcpServer } from 'node:net';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../../../../testkit/until.ts';
import { slow } from '../../../support/slow.ts';
import {
  answering,
  answerTo,
  ask,
  begin,
  CLOSED,
  gateway,
  IN_ORDER,
  inFlight,
  mirror,
  seenIn,
  start,
} from './gateway.ts';

const resetting: RequestListener = ({ socket }) => socket.destroy();
const silent: RequestListener = () => undefined;

/** Blocks the event loop. */
function stall(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

test('a request that was never sent goes to another instance with its whole body', async (t) => {
  const to = await gateway(t, [CLOSED, mirror], IN_ORDER);
  const body = 'x'.repeat(1_000_000);
  assert.equal(seenIn(await ask(to, { method: 'POST' }, body)).body, body);
});

const REPEATS = [
  ['a GET after a reset', 'GET', undefined, resetting, 200],
  ['a GET after 503', 'GET', undefined, 503, 200],
  ['no GET after 500', 'GET', undefined, 500, 500],
  ['no GET with a body', 'GET', 'a', resetting, 502],
  ['no POST after a reset', 'POST', undefined, resetting, 502],
  ['no DELETE after 503', 'DELETE', undefined, 503, 503],
] as const;
for (const [what, method, body, fault, expected] of REPEATS) {
  test(`the proxy repeats ${what}`, async (t) => {
    const first: RequestListener =
      typeof fault === 'number' ? (_, response) => response.writeHead(fault).end() : fault;
    const to = await gateway(t, [first, mirror], IN_ORDER);
    const headers = { 'content-length': body?.length ?? 0 };
    assert.equal((await ask(to, { method, headers }, body)).status, expected);
  });
}

test('if all tries fail, onError learns the last error and the members', async (t) => {
  const to = await gateway(t, [resetting, CLOSED], IN_ORDER);
  assert.equal((await ask(to)).status, 502);
  const [{ error, ...rest }] = to.failures as [(typeof to.failures)[0]];
  assert.deepEqual(rest, { status: 502, tried: [0, 1] });
  assert.match(error.message, /ECONNREFUSED/);
});

test('with hedgeMs, a late GET also goes to a second instance, and the loser is ended', async (t) => {
  let isEnded = false;
  const late: RequestListener = (_, response) => response.on('close', () => (isEnded = true));
  const first = createServer(late);
  const hasBegun = once(first, 'request');
  const second: RequestListener = (_, response) => void hasBegun.then(() => response.end('second'));
  const to = await gateway(t, [first, second], { ...IN_ORDER, hedgeMs: 10 });
  assert.equal((await ask(to)).body, 'second');
  await until(() => isEnded);
});

test('an answer that does not begin within timeoutMs gives 504, and is not repeated', async (t) => {
  const to = await gateway(t, [silent, () => assert.fail()], { ...IN_ORDER, timeoutMs: 50 });
  assert.equal((await ask(to)).status, 504);
  assert.deepEqual(
    to.failures.map(({ error, tried }) => [error.name, tried]),
    [['TimeoutError', [0]]],
  );
});

slow('timeoutMs ends neither an upload that moves nor a quiet answer', async (t) => {
  const quiet: RequestListener = (message, response) =>
    message.resume().on('end', () => {
      response.write('a');
      setTimeout(() => response.end('b'), 1_200);
    });
  const to = await gateway(t, [quiet], { timeoutMs: 1_000 });
  const outgoing = begin(to, { method: 'POST' });
  const answered = answerTo(outgoing);
  for (let count = 0; count < 12; count += 1) await delay(100, outgoing.write('x'));
  outgoing.end();
  assert.equal((await answered).body, 'ab');
});

slow(
  'a client that stalls its upload gets 408, which does not count against the instance',
  async (t) => {
    const to = await gateway(t, [mirror], { timeoutMs: 500 });
    const outgoing = begin(to, { method: 'POST' });
    outgoing.write('half');
    assert.equal((await answerTo(outgoing)).status, 408);
    assert.deepEqual([to.balancer.counts.failures, inFlight(to)], [0, 0]);
  },
);

slow('an answer that came during a stall of the gateway is no timeout', async (t) => {
  const stalling: RequestListener = ({ socket }) => {
    socket.write('HTTP/1.1 204 No Content\r\n\r\n');
    stall(600);
  };
  assert.equal((await ask(await gateway(t, [stalling], { timeoutMs: 500 }))).status, 204);
});

/* A TLS handshake that gets no reply stands for a machine that accepts no connection. */

slow('a POST that gets no connection moves on after a second', async (t) => {
  const mute = `https://127.0.0.1:${await start(t, createTcpServer())}`;
  const to = await gateway(t, [mute, mirror], IN_ORDER);
  assert.equal(seenIn(await ask(to, { method: 'POST' }, 'a')).body, 'a');
});

test('a POST that waits for a connection moves on as soon as its instance is unlisted', async (t) => {
  const mute = createTcpServer();
  const to = await gateway(t, [`https://127.0.0.1:${await start(t, mute)}`, resetting], IN_ORDER);
  const asked = ask(to, { method: 'POST' }, 'a');
  await once(mute, 'connection');
  let retries = NaN;
  to.orders.subscribe((list) => {
    if (list.length === 1) setImmediate(() => (retries = to.balancer.counts.retries));
  });
  void to.orders.withdraw();
  await asked;
  assert.deepEqual([to.failures[0]?.tried, retries], [[0, 1], 1]);
});

slow(
  'a connection is not used beyond the limit that its instance has announced, even after a stall',
  async (t) => {
    const instance = answering('HTTP/1.1 204 No Content\r\nKeep-Alive: timeout=1\r\n\r\n');
    let connections = 0;
    let stallMs = 0;
    const to = await gateway(t, [instance.on('connection', () => (connections += 1))], {
      middleware: () => stall(stallMs),
    });
    await ask(to);
    stallMs = 600;
    await ask(to);
    assert.equal(connections, 2);
  },
);

slow('a connection whose answer has waited through a long stall is not used again', async (t) => {
  const stalling = createServer(({ socket }) => {
    socket.write('HTTP/1.1 204 No Content\r\nKeep-Alive: timeout=1\r\n\r\n');
    if (connections === 1) stall(600);
  });
  let connections = 0;
  const to = await gateway(t, [stalling.on('connection', () => (connections += 1))]);
  await ask(to);
  await ask(to);
  assert.equal(connections, 2);
});

test('a mock that connects only once it has the whole request gets it', async (t) => {
  const to = await gateway(t, [CLOSED]);
  const outgoing = begin(to, { method: 'POST' });
  const socket = new Duplex({
    read: () => undefined,
    write(chunk: Buffer, _, done) {
      if (chunk.includes('whole')) this.push('HTTP/1.1 201 Created\r\nContent-Length: 0\r\n\r\n');
      done();
    },
  });
  const agent = Object.assign(new Agent(), {
    createConnection: () => Object.assign(socket, { connecting: true }),
  });
  const { request } = http;
  t.mock.method(http, 'request', (options: object) => request({ ...options, agent }));
  assert.equal((await answerTo(outgoing.end('whole'))).status, 201);
});
