import { once } from 'node:events';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { Agent, createServer, request } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import type * as RegistryEntry from '../../src/add-ons/registry/index.ts';
import type * as MainEntry from '../../src/index.ts';
import { importEntry } from '../../testkit/entry-points.ts';
import { serve } from '../framework/serve.ts';
import { backend, BACKEND_PORTS, download, getOrders, HOST, upload } from './traffic.ts';

/* One process of the benchmark: a backend, a proxy or the client. */

export type Commands = typeof commands;

interface HttpProxy {
  createProxyServer(options: object): {
    web(message: IncomingMessage, response: ServerResponse): void;
  };
}

type Fastify = () => {
  register(plugin: unknown, options: object): PromiseLike<unknown>;
  listen(options: object): Promise<unknown>;
};

let turn = 0;
const nextOf = <Item>(items: readonly Item[]): Item => items[(turn += 1) % items.length]!;
/** With a timeout, it closes idle connections before the backends do. */
const agent = new Agent({ keepAlive: true, timeout: 4_000 });

/** @param library - the folder of our package */
async function joinOrders(library: string): Promise<RegistryEntry.Registry<{ url: string }>> {
  const load = (path: string): Promise<unknown> => importEntry(library, path);
  const { joinCluster, json } = (await load('index.js')) as typeof MainEntry;
  const { registry } = (await load('add-ons/registry/index.js')) as typeof RegistryEntry;
  const { network } = await joinCluster('shop', { bindAddress: HOST });
  return registry(network, 'orders', json<{ url: string }>());
}

async function listen(port: number, listener: RequestListener): Promise<void> {
  await once(createServer(listener).listen(port, HOST), 'listening');
}

const commands = {
  getOrders,
  download,
  upload,

  async backend(port: number, library: string): Promise<void> {
    await once(backend().listen(port, HOST), 'listening');
    (await joinOrders(library)).register({ url: `http://${HOST}:${port}` });
  },

  async networkdb(port: number, library: string): Promise<void> {
    const orders = await joinOrders(library);
    while (orders.list().length < BACKEND_PORTS.length) await delay(20);
    await listen(port, orders.proxy());
  },

  /** The least that passes a request on with `node:http`. It filters no header, and has no retry or timeout. */
  minimal(port: number): Promise<void> {
    return listen(port, (message, response) => {
      const { headers, method, url: path } = message;
      const to = nextOf(BACKEND_PORTS);
      const outgoing = request({ agent, host: HOST, port: to, method, path, headers });
      outgoing.on('response', (answer) =>
        answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
      );
      message.pipe(outgoing);
    });
  },

  /**
   * Its targets are objects, because it would parse a URL for each request.
   *
   * @param packages - the folder in which the peers are installed
   */
  'http-proxy'(port: number, packages: string): Promise<void> {
    const library = createRequire(join(packages, 'package.json'))('http-proxy') as HttpProxy;
    const proxies = BACKEND_PORTS.map((to) =>
      library.createProxyServer({ agent, xfwd: true, target: { host: HOST, port: to } }),
    );
    return listen(port, (message, response) => nextOf(proxies).web(message, response));
  },

  /** Undici's pool balances, which costs less than choosing a URL with `getUpstream`. */
  async '@fastify/http-proxy'(port: number, packages: string): Promise<void> {
    const load = createRequire(join(packages, 'package.json'));
    const app = (load('fastify') as Fastify)();
    const { BalancedPool } = load('undici') as { BalancedPool: new (urls: string[]) => unknown };
    const urls = BACKEND_PORTS.map((to) => `http://${HOST}:${to}`);
    const options = {
      upstream: urls[0],
      undici: new BalancedPool(urls),
      disableRequestLogging: true,
    };
    await app.register(load('@fastify/http-proxy'), options);
    await app.listen({ host: HOST, port });
  },
};

serve(commands);
