import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage, Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { createConnection } from 'node:net';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import { WebSocket } from 'ws';

import type { Agent, AgentEvent, AgentOptions } from '../../../src/add-ons/agent/index.ts';
import { connectAgent } from '../../../src/add-ons/agent/index.ts';
import type { ServeAgentsOptions } from '../../../src/add-ons/gateway/index.ts';
import { serveAgents } from '../../../src/add-ons/gateway/index.ts';
import type { LogFields } from '../../../src/index.ts';
import { json, NetworkDB } from '../../../src/index.ts';
import { until } from '../../../testkit/until.ts';
import { slow, smallOr } from '../../support/slow.ts';

/*
 * A gateway on a real HTTP server.
 */

const SECRET = 'token-that-nobody-may-see';
const lines: string[] = [];
const log = (fields: LogFields, message: string): void => {
  lines.push(`${message} ${JSON.stringify(fields)} ${String(fields['error'])}`);
};
const logger = { debug: log, info: log, warn: log, error: log };

async function start(t: TestContext, options: Partial<ServeAgentsOptions> = {}) {
  const db = await NetworkDB.create({
    ...{ bindAddress: '127.0.0.1', bindPort: 0, profile: 'local', runtime: { logger } },
  });
  const server: Server = createServer((_, response) => response.end('page')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const url = `ws://127.0.0.1:${port}/agents`;
  const gateway = await serveAgents(db, {
    server,
    url,
    authorize: ({ token = '' }) => {
      if (!token.startsWith(SECRET)) throw new Error(`no such token: ${token}`);
      return token.slice(SECRET.length);
    },
    ...options,
  });
  const end = async (): Promise<void> => {
    gateway.close();
    await db.close();
    server.closeAllConnections();
    server.close();
  };
  t.after(end);
  const connect = (id: string, given: Partial<AgentOptions> = {}): Agent => {
    const options = { gateways: [url], token: `${SECRET}${id}`, WebSocket, ...given };
    const agent = connectAgent(options as AgentOptions);
    t.after(() => agent.close());
    return agent;
  };
  return { db, server, gateway, url, port, connect };
}

/** Sends the messages on a new socket, and returns its close code and reason. */
async function closeOf(url: string, ...messages: (string | Buffer)[]): Promise<string> {
  const socket = new WebSocket(url);
  await once(socket, 'open');
  for (const message of messages) socket.send(message);
  const [code, reason] = (await once(socket, 'close')) as [number, Buffer];
  return `${code} ${reason.toString()}`.trim();
}

async function statusOf(url: string, headers: Record<string, string> = {}): Promise<number> {
  const socket = new WebSocket(url, { headers });
  socket.on('error', () => undefined);
  const [, response] = (await once(socket, 'unexpected-response')) as [
    unknown,
    { statusCode: number },
  ];
  return response.statusCode;
}

function status(agent: Agent, wanted: string): Promise<unknown> {
  if (agent.status === wanted) return Promise.resolve();
  return new Promise((resolve) => {
    const forget = agent.listen((event) => {
      if (event.kind !== 'status' || event.status !== wanted) return;
      forget();
      resolve(event.error?.code);
    });
  });
}

const hello = (fields: object = {}): string => {
  return JSON.stringify({ hello: { token: `${SECRET}x`, session: 's', dial: 1, ...fields } });
};

slow('malformed messages are refused with a code', async (t) => {
  const { gateway, url } = await start(t);
  const message = '4400 ERR_AGENT_MESSAGE';
  assert.equal(await closeOf(url, 'no JSON'), message);
  assert.equal(await closeOf(url, 'null'), message);
  assert.equal(await closeOf(url, Buffer.from([1, 2])), message);
  assert.equal(await closeOf(url, '{"beat":1}'), message);
  assert.equal(await closeOf(url, hello({ admin: true })), message);
  assert.equal(await closeOf(url, hello(), hello()), message);
  assert.equal(await closeOf(url, hello({ token: 'expired' })), '4403 ERR_AGENT_REFUSED');
  const large = hello({ state: 'x'.repeat(5_000) });
  assert.equal(await closeOf(url, large), '4413 ERR_MESSAGE_TOO_LARGE');
  assert.equal(await closeOf(url, 'x'.repeat(70_000)), '1009');
  // The gateway may see a connection end later than its client does.
  await until(() => gateway.stats().waiting === 0);
  const { counters, agents } = gateway.stats();
  const { 'refused.message': refused = 0, 'closed.message': closed = 0 } = counters;
  assert.equal(refused + closed, 6);
  assert.ok(agents <= 1);
});

test('invalid ids from authorize are refused', async (t) => {
  const { connect } = await start(t);
  for (const id of ['', 'a/b', '\ud800', 'x'.repeat(256)]) {
    const agent = connect(id);
    assert.equal(await status(agent, 'closed'), 'ERR_AGENT_REFUSED', id);
  }
});

// @shows gateways-5
slow('an unlisted origin gets 403 before authorize runs', async (t) => {
  let asked = 0;
  const authorize = (): string => `a${(asked += 1)}`;
  const { url, port } = await start(t, { authorize, origins: ['https://app.example.com'] });
  assert.equal(await statusOf(url, { origin: 'https://evil.example.com' }), 403);
  assert.equal(await statusOf(url, { origin: 'null' }), 403);
  assert.equal(await statusOf(`ws://127.0.0.1:${port}/other`), 404);
  assert.equal(asked, 0);
  const socket = new WebSocket(url, { headers: { origin: 'https://app.example.com' } });
  await once(socket, 'open');
  socket.terminate();
  // Ordinary HTTP requests still reach the server.
  assert.equal(await (await fetch(`http://127.0.0.1:${port}/agents`)).text(), 'page');
});

// @shows gateways-6
test('tokens never appear in URLs, logs, errors or stats', async (t) => {
  lines.length = 0;
  const onRequest = (): never => {
    throw new Error('no');
  };
  const { db, gateway, connect } = await start(t, { onRequest });
  const urls: string[] = [];
  class Recording extends WebSocket {
    constructor(url: string) {
      super(url);
      urls.push(url);
    }
  }
  const agent = connect('ann', { WebSocket: Recording });
  await assert.rejects(agent.request('x'), (error: Error) => !error.message.includes(SECRET));
  const refused = connect('a/b');
  await status(refused, 'closed');
  const agents = gateway.agents.list();
  const shown = JSON.stringify([gateway.stats(), db.stats(), agents, urls, lines]);
  assert.equal(agents[0]?.id, 'ann');
  assert.match(shown, /onRequest threw/);
  assert.doesNotMatch(shown, new RegExp(SECRET));
  agent.close();
});

test('invalid options are reported together, and a node runs only one gateway', async (t) => {
  const { db, url } = await start(t);
  const server = createServer();
  const wrong = { server: {}, url: 'http://x', origins: ['https://x/'], authorize: 1, weight: -1 };
  await assert.rejects(
    serveAgents(db, {
      ...wrong,
      heartbeatMs: 10,
      graceMs: 0,
      requestsPerSecond: 0,
      tables: [],
      hosts: [],
    } as never),
    ({ problems }: { problems: { path: string }[] }) => {
      const paths = ['hosts', 'server', 'url', 'origins', 'authorize', 'tables', 'weight'];
      assert.deepEqual(
        problems.map(({ path }) => path),
        [...paths, 'heartbeatMs', 'graceMs', 'requestsPerSecond'],
      );
      return true;
    },
  );
  const again = serveAgents(db, { server, url, authorize: () => 'x' });
  await assert.rejects(again, { code: 'ERR_NETWORK_JOINED' });
});

test('the gateway declines compression', async (t) => {
  const { url } = await start(t);
  const socket = new WebSocket(url); // `ws` offers permessage-deflate by default.
  const [{ headers }] = (await once(socket, 'upgrade')) as [IncomingMessage];
  socket.terminate();
  assert.equal(headers['sec-websocket-extensions'], undefined);
});

/** Both are more than the 256 that a gateway serves in one turn. */
const CROWD = smallOr(300, 1_000);

slow(`one change reaches ${CROWD} agents`, async (t) => {
  const { db, connect, gateway } = await start(t, {
    tables: () => [{ table: db.network('prod')!.table('news', json<string>()) }],
  });
  const news = (await db.joinNetwork('prod')).table('news', json<string>());
  const agents = Array.from({ length: CROWD }, (_, at) => connect(`a${at}`));
  await Promise.all(agents.map((agent) => status(agent, 'connected')));
  const heard = agents.map((agent) => {
    return new Promise<void>((resolve) => {
      agent.listen(() => {
        if (agent.table('news').get('last') === 'it') resolve();
      });
    });
  });
  news.set('last', 'it');
  await Promise.all(heard);
  assert.equal(gateway.stats().agents, CROWD);
  for (const agent of agents) agent.close();
});

test('a refused upgrade frees its socket even if the client stays half open', async (t) => {
  const { server, port } = await start(t);
  const client = createConnection({ host: '127.0.0.1', port, allowHalfOpen: true });
  t.after(() => client.destroy());
  const [socket] = (await once(server, 'connection')) as [Socket];
  client.write(
    'GET /other HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n',
  );
  const [response] = await Promise.all([once(client, 'data'), once(socket, 'finish')]);
  assert.match(String(response), /^HTTP\/1.1 404/);
  assert.ok(socket.destroyed);
});

test('an agent reports why it cannot connect', async (t) => {
  const { url, connect } = await start(t);
  for (const [options, cause] of [
    [{ gateways: [`${url}/wrong`] }, /404/],
    [{ gateways: [url.replace('ws:', 'wss:')] }, /SSL|TLS/],
    [{ token: () => assert.fail('no login') }, /no login/],
  ] as const) {
    const agent = connect('ann', options);
    const event = await new Promise<AgentEvent>((resolve) => agent.listen(resolve));
    agent.close();
    assert.ok(event.kind === 'status' && event.status === 'connecting');
    assert.equal(event.error?.code, 'ERR_DIAL_FAILED');
    assert.match(String(event.error.cause), cause);
  }
  assert.throws(() => connect('ann', { gateways: url as never }), {
    code: 'ERR_ARGUMENT_INVALID',
    message: /must be an array/,
  });
});

test('a bug in authorize is logged once, without the token', async (t) => {
  const { url } = await start(t, {
    authorize: ({ id, token }) => {
      if (id === 'bug') throw Object.assign(new ReferenceError(token), { name: token });
      if (id === 'expired') throw new Error(token);
      return id === 'true' ? (true as never) : undefined;
    },
  });
  lines.length = 0;
  for (const id of ['bug', 'bug', 'true', 'expired', 'nothing']) await closeOf(url, hello({ id }));
  assert.deepEqual(lines.join().match(/(threw|returned) a \w+/g), [
    'threw a ReferenceError',
    'returned a boolean',
  ]);
  assert.doesNotMatch(lines.join(), new RegExp(SECRET));
});

// @shows gateways-4
slow('a client that pings and never reads is dropped, and one that reads is not', async (t) => {
  const { server, url, gateway } = await start(t);
  const accepted = once(server, 'connection') as Promise<[Socket]>;
  const client = new WebSocket(url).on('error', () => undefined);
  t.after(() => client.terminate());
  await once(client, 'open');
  client.send(hello());
  await once(client, 'message');
  const [socket] = await accepted;
  for (let at = 0; at < 300; at += 1) {
    client.ping();
    await once(client, 'pong');
  }
  // Nothing leaves a corked socket, as if the buffers of both systems were full.
  socket.cork();
  let mostBytes = 0;
  socket.on('data', () => (mostBytes = Math.max(mostBytes, socket.writableLength)));
  for (let at = 0; at < 2_000; at += 1) client.ping(new Uint8Array(125));
  await until(() => gateway.stats().connected === 0);
  assert.ok(mostBytes < 131_072, `${mostBytes} bytes`);
});

test('path replaces the path of url, and the origins of apps can be listed', async (t) => {
  const origins = ['capacitor://localhost', 'chrome-extension://abcdefgh'];
  const { db, server, url } = await start(t, { path: '/inner', origins });
  assert.equal(await statusOf(url), 404);
  const inner = url.replace('/agents', '/inner');
  assert.equal(await statusOf(inner, { origin: 'capacitor://other' }), 403);
  for (const origin of origins) {
    const socket = new WebSocket(inner, { headers: { origin } });
    await once(socket, 'open');
    socket.terminate();
  }
  for (const wrong of [{ path: 'inner' }, { origins: ['null'] }, { origins: ['file://'] }]) {
    const options = { server, url, authorize: () => 'x', ...wrong };
    await assert.rejects(serveAgents(db, options), { code: 'ERR_CONFIG_INVALID' });
  }
});
