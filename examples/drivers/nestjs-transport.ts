import { randomInt, randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';

import type { CustomTransportStrategy, ReadPacket, WritePacket } from '@nestjs/microservices';
import { ClientProxy, RedisContext, Server, Transport } from '@nestjs/microservices';
import type { CallContext, Network } from 'networkdb';
import { GossipError, json, utf8 } from 'networkdb';

/*
 * A transport for @nestjs/microservices, in place of `Transport.REDIS`.
 *
 * An event travels on a channel, with its pattern as the topic. A request is a call to one of the servers that a table
 * lists for its pattern. The call's reply is the last answer. The server sends each earlier answer of a stream as a call
 * back to the client, so the answers keep their order, and the loss of one fails the request.
 */

interface Event {
  readonly pattern: string;
  readonly data: unknown;
}
interface Request extends Event {
  /** The service of the client, and its number for this request. */
  readonly client: string;
  readonly id: number;
}
interface Answer {
  readonly id: number;
  /** A packet as JSON. */
  readonly text: string;
}

/** The longest that a call may take. In Nest, the caller sets a limit with the operator `timeout()`. */
const timeoutMs = 30 * 86_400_000;
const CENTURY_MS = 100 * 365 * 86_400_000;
const ANNOUNCE_MS = 5_000;
const CLOSE_MS = 2_000;
const HANDLERS_MS = 10_000;
/** Shorter, because a stream may never end. */
const STREAMS_MS = 2_500;

/** Work in progress, for which a closing server waits. */
class Running extends Set<Promise<unknown>> {
  track<T>(work: Promise<T>): Promise<T> {
    this.add(work);
    return work.finally(() => this.delete(work));
  }

  wait(limitMs: number): Promise<unknown> {
    return Promise.race([Promise.allSettled(this), delay(limitMs, null, { ref: false })]);
  }
}

function open(network: Network, name: string) {
  return {
    events: network.channel(name, json<Event>(), { route: 'watchers', onSlow: 'drop' }),
    /**
     * A key for each pattern and server, which goes when its member does. The values are empty and have a deadline,
     * because such an entry is written even when a cache has filled the tables.
     */
    servers: network.table(name, utf8(), { ttlMs: CENTURY_MS }),
    requestsOf: (server: string) =>
      network.service(server, { request: json<Request>(), reply: utf8() }),
    answersOf: (client: string) => network.service<Answer, undefined>(client, json()),
    receiptsOf: (closing: string) => network.service<string, undefined>(closing, json()),
  };
}

const keyOf = (pattern: string, server = ''): string => `${encodeURIComponent(pattern)} ${server}`;
const serverOf = (key: string): string => key.slice(key.indexOf(' ') + 1);

/** Pass it as the `strategy` of a microservice. */
export class NetworkServer extends Server implements CustomTransportStrategy {
  /** Handlers that name the Redis transport keep working, and those that name another one stay off this one. */
  override transportId: Transport | symbol = Transport.REDIS;
  readonly #network: Network;
  readonly #parts: ReturnType<typeof open>;
  readonly #id = randomUUID();
  readonly #closed = new AbortController();
  readonly #handlers = new Running();
  /** A request lasts beyond its handler if that returns a stream. */
  readonly #requests = new Running();

  constructor(network: Network, name = 'nestjs') {
    super();
    this.#network = network;
    this.#parts = open(network, name);
  }

  listen(callback: (error?: unknown) => void): void {
    this.#start().then(() => callback(), callback);
  }

  /** Takes no more work, and waits for what is running, because Nest calls the shutdown hooks next. */
  async close(): Promise<void> {
    this.#closed.abort();
    const { servers } = this.#parts;
    if (!this.#network.node.isOpen) return;
    for (const { key } of [...servers.ownEntries()])
      if (serverOf(key) === this.#id) servers.delete(key);
    await Promise.all([this.#handlers.wait(HANDLERS_MS), this.#requests.wait(STREAMS_MS)]);
    if (this.#handlers.size > 0) this.logger.warn('closed while handlers still ran');
  }

  on(): never {
    throw new Error('Listen for events on the node instead, as in db.on().');
  }

  unwrap<T>(): T {
    return this.#network as T;
  }

  async #start(): Promise<void> {
    const { events, servers, requestsOf, receiptsOf } = this.#parts;
    const { signal } = this.#closed;
    const topics = [...this.messageHandlers.keys()];
    requestsOf(this.#id).serve(
      (request, call) => this.#requests.track(this.#answer(request, call)),
      { signal },
    );
    const subscription = events.subscribe(
      ({ from, topics: [pattern], message }) =>
        pattern === undefined
          ? receiptsOf(message.pattern)
              .call(from, this.#id)
              .catch(() => undefined)
          : this.#hear(pattern, message),
      { topics, local: true, signal },
    );
    for (const pattern of topics) servers.set(keyOf(pattern, this.#id), '');
    // A member that hangs must not keep this one from starting. It learns of the server later.
    const announced = this.#network
      .flush({ tables: [servers.name], timeoutMs: ANNOUNCE_MS })
      .catch((error: unknown) => this.logger.warn(error) as unknown);
    await Promise.all([subscription.ready, announced]);
  }

  async #hear(pattern: string, event: Event): Promise<void> {
    await this.#handlers.track(this.handleEvent(pattern, event, new RedisContext([pattern])));
  }

  async #answer({ pattern, data, client, id }: Request, call: CallContext): Promise<string> {
    const handler = this.getHandlerByPattern(pattern);
    if (handler === null) throw new Error(`this server has no handler of ${pattern}`);
    const result = Promise.resolve(handler(data, new RedisContext([pattern])));
    const stream = this.transformToObservable(await this.#handlers.track(result));
    return new Promise((resolve, reject) => {
      let hasFailed = false;
      const fail = (error: Error): void => {
        hasFailed = true;
        subscription.unsubscribe();
        reject(error);
      };
      const subscription = this.send(stream, async (packet) => {
        const text = this.#textOf(packet, pattern);
        if (packet.isDisposed === true || packet.err !== undefined) resolve(text);
        else if (!hasFailed && !call.signal.aborted)
          await this.#parts
            .answersOf(client)
            .call(call.from, { id, text }, { timeoutMs })
            .catch(fail);
      });
      // Most handlers have finished by now, and a call's signal is dear to make.
      if (subscription.closed) return;
      const abort = (): void => fail(call.signal.reason as Error);
      if (call.signal.aborted) abort();
      else call.signal.addEventListener('abort', abort);
    });
  }

  /** As with any other fault of a handler, the log gets the cause, and the caller does not. */
  #textOf(packet: WritePacket, pattern: string): string {
    try {
      return JSON.stringify(packet);
    } catch (error) {
      this.logger.error(`cannot send an answer to ${pattern}: ${String(error)}`);
      return JSON.stringify({ err: { status: 'error', message: 'Internal server error' } });
    }
  }
}

/** Provide it wherever you would inject a `ClientProxy`. */
export class NetworkClient extends ClientProxy {
  readonly #network: Network;
  readonly #parts: ReturnType<typeof open>;
  readonly #id = randomUUID();
  readonly #waiting = new Map<number, (packet: WritePacket) => void>();
  /** For each pattern that has several servers: how far their turns have come. */
  readonly #turns = new Map<string, number>();
  #connection: AbortController | undefined;
  #hasEmitted = false;
  #lastId = 0;

  constructor(network: Network, name = 'nestjs') {
    super();
    this.#network = network;
    this.#parts = open(network, name);
  }

  connect(): Promise<void> {
    if (this.#connection === undefined) {
      this.#connection = new AbortController();
      const hear = ({ id, text }: Answer): undefined => {
        this.#waiting.get(id)?.(JSON.parse(text) as WritePacket);
      };
      this.#parts.answersOf(this.#id).serve(hear, { signal: this.#connection.signal });
    }
    return Promise.resolve();
  }

  /** Fails the open requests, and waits for the emitted events to arrive, because the process may end next. */
  async close(): Promise<void> {
    this.#connection?.abort();
    this.#connection = undefined;
    for (const callback of this.#waiting.values())
      callback({ err: new Error('Connection closed') });
    const { node } = this.#network;
    if (!this.#hasEmitted || !node.isOpen) return;
    await this.#untilEventsAreRead().catch((error: unknown) =>
      node.logger.warn(
        { error },
        'a Nest client has closed before all servers confirmed its events',
      ),
    );
  }

  unwrap<T>(): T {
    return this.#network as T;
  }

  protected dispatchEvent<T>(packet: ReadPacket<unknown>): Promise<T> {
    const event = this.#eventOf(packet);
    this.#hasEmitted = true;
    return this.#parts.events.publish(event, { topics: [event.pattern] }) as Promise<T>;
  }

  protected publish(packet: ReadPacket<unknown>, callback: (packet: WritePacket) => void) {
    const request = { ...this.#eventOf(packet), client: this.#id, id: ++this.#lastId };
    const cancelled = new AbortController();
    const end = (last: WritePacket): void => {
      if (this.#waiting.delete(request.id)) callback({ ...last, isDisposed: true });
    };
    this.#waiting.set(request.id, callback);
    this.#ask(request, cancelled.signal).then(end, (err: unknown) => end({ err }));
    return (): void => {
      if (this.#waiting.delete(request.id)) cancelled.abort();
    };
  }

  #eventOf({ pattern, data }: ReadPacket<unknown>): Event {
    return { pattern: this.normalizePattern(pattern as string), data };
  }

  /** A message without a topic follows the events to every server, and names the service that takes the receipts. */
  async #untilEventsAreRead(): Promise<void> {
    const { events, servers, receiptsOf } = this.#parts;
    const keys = new Map([...servers.keys()].map((key) => [serverOf(key), key]));
    const [receipts, signal] = [receiptsOf(randomUUID()), AbortSignal.timeout(CLOSE_MS)];
    receipts.serve((server) => void keys.delete(server), { signal });
    await events.publish({ pattern: receipts.name, data: null });
    while ([...keys.values()].some((key) => servers.has(key))) await delay(5, null, { signal });
  }

  /** The servers take turns. If one refuses a request without running it, as in a deploy, the next one gets it. */
  async #ask(request: Request, signal: AbortSignal): Promise<WritePacket> {
    const { node } = this.#network;
    const listed = [...this.#parts.servers.entries({ prefix: keyOf(request.pattern) })];
    const turn = this.#turns.get(request.pattern) ?? randomInt(1_000_000);
    if (listed.length > 1) this.#turns.set(request.pattern, turn + 1);
    const inTurn = [...listed.splice(turn % listed.length), ...listed];
    inTurn.sort((a, b) => Number(node.isSuspect(a.owner)) - Number(node.isSuspect(b.owner)));
    let refusal = new Error(`no server has a handler of the pattern ${request.pattern}`);
    for (const { owner, key } of inTurn) {
      try {
        const reply = this.#parts
          .requestsOf(serverOf(key))
          .call(owner, request, { signal, timeoutMs });
        return JSON.parse(await reply) as WritePacket;
      } catch (error) {
        if (!(error instanceof GossipError) || error.fields.mayHaveRun !== false) throw error;
        refusal = error;
      }
    }
    throw refusal;
  }
}
