import type { JoinClusterOptions, JoinedCluster } from '../src/index.ts';
import { joinCluster, json } from '../src/index.ts';
import type { SimProcess, World } from '../src/simulator/index.ts';

/*
 * Several services on one simulated machine. Each process calls `joinCluster()` without seeds.
 */

export const HOST = '10.7.0.1';

/** How a process differs from the plainest one. */
export interface Launch {
  /** A hexadecimal digit, which is repeated to make the key. Default `a`; null for no key. */
  readonly key?: string | null;
  /** Another machine than `HOST`. */
  readonly host?: string;
  readonly env?: NodeJS.ProcessEnv;
  readonly options?: JoinClusterOptions;
  /** With false, the process has no marker sockets, as in a sandbox or in an earlier release. */
  readonly hasMarkerSockets?: boolean;
  /** That of another release. */
  readonly joinCluster?: typeof joinCluster;
}

/** One process of a service. */
export class Worker {
  readonly name: string;
  readonly process: SimProcess;
  /** What it has logged as warnings, with the time since its start. */
  readonly warnings: { readonly afterMs: number; readonly text: string }[] = [];
  /** Resolves with the time since its start. */
  readonly ready: Promise<number>;
  joined: JoinedCluster | null = null;
  /** What the lasting table held at the moment when the call resolved. */
  flagWhenReady: unknown;
  readonly #options: JoinClusterOptions;

  constructor(world: World, name: string, launch: Launch = {}) {
    const {
      key = 'a',
      env = {},
      hasMarkerSockets = true,
      joinCluster: join = joinCluster,
    } = launch;
    const { host = HOST } = launch;
    const startedAt = world.now;
    this.name = name;
    this.process = startProcess(world, name, host);
    const { runtime } = this.process;
    if (!hasMarkerSockets) runtime.transport.markerSockets = undefined;
    const warn = (fields: object, message: string): void => {
      const text = `${'code' in fields ? String(fields.code) : ''} ${message}`;
      this.warnings.push({ afterMs: world.now - startedAt, text });
      this.process.note(`warns ${text}`);
    };
    const logger = { debug: ignore, info: ignore, warn, error: warn };
    const options = { bindAddress: host, runtime: { ...runtime, logger }, ...launch.options };
    this.#options = options;
    const variables = { ...(key !== null && { CLUSTER_KEYS: key.repeat(64) }), ...env };
    this.ready = withEnvironment(variables, async () => join(name, options)).then((joined) => {
      this.joined = joined;
      this.flagWhenReady = this.#flags().get('checkout');
      return world.now - startedAt;
    });
    // A process may be killed while it waits.
    this.ready.catch(ignore);
  }

  get db(): JoinedCluster['db'] {
    return this.#joined().db;
  }

  /** The warnings so far, one to a line. */
  get log(): string {
    return this.warnings.map(({ text }) => text).join('\n');
  }

  /** Calls `joinCluster()` with a second name, and does not wait until that network is ready. */
  async alsoJoin(name: string): Promise<JoinedCluster['network']> {
    return (await joinCluster(name, { ...this.#options, waitForReady: false })).network;
  }

  /** Writes to a lasting table of its service. */
  setFlag(value: string): void {
    this.#flags().set('checkout', value);
  }

  #flags() {
    return this.#joined().network.table('flags', json(), { lifetime: 'network' });
  }

  #joined(): JoinedCluster {
    if (this.joined === null) throw new Error(`${this.process.name} is not ready`);
    return this.joined;
  }
}

/** Starts a worker, and waits until it is ready and has set its flag to its service's name. */
export async function readyWorker(world: World, name: string, launch?: Launch): Promise<Worker> {
  const worker = new Worker(world, name, launch);
  await worker.ready;
  worker.setFlag(name);
  return worker;
}

/** Starts an unrelated program that accepts connections on a port, and never answers. */
export function silentProgram(world: World, bindPort: number): SimProcess {
  const program = startProcess(world, 'program');
  const limits = {
    maxInboundStreams: 512,
    maxStreamBytes: 2 ** 20,
    streamIdleMs: 600_000,
    dialTimeoutMs: 1_000,
  };
  const handlers = { onPacket: ignore, onStream: () => ({ onData: ignore, onClose: ignore }) };
  program.runtime.transport.listen({ bindAddress: HOST, bindPort, limits }, handlers, ignore);
  return program;
}

/** `joinCluster()` reads the environment before it returns, so each simulated process can have its own. */
export function withEnvironment<T>(variables: NodeJS.ProcessEnv, run: () => T): T {
  const { env } = process;
  process.env = variables;
  try {
    return run();
  } finally {
    process.env = env;
  }
}

function startProcess(world: World, service: string, host = HOST): SimProcess {
  const taken = new Set(world.processes.map(({ name }) => name));
  let number = 1;
  while (taken.has(`${service}-${number}`)) number += 1;
  return world.start(`${service}-${number}`, ignore, { host });
}

function ignore(): void {}
