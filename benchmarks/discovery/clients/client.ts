import { setTimeout as pause } from 'node:timers/promises';

/* What a backend and a gateway need from a registry. A backend is known by the port of its HTTP server. */

export const HOST = '127.0.0.1';
export const SERVICE = 'orders';

/** Where a process finds its library and the others. */
export interface Place {
  /** The folder with our compiled package, or with the peers' `node_modules`. */
  readonly folder: string;
  readonly serverPort: number;
  /** Ours has no server. Each member listens on a port, and has seeds. */
  readonly memberPort: number;
  readonly seeds: readonly string[];
}

/** A process's connection to the registry. */
export interface Client {
  /** Lists a backend while it is healthy. */
  register(port: number, isHealthy: () => boolean): void;
  /** Takes the backend off the list, and calls `close` when no more requests should come. */
  stop(close: () => Promise<unknown>): Promise<void>;
  /** Reports each change of the list. @returns a function that picks the next backend */
  follow(onList: (ports: readonly number[]) => void): () => number | undefined;
}

/** What importing a system's library gives. */
export type Connect = () => Promise<Client>;

export const RETRY_MS = 250;
/** How long a stopping backend tries to reach the peer's server. */
const DEREGISTER_MS = 2_000;
/** No peer tells a backend when the gateways have heard of its deregistration, so it waits. */
const GRACE_MS = 1_000;

export async function retry<T>(work: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch {
      await pause(RETRY_MS);
    }
  }
}

/** How a backend stops on a peer. */
export async function deregisterThenClose(
  deregister: () => Promise<unknown>,
  close: () => Promise<unknown>,
): Promise<void> {
  await Promise.race([retry(deregister), pause(DEREGISTER_MS)]);
  await pause(GRACE_MS);
  await close();
}

/** A gateway's list on a peer. It keeps its last backends when the registry offers none, as after a server's restart. */
export function roundRobin(onList: (ports: readonly number[]) => void): {
  readonly update: (ports: readonly number[]) => void;
  readonly pick: () => number | undefined;
} {
  let [list, turn]: [readonly number[], number] = [[], 0];
  return {
    update(ports) {
      if (ports.length > 0) onList((list = ports));
    },
    pick: () => list[(turn += 1) % list.length],
  };
}
