import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { pipeline } from 'node:stream/promises';

import { joinCluster, json } from 'networkdb';
import { registry } from 'networkdb/registry';

/*
 * An HTTP gateway to replicas that register their URLs. A GET that a dead or frozen replica has not begun to answer goes
 * to another one. A write does so only if it was never sent. WebSockets are not passed on.
 */

/** A request's body is held in memory, so that it can go to another replica. Answers are streamed. */
const MAX_BODY_BYTES = 8 * 1024 * 1024;
/** How long a replica may take to begin its answer. */
const ANSWER_MS = 60_000;
/** A stop cuts off the requests and streams that are still open after this time. */
const GRACE_MS = 5_000;
/** These headers concern only one connection, as do those that `connection` names. */
const HOP_BY_HOP =
  /^(connection|expect|host|keep-alive|proxy-.*|te|trailer|transfer-encoding|upgrade)$/;
/** `fetch` decompresses these, so the answer's encoding and length no longer hold. */
const DECODED = /gzip|deflate|br/i;

const seeds = process.argv.slice(2);
const { db, network: prod } = await joinCluster('prod', {
  bindAddress: '127.0.0.1',
  bindPort: 0,
  profile: 'local',
  seeds: seeds.length > 0 ? seeds : undefined, // or those in NETWORKDB_SEEDS
});
const web = registry(prod, 'web', json<{ url: string }>());

async function forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = 'GET', url = '/' } = request;
  const call = new AbortController();
  response.on('close', () => call.abort());
  const body = await readBody(request);
  if (body === null) return void response.writeHead(413).end('the body is too large\n');

  // A TimeoutError counts against the replica. The abort of a client that has left does not.
  const timer = setTimeout(() => call.abort(new DOMException('', 'TimeoutError')), ANSWER_MS);
  const answer = await web
    .fetch(url, {
      method,
      headers: headersToReplica(request),
      body: method === 'GET' || method === 'HEAD' ? null : body,
      signal: call.signal,
    })
    .catch(
      () => new Response('no replica answered\n', { status: call.signal.aborted ? 504 : 502 }),
    );
  clearTimeout(timer);

  for (const [name, value] of headersToClient(answer)) response.appendHeader(name, value);
  response.writeHead(answer.status).flushHeaders();
  await pipeline(answer.body ?? [], response);
}

/** Resolves with null as soon as the body is too large. Its rest is dropped, so that the client gets the refusal. */
function readBody(request: IncomingMessage): Promise<Buffer | null> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    request.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size > MAX_BODY_BYTES) resolve(null);
      else chunks.push(chunk);
    });
    request.on('end', () => resolve(Buffer.concat(chunks))).on('error', reject);
  });
}

function headersToReplica(request: IncomingMessage): Headers {
  const headers = endToEnd(new Headers(request.headers as Record<string, string>));
  headers.delete('content-length');
  headers.set('accept-encoding', 'identity');
  headers.set('x-forwarded-host', request.headers.host ?? '');
  return headers;
}

function headersToClient(answer: Response): Headers {
  const headers = endToEnd(answer.headers);
  if (DECODED.test(headers.get('content-encoding') ?? '')) {
    headers.delete('content-encoding');
    headers.delete('content-length');
  }
  return headers;
}

function endToEnd(headers: Headers): Headers {
  const named = (headers.get('connection') ?? '').toLowerCase().split(/[\s,]+/);
  return new Headers(
    [...headers].filter(([name]) => !HOP_BY_HOP.test(name) && !named.includes(name)),
  );
}

const server = createServer((request, response) => {
  if (!server.listening) response.setHeader('connection', 'close'); // or close() waits for a busy client
  forward(request, response).catch(() => response.destroy()); // the client or the replica broke off
});
const sockets = new Set<Socket>();
server.on('connection', (it) => sockets.add(it.on('close', () => sockets.delete(it))));
await once(server.listen(0, '127.0.0.1'), 'listening');

async function close(): Promise<void> {
  setTimeout(() => sockets.forEach((it) => it.destroy()), GRACE_MS).unref();
  await once(server.close(), 'close');
}
const stop = (): void => void db.stop(close).catch(console.error);
process.on('SIGTERM', stop).on('SIGINT', stop);
console.log('serving', server.address());
