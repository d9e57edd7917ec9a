import type { Channel, Network, Service, Table } from '../../networkdb/index.ts';
import { json, lossyJson, utf8 } from '../../networkdb/index.ts';
import { nodeDigest } from '../../runtime/node/index.ts';
import { utf8Length } from '../../runtime/index.ts';

/*
 * An event travels on a channel, with its pattern as the topic. A request is a call, whose reply is the last answer. The
 * server sends each earlier answer of a stream as a call back to the client, so the answers keep their order, and the
 * loss of one fails the request.
 *
 * A pattern is part of a table's key, so it may have about 980 bytes, counted after `encodeURIComponent()`. A new
 * server cannot be found while the tables hold twice `limits.maxEntries`.
 */

export interface Event {
  readonly pattern: string;
  readonly data: unknown;
  /** What a client's dispatch hook has added, such as a trace. */
  readonly metadata?: unknown;
}

export interface Request extends Event {
  /** The service of the client, and its number for this request. */
  readonly client: string;
  readonly id: number;
}

export interface Answer {
  readonly id: number;
  /** A packet as JSON. */
  readonly text: string;
}

/** A server that the table lists for a pattern. */
export interface Listing {
  readonly member: string;
  readonly server: string;
}

/** The longest that a call may take. In Nest, the caller sets a limit with the operator `timeout()`. */
export const CALL_MS: number = 30 * 86_400_000;
const MAX_SERVICE_BYTES = 255;
const LISTENER = '-on';
const REQUESTS = { request: lossyJson<Request>(), reply: utf8() };

export const keyOf = (pattern: string, server = ''): string =>
  `${encodeURIComponent(pattern)} ${server}`;
export const serverOf = (key: string): string => key.slice(key.indexOf(' ') + 1);

/**
 * The ID under which a server lists the patterns that have only `@EventPattern`. It does not serve their
 * `requestsOf()`.
 */
export const listenerIdOf = (server: string): string => server + LISTENER;
export const isListener = ({ server }: Listing): boolean => server.endsWith(LISTENER);
export const mainIdOf = (listing: Listing): string =>
  isListener(listing) ? listing.server.slice(0, -LISTENER.length) : listing.server;

/** Nest's errors are any values. A span gets only the message, because the rest may be a payload. */
export function errorOf(err: unknown): Error {
  if (err instanceof Error) return err;
  const { message = err } = Object(err) as { message?: unknown };
  return new Error(typeof message === 'string' ? message : 'the Nest handler failed');
}

/** Nest puts `err` first in a packet, so a good reply need not be parsed. */
function failureOf(reply: unknown): Error | undefined {
  if (typeof reply !== 'string' || !reply.startsWith('{"err":')) return undefined;
  return errorOf((JSON.parse(reply) as { err: unknown }).err);
}

/** The channel, the table and the services of the clients and servers with one name. */
export class Protocol {
  readonly network: Network;
  readonly events: Channel<Event>;
  /**
   * A key for each pattern and server, which goes when its member does. The values are empty and have a deadline,
   * because such an entry is written even when a cache has filled the tables.
   */
  readonly servers: Table<string>;

  constructor(network: Network, name: string) {
    this.network = network;
    this.events = network.channel(name, lossyJson<Event>(), { route: 'watchers', onSlow: 'drop' });
    this.servers = network.table(name, utf8(), { ttlMs: Infinity });
  }

  /** Makes a name for a service that only one client or server has. */
  newId(): string {
    const { random } = this.network.node;
    return [0, 1, 2].map(() => random.uint32().toString(36)).join('');
  }

  /** The servers that may get a request. Mere listeners count only if the pattern has no `@MessagePattern`. */
  listingsOf(pattern: string): Listing[] {
    const entries = [...this.servers.entries({ prefix: keyOf(pattern) })];
    const all = entries.map(({ owner, key }) => ({ member: owner, server: serverOf(key) }));
    return all.every(isListener) ? all : all.filter((listing) => !isListener(listing));
  }

  /** The service that the servers with a `@MessagePattern` share. */
  requestsOf(pattern: string): Service<Request, string> {
    return this.network.service(this.#nameOf(`:${pattern}`), REQUESTS, { failureOf });
  }

  /** The service that the servers with only an `@EventPattern` share. */
  listenersOf(pattern: string): Service<Request, string> {
    return this.requestsTo(this.#nameOf(` on:${pattern}`), pattern);
  }

  /** The service of one server, for all its patterns. @param pattern - names a call in metrics and traces */
  requestsTo(server: string, pattern = '*'): Service<Request, string> {
    return this.network.service(server, REQUESTS, {
      failureOf,
      reportAs: this.#nameOf(`:${pattern}`),
    });
  }

  answersTo(client: string): Service<Answer, undefined> {
    return this.network.service<Answer, undefined>(client, json(), {
      reportAs: this.#nameOf(' answers'),
    });
  }

  /** Takes the ID of each server that has read the events of a closing client. */
  receiptsTo(closing: string): Service<string, undefined> {
    return this.network.service<string, undefined>(closing, json(), {
      reportAs: this.#nameOf(' receipts'),
    });
  }

  #nameOf(suffix: string): string {
    const name = `${encodeURIComponent(this.events.name)}${suffix}`;
    return utf8Length(name) <= MAX_SERVICE_BYTES ? name : nodeDigest(name, 'hex');
  }
}
