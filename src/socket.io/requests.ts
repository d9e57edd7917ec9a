import type { Clock } from '../runtime/index.ts';
import { TimeoutError } from '../runtime/index.ts';

/*
 * The possible outcomes of a request:
 *
 *   each server ──> answers                            ──> done
 *             ├───> is gone, or has no such namespace  ──> neither awaited nor counted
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

/** The callbacks of a request. */
interface Asker {
  /** Called with a server's answer, or with an empty list if it will not answer. */
  readonly hear: (values: readonly unknown[]) => void;
  /** A client of a server has acknowledged. */
  readonly acknowledge?: (value: unknown) => void;
  /** All have answered, or the request has failed. */
  readonly end?: (error: Error | null) => void;
}

interface Request extends Asker {
  /** Servers that can answer. */
  readonly asked: Set<string>;
  /** Servers that have not answered yet. */
  readonly waiting: Set<string>;
  readonly end: (error: Error | null) => void;
}

/** Tracks this server's pending requests to other servers. */
export class Requests {
  readonly #node: NodeView;
  readonly #processId: string;
  readonly #open = new Map<string, Request>();
  #count = 0;

  /** @param processId - prefixes request ids, since a restarted process can receive its predecessor's answers */
  constructor(node: NodeView, processId: string) {
    this.#node = node;
    this.#processId = processId;
  }

  /** Sends a request and waits for all answers. @param send - sends the request with the given id */
  async collect(
    servers: ReadonlySet<string>,
    timeoutMs: number,
    send: (id: string) => Promise<void>,
  ): Promise<Answers> {
    if (servers.size === 0) return { values: [], error: null };
    return new Promise((resolve) => {
      const values: unknown[] = [];
      const { id, request } = this.#add(servers, timeoutMs, {
        hear: (heard) => {
          for (const value of heard) values.push(value);
          if (request.waiting.size === 0) request.end(null);
        },
        end: (error) => {
          resolve({ values, error });
        },
      });
      send(id).catch(request.end);
    });
  }

  /** Receives server answers and client acknowledgements until the timeout. @returns the request id */
  follow(servers: ReadonlySet<string>, timeoutMs: number, asker: Asker): string {
    return this.#add(servers, timeoutMs, asker).id;
  }

  /** Handles a server's answer. */
  answered(server: string, id: string, values: readonly unknown[]): void {
    const request = this.#open.get(id);
    if (request?.waiting.delete(server) === true) request.hear(values);
  }

  /** Handles an acknowledgement from another server's client. */
  acknowledged(server: string, id: string, value: unknown): void {
    const request = this.#open.get(id);
    if (request?.asked.has(server) === true) request.acknowledge?.(value);
  }

  /** Stops waiting for a server in one request, or in all requests if `id` is omitted. */
  without(server: string, id?: string): void {
    for (const request of id === undefined ? [...this.#open.values()] : [this.#open.get(id)]) {
      if (request?.waiting.delete(server) !== true) continue;
      request.asked.delete(server);
      request.hear([]);
    }
  }

  /** Fails all pending requests. */
  end(error: Error): void {
    for (const request of [...this.#open.values()]) request.end(error);
  }

  #add(
    servers: ReadonlySet<string>,
    timeoutMs: number,
    asker: Asker,
  ): { readonly id: string; readonly request: Request } {
    this.#count += 1;
    const id = `${this.#processId}-${this.#count}`;
    const request: Request = {
      ...asker,
      asked: new Set(servers),
      waiting: new Set(servers),
      end: (error) => {
        timer.cancel();
        if (this.#open.delete(id)) asker.end?.(error);
      },
    };
    // After an event loop stall, timers fire before pending answers are read.
    let timer = this.#node.clock.schedule(timeoutMs, () => {
      timer = this.#node.clock.afterPendingInput(() => {
        request.end(this.#timeoutError(request));
      });
    });
    this.#open.set(id, request);
    return { id, request };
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
