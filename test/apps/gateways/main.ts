import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, RequestOptions } from 'node:http';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:net';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { createGunzip, gzipSync } from 'node:zlib';

import type { Socket } from 'socket.io-client';
import { io } from 'socket.io-client';
import ts from 'typescript';
import { WebSocket, WebSocketServer } from 'ws';

import { registry } from '../../../src/add-ons/registry/index.ts';
import type { Network } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import type { Child } from '../../../testkit/child.ts';
import { fencedBlocks } from '../../support/repo/doc-blocks.ts';
import { usesGatewayPackages } from '../../support/repo/main-job.ts';
import { readFiles } from '../../support/repo/source-files.ts';
import { App, freeRange, HOST, LIMIT_MS, until } from '../app.ts';

const PROGRAM = /^\/\/ ([\w-]+-gateway|chat-server)\.(?:mjs|ts)\n[^]*?(?=^```)/gm;
const AS_MODULE = { module: ts.ModuleKind.ESNext, target: ts.ScriptTarget.ESNext };
const COMPILER = resolve('node_modules/typescript-native/bin/tsc');
const STRICT = '--ignoreConfig --noEmit --strict --skipLibCheck --module nodenext'.split(' ');
const PYTHON_PACKAGES = 'python-packages';

interface Stage {
  readonly app: App;
  readonly network: Network;
}

/** Runs the manual's gateways with the packages and backends that they are meant for. */
export async function gateways(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'test/apps/gateways/package', tarball);
  for (const page of readFiles(['docs'], ['.md']))
    for (const [code, name = ''] of page.text.matchAll(PROGRAM))
      writeFileSync(join(app.folder, `${name}.mjs`), ts.transpile(code, AS_MODULE));
  const pip = ['python3', '-m', 'pip', 'install', '--disable-pip-version-check'];
  await app.run([...pip, '--target', PYTHON_PACKAGES, '-r', 'requirements.txt']);
  const stage = { app, network: await app.join(t, 'shop') };

  await t.test('the gateways with pino and Hono compile as strict TypeScript', () => compile(app));
  await t.test('pino logs each request with the member that answered', (t) => log(t, stage));
  await t.test('default socket.io clients connect, and stay while a server is added', (t) =>
    chat(t, stage),
  );
  await t.test('Hono passes a request to the proxy, and its Request to fetch()', (t) =>
    forward(t, stage),
  );
  await t.test('the gateway on Fastify keeps the headers of @fastify/cors', (t) => cors(t, stage));
  for (const backend of ['flask_backend.py', 'starlette_backend.py', 'starlette_backend.py /api'])
    await t.test(`the redirects of ${backend} stay under the mount`, (t) =>
      redirects(t, stage, backend),
    );
}

async function compile(app: App): Promise<void> {
  const blocks = readFiles(['docs/use/gateways.md'], ['.md'])
    .flatMap(fencedBlocks)
    .filter(usesGatewayPackages);
  const files = blocks.map(({ code }, at) => {
    writeFileSync(join(app.folder, `block-${at}.ts`), code);
    return `block-${at}.ts`;
  });
  assert.equal(files.length, 2);
  const types = ['--types', 'node', '--typeRoots', resolve('node_modules/@types')];
  await app.run([process.execPath, COMPILER, ...STRICT, ...types, ...files]);
}

async function log(t: TestContext, stage: Stage): Promise<void> {
  const member = await serveOrders(t, stage);
  const { child, origin } = await startGateway(t, stage, 'logging-gateway.mjs');
  await send(`${origin}/orders?a`, { method: 'POST' }, 'tea');
  await send(`${origin}/lost`);
  const lines = (): Record<string, unknown>[] =>
    (child.output.match(/^{.*}$/gm) ?? []).map((it) => JSON.parse(it) as Record<string, unknown>);
  await until(
    () => `three lines: ${child.tail()}`,
    () => lines().length === 3,
  );
  const [answered = {}, error = {}, failed = {}] = lines();
  const expected = { method: 'POST', url: '/orders?a', status: 200, member, tried: [member] };
  assert.equal(typeof answered['durationMs'], 'number');
  assert.deepEqual(answered, { ...answered, ...expected });
  assert.match(JSON.stringify(error['err']), /ECONNRESET/);
  assert.deepEqual(failed, { ...failed, status: 502, member: null, tried: [member] });
}

async function chat(t: TestContext, stage: Stage): Promise<void> {
  await using servers = registry(stage.network, 'chat', json<{ id: string }>());
  const children: Child[] = [];
  const addServer = async (): Promise<void> => {
    children.push(start(t, stage, 'chat-server.mjs'));
    await until(
      () => `a server: ${children.at(-1)!.tail()}`,
      () => servers.list().length === children.length,
    );
  };
  await addServer();
  await addServer();
  const { origin } = await startGateway(t, stage, 'chat-gateway.mjs');
  const lost: string[] = [];
  const kinds = [{}, { transports: ['polling'] }, { transports: ['websocket'] }];
  const clients = kinds.flatMap((options) =>
    Array.from({ length: 10 }, () =>
      io(origin, { forceNew: true, reconnection: false, ...options })
        .on('connect_error', ({ message }) => lost.push(message))
        .on('disconnect', (reason) => lost.push(reason)),
    ),
  );
  t.after(() => clients.forEach((it) => it.close()));
  const everybodyHears = async (word: string): Promise<void> => {
    const heard = new Set<Socket>();
    for (const it of clients) it.on('said', (said) => said === word && heard.add(it));
    clients[0]!.emit('say', word);
    await until(
      () => `all to hear ${word}`,
      () => heard.size === clients.length || lost.length > 0,
    );
    assert.deepEqual(lost, []);
  };
  await until(
    () => 'all clients',
    () => lost.length > 0 || clients.every(({ connected }) => connected),
  );
  await everybodyHears('first');
  assert.equal(new Set(clients.map((it) => it.io.engine.id.split('.')[0])).size, 2);
  await addServer();
  await everybodyHears('second');
  await until(
    () => 'the default clients to upgrade',
    () => clients.slice(0, 10).every((it) => it.io.engine.transport.name === 'websocket'),
  );
}

async function forward(t: TestContext, stage: Stage): Promise<void> {
  await serveOrders(t, stage);
  const { origin } = await startGateway(t, stage, 'hono-gateway.mjs');
  const usual = { 'x-user': 'ann', 'accept-encoding': 'gzip' };
  const body = 'x'.repeat(200_000);
  for (const more of [{}, { 'transfer-encoding': 'chunked' }, { expect: '100-continue' }]) {
    const options = { method: 'POST', headers: { ...usual, ...more } };
    const fetched = await send(`${origin}/checkout`, options, body);
    assert.equal(fetched.body, `POST /orders ann ${body.length}`);
    const proxied = await send(`${origin}/api/orders?a`, options, body);
    assert.equal(proxied.headers['content-encoding'], 'gzip');
    assert.equal(proxied.body, `POST /orders?a ann ${body.length}`);
  }
  assert.equal((await send(`${origin}/api`, { headers: usual })).body, 'GET / ann 0');
  const [, reason] = (await once(new WebSocket(`${origin}/api/chat`), 'close')) as [number, Buffer];
  assert.equal(String(reason), '/chat');
}

async function cors(t: TestContext, stage: Stage): Promise<void> {
  await serveOrders(t, stage);
  const recipe = readFileSync(join(stage.app.folder, 'fastify-gateway.mjs'), 'utf8');
  const plugin = "await app.register(import('@fastify/cors'), { origin: true });";
  const code = recipe.replace('const app = Fastify();', `$&\n${plugin}`);
  writeFileSync(join(stage.app.folder, 'with-cors.mjs'), code);
  const url = `${(await startGateway(t, stage, 'with-cors.mjs')).origin}/api/orders`;
  const origin = 'https://shop.test';
  const { headers } = await send(url, { headers: { origin } });
  assert.deepEqual(
    [headers['access-control-allow-origin'], headers.vary],
    [origin, 'Origin, Accept-Encoding'],
  );
  const asking = { origin, 'access-control-request-method': 'POST' };
  const preflight = await send(url, { method: 'OPTIONS', headers: asking });
  assert.deepEqual(
    [preflight.status, preflight.headers['access-control-allow-origin']],
    [204, origin],
  );
}

async function redirects(t: TestContext, stage: Stage, backend: string): Promise<void> {
  const port = await freeRange(1);
  const [file = '', ...rootPath] = backend.split(' ');
  const env = { PYTHONPATH: PYTHON_PACKAGES };
  const child = stage.app.start(['python3', file, `${port}`, ...rootPath], env);
  t.after(() => child.stop());
  await untilListening(child, port);
  await using orders = registry(stage.network, 'orders', json());
  orders.register({ url: `http://${HOST}:${port}` });
  for (const gateway of ['express-gateway.mjs', 'fastify-gateway.mjs', 'hono-gateway.mjs']) {
    const { origin } = await startGateway(t, stage, gateway);
    for (const path of ['/api/items', '/api/old']) {
      const answer = await fetch(origin + path);
      assert.deepEqual([answer.url, await answer.text()], [`${origin}/api/items/`, 'items']);
    }
  }
}

