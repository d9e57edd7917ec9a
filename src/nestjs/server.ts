import type { CustomTransportStrategy, WritePacket } from '@nestjs/microservices';
import { RedisContext, Server, Transport } from '@nestjs/microservices';

import type { CallContext, Network } from '../networkdb/index.ts';
import { checkNetwork, waitAtMost } from '../runtime/index.ts';
import { servePattern } from './pattern-services.ts';
import type { Event, Request } from './protocol.ts';
import { CALL_MS, keyOf, Protocol, serverOf } from './protocol.ts';

const ANNOUNCE_MS = 5_000;
const HANDLERS_MS = 10_000;
/** Shorter, because a stream may never end. */
const STREAMS_MS = 2_500;

/** Work in progress, for which a closing server waits. */
class Running extends Set<Promise<unknown>> {
  track<T>(work: Promise<T>): Promise<T> {
    this.add(work);
    return work.finally(() => this.delete(work));
  }
}

/** The server of the NestJS transport. Pass it as the `strategy` of a microservice. */
export class NetworkServer extends Server implements CustomTransportStrategy {
  /** Handlers that name the Redis transport keep working, and those that name another one stay off this one. */
  override transportId: Transport | symbol = Transport.REDIS;
  readonly #protocol: Protocol;
  readonly #id: string;
  readonly #closed = new AbortController();
  readonly #patternStops: (() => void)[] = [];
  readonly #handlers = new Running();
  /** A request lasts beyond its handler if that returns a stream. */
  readonly #requests = new Running();

  /** @param name - only clients with the same name reach this server */
  constructor(network: Network, name = 'nestjs') {
    super();
    checkNetwork('NetworkServer', network);
    this.#protocol = new Protocol(network, name);
    this.#id = this.#protocol.newId();
  }

  /** Begins to serve. It calls back when the other members know the patterns, or after 5 s. */
  listen(callback: (error?: unknown) => void): void {
    this.#start().then(() => callback(), callback);
  }

  /** Takes no more work, and waits for what is running, because Nest calls the shutdown hooks next. */
  async close(): Promise<void> {
    this.#closed.abort();
    for (const stop of this.#patternStops.splice(0)) stop();
    const { network, servers } = this.#protocol;
    const { clock, isOpen } = network.node;
    if (!isOpen) return;
    for (const { key } of [...servers.ownEntries()])
      if (serverOf(key) === this.#id) servers.delete(key);
    await Promise.all([
      waitAtMost(clock, HANDLERS_MS, Promise.allSettled(this.#handlers)),
      waitAtMost(clock, STREAMS_MS, Promise.allSettled(this.#requests)),
    ]);
    if (this.#handlers.size > 0) this.logger.warn('closed while handlers still ran');
  }

  /** Throws, because the transport has no events of its own. */
  on(): never {
    throw new Error('Listen for events on the node instead, as in db.on().');
  }

  /** Returns the network. */
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters
  unwrap<T>(): T {
    return this.#protocol.network as T;
  }

  async #start(): Promise<void> {
    const protocol = this.#protocol;
    const { network, events, servers } = protocol;
    const { signal } = this.#closed;
    const topics = [...this.messageHandlers.keys()];
    const answer = (request: Request, call: CallContext): Promise<string> =>
      this.#requests.track(this.#answerWithHooks(request, call));
    protocol.requestsTo(this.#id).serve(answer, { signal });
    const subscription = events.subscribe(
      ({ from, topics: [pattern], message }) =>
        pattern === undefined
          ? protocol
              .receiptsTo(message.pattern)
              .call(from, this.#id)
              .catch(() => undefined)
          : this.#handlers.track(this.handleEvent(pattern, message, contextOf(message))),
      { topics, local: true, signal },
    );
    for (const pattern of topics) {
      this.#patternStops.push(servePattern(protocol, pattern, answer));
      servers.set(keyOf(pattern, this.#id), '');
    }
    // A member that hangs must not keep this one from starting. It learns of the server later.
    const announced = network
      .flush({ tables: [servers.name], timeoutMs: ANNOUNCE_MS })
      .catch((error: unknown) => this.logger.warn(error) as unknown);
    await Promise.all([waitAtMost(network.node.clock, ANNOUNCE_MS, subscription.ready), announced]);
  }

  /** Nest's tracing wraps each request with these hooks. Before Nest 11.1, a server has neither. */
  #answerWithHooks(request: Request, call: CallContext): Promise<string> {
    const context = contextOf(request);
    const start = this.onProcessingStartHook as typeof this.onProcessingStartHook | undefined;
    const end = this.onProcessingEndHook as typeof this.onProcessingEndHook | undefined;
    if (start === undefined) return this.#answer(request, context, call);
    return new Promise((resolve, reject) => {
      start(this.transportId, context, () =>
        this.#answer(request, context, call)
          .finally(() => end?.(this.transportId, context))
          .then(resolve, reject),
      );
    });
  }

  async #answer(request: Request, context: RedisContext, call: CallContext): Promise<string> {
    const { pattern, data, client, id } = request;
    const handler = this.getHandlerByPattern(pattern);
    if (handler === null) throw new Error(`this server has no handler of ${pattern}`);
    const result = Promise.resolve(handler(data, context));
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
          await this.#protocol
            .answersTo(client)
            .call(call.from, { id, text }, { timeoutMs: CALL_MS })
            .catch(fail);
      });
      // Most handlers have finished by now, and a call's signal is costly to make.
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

/** Nest 12 reads the metadata, and earlier releases ignore it. */
function contextOf({ pattern, metadata }: Event): RedisContext {
  return new RedisContext([pattern, metadata] as unknown[] as [string]);
}
