import type { Store } from 'express-session';
import type { Namespace } from 'socket.io';
import type { Adapter } from 'socket.io-adapter';

/* What a workload asks of a system. Each system does it in its cheapest usual way. All values are JSON. */

export const HOST = '127.0.0.1';

/** A value or a message. */
export interface Payload {
  /** Its number in its round. */
  readonly n: number;
  /** When it was sent, on the clock that all processes of the machine share. */
  readonly at: number;
  readonly text: string;
}

/** Where a process finds the others. */
export interface Place {
  readonly index: number;
  /** The number of processes. */
  readonly size: number;
  /** The port of the server, or of our first member. It is 0 for that member itself. */
  readonly port: number;
  readonly certificate: string;
  /** How many replicas the server has. */
  readonly replicas: number;
  /** The folder in which the peers' clients are installed. */
  readonly packages: string;
}

/** If it returns a promise, that stands for work in progress, which a writer at full speed must not pile up. */
export type Send = (key: string, payload: Payload) => unknown;

/** The users that are online. */
export interface Online {
  /** @returns the function that takes the user offline */
  track(id: string): () => void;
  count(): number;
}

/** Which adapter a socket.io server uses: one that serves all servers, or only those that have the room. */
export type Routing = 'all' | 'watchers';

/** One process's connection to a system. */
export interface Client {
  /** The port for {@link Place.port}, if this process listens. */
  readonly port: number;
  /** Resolves when this process knows all others. @param ports - of all processes, by index */
  ready(ports: readonly number[]): Promise<void>;
  /** Returns a function that writes to a table, of which this process and all followers keep a copy. */
  writer(table: string): Promise<Send>;
  /** Returns a function that writes to a table without followers, and resolves when the write would survive this process. */
  confirmedWriter(table: string): Promise<(key: string, payload: Payload) => Promise<unknown>>;
  /** Hears and keeps the values that are written to a table from now on. */
  follow(table: string, hear: (payload: Payload) => void): Promise<void>;
  /** Returns this process's copy of a table that it writes or follows. */
  copyOf?(table: string): { get(key: string): Payload | undefined };
  /** Returns a function that publishes on the channel that its first argument names. */
  publisher(routing: Routing): Send;
  subscribe(channel: string, routing: Routing, hear: (payload: Payload) => void): Promise<void>;
  /** @param onChange - called after the count has changed */
  online(onChange: () => void): Promise<Online>;
  /** Sends back each request. */
  serve?(): Promise<void>;
  /** Calls the process that serves. */
  call?(payload: Payload): Promise<unknown>;
  adapter?(routing: Routing): Promise<(namespace: Namespace) => Adapter>;
  sessionStore?(): Promise<Store>;
  /** The copies of table writes that this process has sent. */
  copiesSent?(): number;
}

/** The tables that a server's client keeps in its own memory, as our members do. */
export class LocalCopies {
  readonly #tables = new Map<string, Map<string, Payload>>();

  of(table: string): Map<string, Payload> {
    const copy = this.#tables.get(table) ?? new Map<string, Payload>();
    this.#tables.set(table, copy);
    return copy;
  }
}
