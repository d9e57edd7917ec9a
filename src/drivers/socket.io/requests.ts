import { MessageType } from 'socket.io-adapter';

import type { Clock } from '../../runtime/index.ts';
import { PendingMap, StateError, TimeoutError } from '../../runtime/index.ts';
import type { Failure, Frames, Message } from './message.ts';

/*
 * The possible outcomes of a request:
 *
 *   each server ──> answers                            ──> done
 *             ├───> is gone, or has no such namespace  ──> neither awaited nor counted
 *             ├───> cannot send its answer             ──> an error that names the cause
 *             └───> times out                          ──> an error, unless its member is suspect
 */

/** The parts of `Network.node` that requests use. */
export interface NodeView {
  readonly clock: Clock;
  isSuspect(member: string): boolean;
}

/** The result of a request. */
export interface Answers {
  readonly values: readonly unknown[];
  /** Why some are missing. */
  readonly error: Error | null;
}

/** Receives what the clients of other servers say to a broadcast. */
export interface Acknowledger {
  /** Called once per server, with the number of its clients that were asked. */
  readonly count: (clients: number) => void;
  readonly acknowledge: (value: unknown, frames: Frames | undefined) => void;
}

interface Request {
  /** Servers that can answer. */
  readonly asked: Set<string>;
  /** Servers that have not answered yet. */
  readonly waiting: Set<string>;
  readonly values: unknown[];
  readonly acknowledger: Acknowledger | undefined;
  /** Acknowledgements that were announced and have not arrived. */
  owed: number;
  readonly end: (error: Error | null) => void;
}

/** A request that waits for its answers. */
export interface OpenRequest {
  /** Never rejects. */
  readonly answers: Promise<Answers>;
  /** Ends it with the answers so far. */
  readonly end: (error: Error | null) => void;
}

/** Tracks this server's pending requests to other servers. They outlive the namespace that made them. */
export class Requests {
  readonly #node: NodeView;
  readonly #processId: string;
  readonly #open = new PendingMap<string, Request>();
  #count = 0;

  /** @param processId - prefixes request ids, since a restarted process can receive its predecessor's answers */
  constructor(node: NodeView, processId: string) {
    this.#node = node;
    this.#processId = processId;
  }

  get size(): number {
    return this.#open.size;
  }

  nextId(): string {
    this.#count += 1;
    return `${this.#processId}-${this.#count}`;
  }

  /** Waits for an answer from each server, and for the acknowledgements that they announce. */
  open(
    id: string,
    servers: ReadonlySet<string>,
    timeoutMs: number,
    acknowledger?: Acknowledger,
  ): OpenRequest {
    const { clock } = this.#node;
    let resolve: (answers: Answers) => void;
    const answers = new Promise<Answers>((settle) => (resolve = settle));
    const request: Request = {
      asked: new Set(servers),
      waiting: new Set(servers),
      values: [],
      acknowledger,
      owed: 0,
      end: (error) => {
        timer.cancel();
        this.#open.delete(id);
        resolve({ values: request.values, error });
      },
    };
    // After an event loop stall, timers fire before pending answers are read.
    let timer = clock.schedule(timeoutMs, () => {
      timer = clock.afterPendingInput(() => request.end(this.#timeoutError(request)));
    });
    this.#open.set(id, request);
    endIfComplete(request);
    return { answers, end: request.end };
  }

  /** Handles a message if it is an answer. @returns whether it is one */
  hear(server: string, { type, data }: Message): boolean {
    const request = 'requestId' in data ? this.#open.get(data.requestId ?? '') : undefined;
    switch (type) {
      case MessageType.FETCH_SOCKETS_RESPONSE:
        answered(request, server, data.sockets);
        return true;
      case MessageType.SERVER_SIDE_EMIT_RESPONSE:
        answered(request, server, [data.packet]);
        return true;
      case MessageType.BROADCAST_CLIENT_COUNT:
        answered(request, server, [], data.clientCount);
        return true;
      case MessageType.BROADCAST_ACK:
        if (request?.asked.has(server) !== true) return true;
        request.owed -= 1;
        endIfComplete(request);
        request.acknowledger?.acknowledge(data.packet, data.frames);
        return true;
      case MessageType.ADAPTER_CLOSE:
        if (data.failure === undefined) excused(request, server);
        else request?.end(failureOf(server, data.failure));
        return true;
      case MessageType.BROADCAST:
      case MessageType.SOCKETS_JOIN:
      case MessageType.SOCKETS_LEAVE:
      case MessageType.DISCONNECT_SOCKETS:
      case MessageType.FETCH_SOCKETS:
      case MessageType.SERVER_SIDE_EMIT:
        return false;
    }
  }

  /** Stops waiting for a server. */
  without(server: string): void {
    for (const request of [...this.#open.values()]) excused(request, server);
  }

  /** Fails all pending requests. */
  end(error: Error): void {
    for (const request of [...this.#open.values()]) request.end(error);
  }

  /** Returns null if every missing server is suspect. */
  #timeoutError({ asked, waiting }: Request): TimeoutError | null {
    const missing = [...waiting].filter((server) => !this.#node.isSuspect(server));
    if (missing.length === 0) return null;
    const count = asked.size - waiting.size;
    // The wording of the other adapters.
    const text = `timeout reached: only ${count} responses received out of ${asked.size}`;
    return new TimeoutError('ERR_TIMEOUT', text, { missing });
  }
}

function answered(
  request: Request | undefined,
  server: string,
  values: readonly unknown[],
  clients = 0,
): void {
  if (request?.waiting.delete(server) !== true) return;
  for (const value of values) request.values.push(value);
  request.owed += clients;
  endIfComplete(request);
  request.acknowledger?.count(clients);
}

function excused(request: Request | undefined, server: string): void {
  if (request?.waiting.has(server) !== true) return;
  request.asked.delete(server);
  answered(request, server, []);
}

function endIfComplete(request: Request): void {
  if (request.waiting.size === 0 && request.owed <= 0) request.end(null);
}

function failureOf(server: string, { code, message }: Failure): StateError {
  return new StateError(code, `${server} could not send its answer: ${message}`, { server });
}
