import type { Clock, Counters, TextSocket, TextSocketHandlers, Logger } from '../runtime/index.ts';
import { isWellFormed, utf8Length, WarningThrottle } from '../runtime/index.ts';
import type { Credentials, Hello, RefusalKind } from './messages.ts';
import { MAX_HELLO_BYTES, readAgentMessage, refuse } from './messages.ts';

/*
 * Unauthenticated connections are limited in number, and each gets 5 s and 4 KiB for its hello.
 */

/** The TCP socket underneath a WebSocket. */
export interface RawSocket {
  readonly remoteAddress?: string | undefined;
  cork?(): void;
  uncork?(): void;
}

/** An authorized agent. */
export interface Admission {
  readonly id: string;
  readonly hello: Hello;
  readonly socket: TextSocket;
}

/** Dependencies of {@link Handshakes}. */
export interface HandshakeParts<Request> {
  readonly clock: Clock;
  readonly counters: Counters;
  readonly logger: Logger;
  /** Returns the agent's id. To refuse the agent, it throws or returns nothing. */
  readonly authorize: (hello: Credentials, request: Request) => unknown;
  readonly admit: (admission: Admission) => TextSocketHandlers;
}

/** Reads and authorizes the first message of each connection. */
export class Handshakes<Request> {
  readonly #parts: HandshakeParts<Request>;
  /** Number of pending handshakes per address. */
  readonly #waiting = new Map<string, number>();
  readonly #throttle: WarningThrottle;
  #count = 0;

  constructor(parts: HandshakeParts<Request>) {
    this.#parts = parts;
    this.#throttle = new WarningThrottle(parts.clock);
  }

  /** Number of pending handshakes. */
  get count(): number {
    return this.#count;
  }

  /** Whether another connection from this address would exceed a limit. */
  isFull(address: string): boolean {
    const fromAddress = this.#waiting.get(address) ?? 0;
    return this.#count >= MAX_WAITING || fromAddress >= MAX_WAITING_PER_ADDRESS;
  }

  /** Starts the handshake of a new connection. */
  accept(socket: TextSocket, request: Request, raw: RawSocket): TextSocketHandlers {
    const address = raw.remoteAddress ?? '';
    let session: TextSocketHandlers | null = null;
    let hasHello = false;
    let isWaiting = true;
    const done = (): void => {
      if (!isWaiting) return;
      isWaiting = false;
      timer.cancel();
      this.#add(address, -1);
    };
    const reject = (kind: RefusalKind): void => {
      if (!isWaiting) return;
      done();
      this.#parts.counters.add(`refused.${kind}`);
      refuse(socket, kind);
    };
    const timer = this.#parts.clock.schedule(HELLO_MS, () => {
      reject('silent');
    });
    this.#add(address, 1);
    const handleHello = async (text: string | null): Promise<RefusalKind | null> => {
      if (text !== null && utf8Length(text) > MAX_HELLO_BYTES) return 'tooLarge';
      const message = readAgentMessage(text);
      if (message?.kind !== 'hello') return 'message';
      const id = await this.#idOf(message.hello, request);
      if (id === null) return 'refused';
      if (!isWaiting) return null;
      done();
      // The gateway list, the heartbeat interval and the tables leave in one system call.
      raw.cork?.();
      session = this.#parts.admit({ id, hello: message.hello, socket });
      raw.uncork?.();
      return null;
    };
    return {
      message: (text) => {
        if (session !== null) session.message(text);
        else if (hasHello) reject('message');
        else {
          hasHello = true;
          void handleHello(text).then((problem) => {
            if (problem !== null) reject(problem);
          });
        }
      },
      closed: (code) => {
        done();
        session?.closed(code);
      },
    };
  }

  /** Returns null to refuse. Errors and results may contain the token, so only their type is logged. */
  async #idOf({ credentials }: Hello, request: Request): Promise<string | null> {
    try {
      const id = await this.#parts.authorize(credentials, request);
      const isId = typeof id === 'string' && id !== '' && !id.includes('/') && isWellFormed(id);
      if (isId && utf8Length(id) <= MAX_ID_BYTES) return id;
      if (id !== undefined && id !== null && id !== false) {
        this.#warn(
          `returned ${typeof id === 'object' ? 'an' : 'a'} ${typeof id} that is not a valid id`,
        );
      }
    } catch (error) {
      const bug = BUGS.find((type) => error instanceof type);
      if (bug !== undefined) this.#warn(`threw a ${bug.name}`);
    }
    return null;
  }

  /** Any client can trigger these warnings, so each appears at most once a minute. */
  #warn(problem: string): void {
    if (!this.#throttle.isDue('authorize', problem)) return;
    this.#parts.logger.warn({ problem }, 'gateway: authorize may have a bug');
  }

  #add(address: string, by: number): void {
    this.#count += by;
    const count = (this.#waiting.get(address) ?? 0) + by;
    if (count === 0) this.#waiting.delete(address);
    else this.#waiting.set(address, count);
  }
}

/** Other errors are ordinary refusals. */
const BUGS = [ReferenceError, TypeError, RangeError, SyntaxError];
const HELLO_MS = 5_000;
const MAX_WAITING = 4_096;
const MAX_WAITING_PER_ADDRESS = 1_024;
const MAX_ID_BYTES = 255;
