import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

import { initTRPC } from '@trpc/server';
import { fetchRequestHandler } from '@trpc/server/adapters/fetch';

/*
 * The backends of main.mjs. They always run on Node, so that only the caller's runtime varies.
 * `POST /KIND` starts one and returns its URL, and `GET /PORT` lists the requests that it has got.
 */

const HOST = '127.0.0.1';
const trpc = initTRPC.create();
const procedure = trpc.procedure.input((input) => input);
const router = trpc.router({
  get: procedure.query(({ input }) => input),
  add: procedure.mutation(({ input }) => input),
});

const KINDS = {
  echoes: (response, seen) =>
    response.setHeader('content-type', 'application/json').end(JSON.stringify(seen)),
  refuses: null,
  resets: (response) => response.socket.resetAndDestroy(),
  closes: (response) => response.destroy(),
  // A runtime may take this for a stale connection, and send the request again by itself.
  closesAtWrite: (response, { method }) => (method !== 'GET' ? response.destroy() : response.end()),
  unavailable: (response) => response.writeHead(503).end('busy'),
  hangs: () => undefined,
  streams: (response) => response.write('first'),
  redirects: (response) => response.writeHead(307, { location: '/elsewhere' }).end(),
  async trpc(response, { method, url, headers, body }) {
    const req = new Request(`http://${HOST}${url}`, { method, headers, body: body || null });
    const answer = await fetchRequestHandler({ endpoint: '/trpc', req, router });
    response.writeHead(answer.status, [...answer.headers]).end(await answer.text());
  },
};

const requestsByPort = new Map();

async function start(kind) {
  const requests = [];
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    const seen = { method, url, headers, isOpen: true };
    requests.push(seen);
    response.on('close', () => (seen.isOpen = false));
    seen.body = await text(request).catch(() => null);
    await KINDS[kind](response, seen);
  });
  await once(server.listen(0, HOST), 'listening');
  const { port } = server.address();
  requestsByPort.set(port, requests);
  // Nothing listens at the second address, and the server keeps others from being given its port.
  return `http://${kind === 'refuses' ? '127.0.0.2' : HOST}:${port}`;
}

const control = createServer(async ({ method, url }, response) => {
  const name = url.slice(1);
  const answer = method === 'POST' ? await start(name) : requestsByPort.get(Number(name));
  response.setHeader('connection', 'close').end(JSON.stringify(answer));
});
await once(control.listen(0, HOST), 'listening');
console.log(`serving http://${HOST}:${control.address().port}`);
