import type { ReadPacket, WritePacket } from '@nestjs/microservices';
import { ClientProxy } from '@nestjs/microservices';

import type { Network } from '../../networkdb/index.ts';
import { checkNetwork, PendingMap, SATISFIED, sleep, TimeoutError } from '../../runtime/index.ts';
import type { Answer, Event, Request } from './protocol.ts';
import { CALL_MS, isListener, mainIdOf, Protocol, serverOf } from './protocol.ts';

const CLOSE_MS = 2_000;
/** Stands for the member in the span of a request that has no server. */
const NOBODY = '(no server)';

/** The client of the NestJS transport. Provide it wherever you would inject a `ClientProxy`. */
export class NetworkClient extends ClientProxy {
  readonly #protocol: Protocol;
  readonly #id: string;
  readonly #waiting = new PendingMap<number, (packet: WritePacket) => void>();
  #connection: AbortController | undefined;
  #hasEmitted = false;
  #lastId = 0;

  /** @param name - the client reaches only servers with the same name */
  constructor(network: Network, name = 'nestjs') {
    super();
    checkNetwork('NetworkClient', network);
    this.#protocol = new Protocol(network, name);
    this.#id = this.#protocol.newId();
  }

  /** Starts listening for streamed responses. Nest calls it before each request and event. */
  connect(): Promise<void> {
    if (this.#connection === undefined) {
      this.#connection = new AbortController();
      const hear = ({ id, text }: Answer): undefined => {
        this.#waiting.get(id)?.(JSON.parse(text) as WritePacket);
      };
      this.#protocol.answersTo(this.#id).serve(hear, { signal: this.#connection.signal });
    }
    return Promise.resolve();
  }

  /** Fails the open requests, and waits for the emitted events to arrive, because the process may end next. */
  async close(): Promise<void> {
    this.#connection?.abort();
    this.#connection = undefined;
    for (const callback of this.#waiting.values())
      callback({ err: new Error('Connection closed') });
    const { node } = this.#protocol.network;
    if (!this.#hasEmitted || !node.isOpen) return;
    await this.#untilEventsAreRead().catch((error: unknown) =>
      node.logger.warn(
        { error },
        'a Nest client has closed before all servers confirmed its events',
      ),
    );
  }

  /** Returns the network. */
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters
  unwrap<T>(): T {
    return this.#protocol.network as T;
  }

  /** Queues an event for `emit()`. */
  protected dispatchEvent<T>(packet: ReadPacket<unknown>): Promise<T> {
    const event = this.#eventOf(packet);
    this.#hasEmitted = true;
    return this.#protocol.events.publish(event, { topics: [event.pattern] }) as Promise<T>;
  }

  /** Sends a request for `send()`. @returns the function that cancels it */
  protected publish(
    packet: ReadPacket<unknown>,
    callback: (packet: WritePacket) => void,
  ): () => void {
    const request = { ...this.#eventOf(packet), client: this.#id, id: ++this.#lastId };
    const cancelled = new AbortController();
    const end = (last: WritePacket): void => {
      if (this.#waiting.delete(request.id)) callback({ ...last, isDisposed: true });
    };
    let hasValue = false;
    this.#waiting.set(request.id, (answer) => {
      hasValue = answer.err === undefined;
      callback(answer);
    });
    this.#ask(request, cancelled.signal).then(end, (err: unknown) => end({ err }));
    return (): void => {
      // Unsubscribing after some values counts as success. Before the first value, as with `timeout()`, it counts as
      // failure.
      if (this.#waiting.delete(request.id)) cancelled.abort(hasValue ? SATISFIED : undefined);
    };
  }

  #eventOf({ pattern, data, metadata }: ReadPacket<unknown> & Pick<Event, 'metadata'>): Event {
    return { pattern: this.normalizePattern(pattern as string), data, metadata };
  }

  async #ask(request: Request, signal: AbortSignal): Promise<WritePacket> {
    return JSON.parse(await this.#call(request, signal)) as WritePacket;
  }

  #call(request: Request, signal: AbortSignal): Promise<string> {
    const protocol = this.#protocol;
    const wait = { signal, timeoutMs: CALL_MS };
    const listings = protocol.listingsOf(request.pattern);
    const [first, second] = listings;
    if (first === undefined) return this.#refuse(request);
    // The server's own service keeps the order of requests with different patterns, as Redis does.
    if (second === undefined)
      return protocol
        .requestsTo(mainIdOf(first), request.pattern)
        .call(first.member, request, wait);
    const service = isListener(first)
      ? protocol.listenersOf(request.pattern)
      : protocol.requestsOf(request.pattern);
    // Prefer members that list a handler. A frozen member without one could not refuse the request, which would be
    // lost.
    return service.preferring(listings.map(({ member }) => member)).callAny(request, wait);
  }

  /** The node refuses a call of an unknown member at once, and records that in its metrics and traces. */
  async #refuse(request: Request): Promise<never> {
    await this.#protocol
      .requestsOf(request.pattern)
      .call(NOBODY, request)
      .catch(() => undefined);
    throw new Error(`no server has a handler of the pattern ${request.pattern}`);
  }

  /** A message without a topic follows the events to every server, and names the service that takes the receipts. */
  async #untilEventsAreRead(): Promise<void> {
    const { network, events, servers } = this.#protocol;
    const { clock } = network.node;
    const keys = new Map([...servers.keys()].map((key) => [serverOf(key), key]));
    const receipts = this.#protocol.receiptsTo(this.#protocol.newId());
    const [ended, deadline] = [new AbortController(), clock.now() + CLOSE_MS];
    receipts.serve((server) => void keys.delete(server), { signal: ended.signal });
    try {
      await events.publish({ pattern: receipts.name, data: null });
      while ([...keys.values()].some((key) => servers.has(key))) {
        if (clock.now() >= deadline)
          throw new TimeoutError('ERR_TIMEOUT', `a server sent no receipt within ${CLOSE_MS} ms`);
        await sleep(clock, 5);
      }
    } finally {
      ended.abort();
    }
  }
}
