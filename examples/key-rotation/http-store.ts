import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

import type { SecretStore } from './rotate.ts';

/* A stand-in for a secret store, which the processes of this example reach over HTTP. */

/** Serves a store to this machine, until the process ends. @returns its secret address */
export async function serveStore(store: SecretStore): Promise<string> {
  const path = `/${randomUUID()}`;
  const server = createServer((request, response) => {
    const answer = async (): Promise<void> => {
      if (request.url !== path) throw new Error('no such secret');
      if (request.method === 'PUT') await store.put((await json(request)) as string[]);
      response.end(JSON.stringify(await store.get()));
    };
    answer().catch(() => response.writeHead(400).end());
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
}

/** The client of such a store. */
export function storeAt(url: string): SecretStore {
  const call = async (init?: RequestInit): Promise<string[]> => {
    const response = await fetch(url, init);
    if (!response.ok) throw new Error(`the secret store answers ${response.status}`);
    return (await response.json()) as string[];
  };
  return {
    get: call,
    async put(keys) {
      await call({ method: 'PUT', body: JSON.stringify(keys) });
    },
  };
}
