import assert from 'node:assert/strict';
import { hasSubscribers, subscribe } from 'node:diagnostics_channel';
import { EventEmitter, once } from 'node:events';
import * as http from 'node:http';
import * as net from 'node:net';
import { join } from 'node:path';
import { Duplex, Readable, Writable } from 'node:stream';

/*
 * Uses all that reaches into the application's process, closes it, and asserts that the process is as it was. It runs by
 * itself, so that its first look comes before the import. Its argument is a folder.
 */

const CLASSES = [
  ...[Object, Function, Array, Error, Promise, Map, Set, String, Date, Uint8Array, Buffer],
  ...[AbortSignal, Request, Response, Headers, EventEmitter, Readable, Writable, Duplex],
  ...[net.Socket, net.Server, http.Server, http.Agent, http.ClientRequest, http.ServerResponse],
];
const OWNERS: readonly object[] = [
  ...CLASSES.flatMap((it) => [it, it.prototype as object]),
  ...[globalThis, process, process.env, Math, JSON],
];
const CHANNELS = [
  'net.server.socket',
  'undici:client:connectError',
  'undici:client:sendHeaders',
  'undici:request:create',
  'undici:request:error',
  'undici:request:trailers',
];

/** Reading one of Node's lazy globals replaces its getter, so this reads them all. */
function properties(owner: object): unknown[] {
  return Reflect.ownKeys(owner)
    .filter((key) => !String(key).startsWith('Symbol(networkdb: ') && key !== 'localStorage')
    .map((key): unknown[] => [
      key,
      owner === globalThis ? Reflect.get(owner, key) : Object.getOwnPropertyDescriptor(owner, key),
    ]);
}

function listeners(emitter: NodeJS.EventEmitter): unknown[] {
  return emitter.eventNames().map((name) => [name, emitter.listenerCount(name)]);
}

const sockets = new Set<net.Socket>();
subscribe('net.client.socket', (it) => sockets.add((it as { socket: net.Socket }).socket));
const wrapped = (): number => [...sockets].filter((it) => Object.hasOwn(it, '_write')).length;

/** By path, how many sockets of the process were changed when an upload arrived. */
const changed: Record<string, number> = {};
const backend = http.createServer((request, response) => {
  changed[request.url ?? ''] = wrapped();
  request.resume().on('end', () => response.end('ok'));
});
await once(backend.listen(0, '127.0.0.1'), 'listening');
const url = `http://127.0.0.1:${(backend.address() as net.AddressInfo).port}`;
const upload = { method: 'POST', body: new Uint8Array(100_000) };
await (await fetch(`${url}/first`, upload)).text();
const gateway = http.createServer((request, response) => proxy(request, response));

const look = (): unknown => ({
  owners: OWNERS.map(properties),
  channels: CHANNELS.filter((name) => hasSubscribers(name)),
  listeners: [process, backend, gateway].map(listeners),
});
look();
const before = look();

const { json, NetworkDB } = await import('../../../src/index.ts');
const { registry } = await import('../../../src/add-ons/registry/index.ts');
const { listen } = await import('../../../src/add-ons/http/index.ts');
const tables = { file: join(process.argv[2] ?? '', 'tables') };
const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0, tables });
const network = await db.joinNetwork('shop');
const [orders, secure] = [registry(network, 'orders', json()), registry(network, 'tls', json())];
orders.register({ url });
secure.register({ url: url.replace('http', 'https') });
await (await orders.fetch('/by-name', upload)).text();
await (await fetch(`${url}/own`, upload)).text();
await assert.rejects(secure.fetch('/', upload));
const proxy = orders.proxy();
const listening = await listen(db, gateway);
assert.equal(await (await fetch(listening.url)).text(), 'ok');
await listening.close();
await db.close();

assert.deepEqual([changed['/by-name'], changed['/own'], wrapped()], [1, 0, 0]);
assert.deepEqual(look(), before);
console.log('done');
backend.close();
backend.closeAllConnections();