/** Registers a backend that describes each request, in gzip if it may, until the end of the test. @returns its member */
async function serveOrders(t: TestContext, { network }: Stage): Promise<string> {
  const server = createServer((incoming, response) => {
    const { headers, method, url } = incoming;
    if (url === '/lost') return void response.destroy();
    void text(incoming).then(({ length }) => {
      const body = `${method} ${url} ${String(headers['x-user'])} ${length}`;
      response.setHeader('vary', 'Accept-Encoding');
      if (headers['accept-encoding'] !== 'gzip') response.end(body);
      else response.setHeader('content-encoding', 'gzip').end(gzipSync(body));
    });
  });
  const sockets = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload: 100 });
  server.on('upgrade', (incoming, connection, head) =>
    sockets.handleUpgrade(incoming, connection, head, (socket) => socket.close(1000, incoming.url)),
  );
  await once(server.listen(0, HOST), 'listening');
  const orders = registry(network, 'orders', json());
  orders.register({ url: `http://${HOST}:${(server.address() as AddressInfo).port}` });
  t.after(() => orders.close().then(() => server.close().closeAllConnections()));
  let member = '';
  await orders.run(() => undefined, { onTry: (it) => (member = it.member) });
  return member;
}

/** Starts a program of the manual, which must stop cleanly at the end of the test. */
function start(t: TestContext, { app }: Stage, file: string, env = {}): Child {
  const cluster = { NETWORKDB_ADVERTISE: HOST, NETWORKDB_PORTS: app.gossipPorts };
  const child = app.start([process.execPath, file], { ...cluster, ...env });
  t.after(async () =>
    assert.deepEqual(
      await child.stop('SIGTERM', LIMIT_MS),
      { code: 0, signal: null },
      child.tail(),
    ),
  );
  return child;
}

async function startGateway(
  t: TestContext,
  stage: Stage,
  file: string,
): Promise<{ child: Child; origin: string }> {
  const port = await freeRange(1);
  const child = start(t, stage, file, { PORT: `${port}` });
  await untilListening(child, port);
  return { child, origin: `http://${HOST}:${port}` };
}

function untilListening(child: Child, port: number): Promise<void> {
  return until(
    () => `the port ${port}: ${child.tail()}`,
    () => {
      const socket = connect(port, HOST);
      return once(socket, 'connect').then(
        () => socket.destroy().destroyed,
        () => false,
      );
    },
  );
}

async function send(
  url: string,
  options: RequestOptions = {},
  body?: string,
): Promise<Pick<IncomingMessage, 'headers'> & { status: number | undefined; body: string }> {
  const outgoing = request(url, { agent: false, ...options }).end(body);
  const [answer] = (await once(outgoing, 'response')) as [IncomingMessage];
  const { headers, statusCode: status } = answer;
  const isPacked = headers['content-encoding'] === 'gzip';
  return { status, headers, body: await text(isPacked ? answer.pipe(createGunzip()) : answer) };
}
