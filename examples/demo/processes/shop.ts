import { once } from 'node:events';
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import type { Network, Table } from 'networkdb';
import { json } from 'networkdb';
import type { Registry } from 'networkdb/registry';
import { registry } from 'networkdb/registry';
import type { Answer } from './messages.ts';
import { FIRST_CURRENCY, SERVICE } from './messages.ts';

/** Long enough for a busy machine. The demo shows how long the slowest request really took. */
const TIMEOUT_MS = 30_000;

/** The demo's application: backends answer with a shared setting, and a client calls them by the service's name. */
export class Shop {
  readonly #orders: Registry<{ readonly name: string; readonly url: string }>;
  readonly #settings: Table<string>;
  #server: Server | null = null;

  constructor(network: Network) {
    this.#orders = registry(network, SERVICE, json());
    this.#settings = network.table('settings', json<string>(), { lifetime: 'network' });
  }

  /** Makes this member a backend. */
  async serve(name: string): Promise<void> {
    this.#server = createServer((_request, response) => {
      const currency = this.#settings.get('currency') ?? FIRST_CURRENCY;
      response.end(JSON.stringify({ name, currency } satisfies Answer));
    });
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    const { port } = this.#server.address() as AddressInfo;
    this.#orders.register({ name, url: `http://127.0.0.1:${port}` });
  }

  /** Sends one GET to whichever backend the registry chooses. */
  call(): Promise<Response> {
    return this.#orders.fetch('/', { signal: AbortSignal.timeout(TIMEOUT_MS) });
  }

  /** The names of the backends that this member lists. */
  listed(): string[] {
    return this.#orders.list().map(({ name }) => name);
  }

  setCurrency(currency: string): void {
    this.#settings.set('currency', currency);
  }

  /** Leaves the list, and closes the server once requests have stopped coming. */
  async withdraw(): Promise<void> {
    await this.#orders.withdraw();
    this.#server?.close();
  }

  close(): void {
    this.#server?.close().closeAllConnections();
  }
}
