import * as buffer from 'node:buffer';
import * as events from 'node:events';
import { readFileSync } from 'node:fs';
import { runInThisContext } from 'node:vm';

import * as cron from '../../src/add-ons/cron/index.ts';
import type { Listening } from '../../src/add-ons/http/index.ts';
import * as registry from '../../src/add-ons/registry/index.ts';
import * as diagnostics from '../../src/tools/diagnostics/index.ts';
import type { JoinClusterOptions } from '../../src/index.ts';
import { joinCluster, json, utf8 } from '../../src/index.ts';
import type { SimProcess, World } from '../../src/simulator/index.ts';

/*
 * Runs examples/service/main.mjs in the simulator, where replicas can be cut off for minutes. The example must stay one
 * file that readers can copy, so it has no hooks for tests. Instead, its text becomes a function, which receives
 * stand-ins for the process, the HTTP server, timers and node-cron. `npm run test:kubernetes` runs it with the real ones.
 */

const filename = 'examples/service/main.mjs';
const body = readFileSync(filename, 'utf8').replace(
  /^import (.+) from ('.+');/gm,
  'const $1 = modules[$2];',
);
const main = runInThisContext(`async ({ modules, process, AbortSignal }) => {${body}\n}`, {
  filename,
}) as (surroundings: object) => Promise<void>;

const SEED = 'shop-members';
const PORT = 3000;
/** Longer than a packet, so that a request can arrive after its instance has been withdrawn. */
const REQUEST_TRAVELS_MS = 50;
const CHUNK_BYTES = 16 * 1024;

type Env = Readonly<Record<string, string>>;
type Handler = (request: object, response: object) => unknown;

interface FakeServer {
  listen(port: number): FakeServer;
  close(): FakeServer;
  closeAllConnections(): void;
}

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** One process of the example. */
export class Replica {
  readonly host: string;
  readonly process: SimProcess;
  readonly #signals = new events.EventEmitter();
  readonly #listening = new Map<number, Handler>();
  hasEnded = false;

  constructor(world: World, name: string, host: string, env: Env) {
    this.host = host;
    const run = async ({ runtime }: SimProcess): Promise<void> => {
      const deployed = {
        runtime,
        bindAddress: host,
        encryption: { keys: ['07'.repeat(32)] },
        seeds: [SEED],
      } as const;
      const join = async (network: string, options: JoinClusterOptions) => {
        const joined = await joinCluster(network, { ...options, ...deployed });
        joined.db.on('warning', () => undefined);
        return joined;
      };
      const timeout = (ms: number): AbortSignal => {
        const controller = new AbortController();
        runtime.clock.schedule(ms, () => controller.abort(new DOMException('', 'TimeoutError')));
        return controller.signal;
      };
      const listen = async (
        _: unknown,
        server: FakeServer,
      ): Promise<Pick<Listening, 'close' | 'url'>> => ({
        url: this.url,
        close: async () => void server.close(),
      });
      await main({
        modules: {
          'node:buffer': buffer,
          'node:events': events,
          'node:http': { createServer: (handler: Handler) => this.#server(handler) },
          networkdb: { joinCluster: join, json, utf8 },
          'networkdb/cron': cron,
          'networkdb/diagnostics': diagnostics,
          'networkdb/http': { listen },
          'networkdb/registry': registry,
          'node-cron': { setRunCoordinator: () => undefined, schedule: () => undefined },
        },
        process: Object.assign(this.#signals, { env: { ...env, POD_NAME: name, PORT } }),
        AbortSignal: { timeout },
      });
      this.hasEnded = true;
    };
    this.process = world.start(name, run, { host });
  }

  get url(): string {
    return `http://${this.host}:${PORT}`;
  }

  get isServing(): boolean {
    return this.#listening.has(PORT);
  }

  terminate(): void {
    this.#signals.emit('SIGTERM');
  }

  get(url: string): Promise<Answer> {
    return this.request('GET', url);
  }

  put(url: string, value: string | Buffer): Promise<Answer> {
    return this.request('PUT', url, Buffer.from(value));
  }

  request(method: string, url: string, sent: Buffer = Buffer.alloc(0)): Promise<Answer> {
    const chunks = Array.from({ length: Math.ceil(sent.length / CHUNK_BYTES) }, (_, at) =>
      sent.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES),
    );
    return new Promise((resolve) => {
      const headers: Record<string, string> = {};
      this.#listening.get(PORT)!(Object.assign(chunks, { method, url }), {
        setHeader: (name: string, value: string) => (headers[name] = value),
        writeHead: (status: number) => ({
          end: (text: string | Uint8Array = '') =>
            resolve({ status, headers, body: Buffer.from(text).toString() }),
        }),
      });
    });
  }

  #server(handler: Handler): FakeServer {
    let port = 0;
    const server: FakeServer = {
      listen: (wanted) => {
        port = wanted;
        this.#listening.set(port, handler);
        return server;
      },
      close: () => {
        this.#listening.delete(port);
        return server;
      },
      closeAllConnections: () => undefined,
    };
    return server;
  }
}

/** Starts and stops replicas, and lists them in DNS, as an orchestrator does. */
export class Service {
  /** Oldest first. */
  readonly replicas: Replica[] = [];
  /** The URLs that replicas have fetched. */
  readonly fetched = new Set<string>();
  /** The paths of the requests that found no server. A retry hides those from their callers. */
  readonly refused: string[] = [];
  /** By origin. */
  readonly #reachable = new Map<string, Replica>();
  readonly #world: World;
  readonly #env: Env;
  #started = 0;

  constructor(world: World, env: Env) {
    this.#world = world;
    this.#env = env;
  }

  /** The replicas that answer requests, among them those that have begun to stop. */
  get serving(): Replica[] {
    return [...this.#reachable.values()].filter(({ isServing }) => isServing);
  }

  /** Starts all missing replicas at once, or sends SIGTERM to all surplus ones, which are the oldest. */
  async scaleTo(count: number): Promise<void> {
    const surplus = this.replicas.splice(0, Math.max(0, this.replicas.length - count));
    for (const replica of surplus) replica.terminate();
    while (this.replicas.length < count) {
      const number = (this.#started += 1);
      const [name, host] = [`shop-${number}`, `10.1.0.${number}`];
      const replica = new Replica(this.#world, name, host, this.#env);
      this.replicas.push(replica);
      this.#reachable.set(replica.url, replica);
    }
    this.#publish();
    await this.#world.until(
      () =>
        surplus.every(({ hasEnded }) => hasEnded) &&
        this.replicas.every(({ isServing }) => isServing),
    );
  }

  killOldest(): void {
    const oldest = this.replicas.shift()!;
    oldest.process.crash();
    this.#reachable.delete(oldest.url);
    this.#publish();
  }

  /** Stands in for the global `fetch`. */
  async fetch(url: string): Promise<Response> {
    this.fetched.add(url);
    await this.#world.sleep(REQUEST_TRAVELS_MS);
    const { origin, pathname } = new URL(url);
    const replica = this.#reachable.get(origin);
    if (replica?.isServing !== true) {
      this.refused.push(pathname);
      throw new TypeError('fetch failed', { cause: { code: 'ECONNREFUSED' } });
    }
    const { status, body } = await replica.get(pathname);
    return new Response(body, { status });
  }

  #publish(): void {
    this.#world.names.set(
      SEED,
      this.replicas.map(({ host }) => host),
    );
  }
}
