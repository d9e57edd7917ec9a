import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, request } from 'node:http';
import { buffer } from 'node:stream/consumers';

import { joinCluster, json } from 'networkdb';
import { registry } from 'networkdb/registry';

/* An HTTP gateway to replicas that register their URLs. Killing one of them fails no idempotent request. */
const REPEATABLE = ['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE'];
const seeds = process.argv.slice(2);
const { network: prod } = await joinCluster('prod', {
  bindAddress: '127.0.0.1',
  bindPort: 0,
  profile: 'local',
  seeds: seeds.length > 0 ? seeds : undefined, // or those in NETWORKDB_SEEDS
});
const web = registry(prod, 'web', json<{ url: string }>());

async function forward(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = 'GET', url: path, headers } = incoming;
  const body = await buffer(incoming);
  let target: { url: string } | undefined;
  for (let tries = 0; tries < 2; tries += 1) {
    target = web.pick({ except: target });
    if (target === undefined) break;
    try {
      const options = { method, path, headers, agent: false };
      const outgoing = request(target.url, options).end(body);
      outgoing.on('error', () => undefined); // the awaits below report the error
      const [answer] = (await once(outgoing, 'response')) as [IncomingMessage];
      const content = await buffer(answer); // buffer it all, so that a retry is still possible
      return void response.writeHead(answer.statusCode ?? 502, answer.headers).end(content);
    } catch (error) {
      const wasRefused = (error as NodeJS.ErrnoException).code === 'ECONNREFUSED';
      if (!wasRefused && !REPEATABLE.includes(method)) break; // the replica may have processed it
    }
  }
  response.writeHead(502).end('no replica answered\n');
}

const server = createServer((incoming, response) => {
  forward(incoming, response).catch(() => response.destroy()); // the client is gone
}).listen(0, '127.0.0.1', () => console.log('serving', server.address()));
