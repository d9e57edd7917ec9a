import type { Clock, Counters, TextSocket, TextSocketHandlers } from '../../runtime/index.ts';
import { utf8Length } from '../../runtime/index.ts';
import type { Verdict } from './grants.ts';
import type { Credentials, Hello, RefusalKind } from './messages.ts';
import { MAX_HELLO_BYTES, readAgentMessage, refuse } from './messages.ts';

/*
 * Each connection gets 5 s and 4 KiB for its hello. A connection that serves no agent takes one of a
 * limited number of places: before it is admitted, and from our closing it until it is really closed.
 * A running `authorize` keeps the place even if the client hangs up.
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
  /** Time until its token expires, or Infinity. */
  readonly validForMs: number;
  readonly hello: Hello;
  readonly socket: TextSocket;
}

/** Dependencies of {@link Handshakes}. */
export interface HandshakeParts<Request> {
  readonly clock: Clock;
  readonly counters: Counters;
  readonly decide: (hello: Credentials, request: Request) => Promise<Verdict>;
  readonly admit: (admission: Admission) => TextSocketHandlers;
}

/** Reads and authorizes the first message of each connection. */
export class Handshakes<Request> {
  readonly #parts: HandshakeParts<Request>;
  /** Number of places taken per address. */
  readonly #places = new Map<string, number>();
  /** When ids were last removed, oldest first. */
  readonly #removals = new Map<string, number>();
  #count = 0;

  constructor(parts: HandshakeParts<Request>) {
    this.#parts = parts;
  }

  /** Number of places taken. */
  get count(): number {
    return this.#count;
  }

  /** Whether another connection from this address would exceed a limit. */
  isFull(address: string): boolean {
    const fromAddress = this.#places.get(address) ?? 0;
    return this.#count >= MAX_WAITING || fromAddress >= MAX_WAITING_PER_ADDRESS;
  }

  /** Voids what a running `authorize` decides for this id, because it may have read outdated rights. */
  revoke(id: string): void {
    const now = this.#parts.clock.now();
    this.#removals.delete(id);
    for (const [other, at] of this.#removals) {
      if (now - at <= HELLO_MS) break;
      this.#removals.delete(other);
    }
    this.#removals.set(id, now);
  }

  /** Starts the handshake of a new connection. */
  accept(inner: TextSocket, request: Request, raw: RawSocket): TextSocketHandlers {
    const { clock, counters, decide, admit } = this.#parts;
    const address = raw.remoteAddress ?? '';
    const socket = new CountedSocket(inner, (by) => this.#add(address, by));
    let session: TextSocketHandlers | null = null;
    let hasHello = false;
    const reject = (kind: RefusalKind): void => {
      if (socket.isEnding) return;
      counters.add(`refused.${kind}`);
      refuse(socket, kind);
      // The client may never answer the closing handshake.
      clock.schedule(LINGER_MS, () => socket.drop());
    };
    const timer = clock.schedule(HELLO_MS, () => {
      socket.mark({ isAuthorizing: false });
      reject('silent');
    });
    const handleHello = async (text: string | null): Promise<RefusalKind | null> => {
      if (text !== null && utf8Length(text) > MAX_HELLO_BYTES) return 'tooLarge';
      const message = readAgentMessage(text);
      if (message?.kind !== 'hello') return 'message';
      const askedAt = clock.now();
      socket.mark({ isAuthorizing: true });
      const verdict = await decide(message.hello.credentials, request);
      socket.mark({ isAuthorizing: false });
      timer.cancel();
      if (typeof verdict === 'string') return verdict;
      if ((this.#removals.get(verdict.id) ?? -Infinity) >= askedAt) return 'unavailable';
      if (socket.isEnding) return null;
      socket.mark({ isServing: true });
      // The gateway list, the heartbeat interval and the tables leave in one system call.
      raw.cork?.();
      session = admit({ ...verdict, hello: message.hello, socket });
      raw.uncork?.();
      return null;
    };
    return {
      message: (text) => {
        if (session !== null) session.message(text);
        else if (hasHello || socket.isEnding) reject('message');
        else {
          hasHello = true;
          void handleHello(text).then((problem) => {
            if (problem !== null) reject(problem);
          });
        }
      },
      closed: (code) => {
        if (!hasHello) timer.cancel();
        socket.mark({ isClosed: true });
        session?.closed(code);
      },
    };
  }

  #add(address: string, by: number): void {
    this.#count += by;
    const count = (this.#places.get(address) ?? 0) + by;
    if (count === 0) this.#places.delete(address);
    else this.#places.set(address, count);
  }
}

/** A socket that reports when it takes a place and when it frees it. */
class CountedSocket implements TextSocket {
  readonly #inner: TextSocket;
  readonly #add: (by: number) => void;
  readonly #state = { isAuthorizing: false, isServing: false, isClosing: false, isClosed: false };
  #places = 0;

  constructor(inner: TextSocket, add: (by: number) => void) {
    this.#inner = inner;
    this.#add = add;
    this.mark({});
  }

  get isEnding(): boolean {
    return this.#state.isClosing || this.#state.isClosed;
  }

  get waitingBytes(): number {
    return this.#inner.waitingBytes;
  }

  mark(
    change: Partial<Record<'isAuthorizing' | 'isServing' | 'isClosing' | 'isClosed', boolean>>,
  ): void {
    const { isAuthorizing, isServing, isClosing, isClosed } = Object.assign(this.#state, change);
    const places = isAuthorizing || (!isClosed && (isClosing || !isServing)) ? 1 : 0;
    this.#add(places - this.#places);
    this.#places = places;
  }

  send(text: string | Uint8Array): void {
    this.#inner.send(text);
  }

  close(code: number, reason: string): void {
    this.mark({ isClosing: true });
    this.#inner.close(code, reason);
  }

  drop(): void {
    if (!this.#state.isClosed) this.#inner.drop();
  }
}

const HELLO_MS = 5_000;
const LINGER_MS = 1_000;
const MAX_WAITING = 4_096;
const MAX_WAITING_PER_ADDRESS = 1_024;
