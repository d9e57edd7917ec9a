import { X509Certificate } from 'node:crypto';
import type { ClientHttp2Session, ClientHttp2Stream } from 'node:http2';
import { connect } from 'node:http2';
import { createSecureContext } from 'node:tls';

import { messageOf } from '../../host/thrown.ts';
import type { Peer } from './answer.ts';
import { Answer, framed, GrpcError } from './answer.ts';
import { realImmediate, realInterval, realTimeout } from '../timers.ts';

/*
 * A gRPC client for one server. Each call is an HTTP/2 stream on a shared connection.
 *
 * A frozen server keeps its connection open, so we ping while streams are open and disconnect if it does
 * not answer. The connection keeps the process alive only while a call is in progress.
 */

/** TLS credentials, all in PEM format. */
export interface TlsOptions {
  /** The CA that signed the server's certificate. Defaults to the CAs that Node trusts. */
  readonly ca?: string | undefined;
  /** The client's own certificate and its key. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** Returns the reason why these options are unusable, or null if they are valid. */
export function tlsProblem({ ca, cert, key }: TlsOptions): string | null {
  try {
    // Node would silently treat text without a certificate as an empty CA list.
    if (ca !== undefined) new X509Certificate(ca);
    createSecureContext({ ca, cert, key });
    return null;
  } catch (error) {
    return messageOf(error);
  }
}

/** The request of one call. */
export interface GrpcRequest {
  readonly path: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly message: Uint8Array;
  /** Keep our side open, because closing it ends some calls. */
  readonly staysOpen: boolean;
  readonly signal: AbortSignal;
  /** Called whenever a part of the answer arrives. */
  readonly onData?: () => void;
}

/** One HTTP/2 connection. After a GOAWAY it finishes its calls beside the next one. */
interface Connection extends Peer {
  readonly session: ClientHttp2Session;
  openCount: number;
}

/** A connection to one server. It connects and reconnects on demand. */
export class GrpcChannel {
  readonly #origin: string;
  readonly #tls: TlsOptions;
  #connection: Connection | null = null;
  #isClosing = false;

  /** @param origin - `http://host:port` or `https://host:port` */
  constructor(origin: string, tls: TlsOptions) {
    this.#origin = origin;
    this.#tls = tls;
  }

  /** Sends one message and yields the responses. @throws GrpcError, or the signal's reason */
  async *exchange(request: GrpcRequest): AsyncGenerator<Uint8Array, void, undefined> {
    const { signal } = request;
    signal.throwIfAborted();
    const connection = this.#open();
    const { session } = connection;
    connection.openCount += 1;
    session.ref();
    let stream: ClientHttp2Stream | null = null;
    const abort = (): void => {
      if (stream !== null) destroyLater(stream);
    };
    signal.addEventListener('abort', abort, { once: true });
    try {
      await connected(session, signal);
      signal.throwIfAborted();
      stream = begin(session, request);
      const answer = new Answer(stream, connection);
      if (request.staysOpen) stream.write(framed(request.message));
      else stream.end(framed(request.message));
      for await (const message of answer.messages(() => request.onData?.())) {
        // The stream outlives an abort by a moment, and may deliver more.
        signal.throwIfAborted();
        yield message;
      }
    } catch (error) {
      signal.throwIfAborted();
      throw error;
    } finally {
      signal.removeEventListener('abort', abort);
      abort();
      connection.openCount -= 1;
      if (connection.openCount === 0) session.unref();
      if (this.#isClosing) this.close();
    }
  }

  /** Whether the server answers a ping promptly. */
  async answersPing(): Promise<boolean> {
    const session = this.#connection?.session;
    if (session === undefined || session.connecting || session.destroyed) return false;
    return new Promise((resolve) => {
      const timer = realTimeout(QUICK_PONG_MS, () => resolve(false));
      session.ping((error) => {
        timer.cancel();
        resolve(error === null);
      });
    });
  }

  /** Closes the connection once no call is in progress. */
  close(): void {
    this.#isClosing = true;
    if (this.#connection?.openCount === 0) this.drop();
  }

  /** Drops the connection. The next call reconnects. */
  drop(): void {
    if (this.#connection !== null) destroyLater(this.#connection.session);
    this.#connection = null;
  }

  #open(): Connection {
    const present = this.#connection;
    if (present !== null && !present.session.closed && !present.session.destroyed) return present;
    const { ca, cert, key } = this.#tls;
    const settings = { initialWindowSize: WINDOW_BYTES };
    const session = connect(this.#origin, { ca, cert, key, settings });
    const connection = { session, openCount: 0, hasResponded: false, lastStreamId: Infinity };
    this.#connection = connection;
    const forget = (): void => {
      if (this.#connection === connection) this.#connection = null;
    };
    // Each call that waits for the connection listens to it.
    session.setMaxListeners(0).on('error', forget).on('close', forget);
    session.on('goaway', (_code: number, lastStreamId: number) => {
      connection.lastStreamId = lastStreamId;
      forget();
    });
    session.once('remoteSettings', () => {
      connection.hasResponded = true;
      // One stream that nobody reads must not use up the window of the others.
      if (!session.destroyed) session.setLocalWindowSize(4 * WINDOW_BYTES);
    });
    pingWhileOpen(connection);
    return connection;
  }
}

/**
 * Destroys a stream or a session once Node has finished reading from the connection.
 *
 * Node runs listeners, and the promises that they settle, while its library nghttp2 is in the middle of a frame.
 * `destroy()` makes nghttp2 send its queued frames at once, and an earlier reset among them frees its stream. If that
 * is the stream being read, nghttp2 goes on to use the freed memory: the process crashes, or a new call that was given
 * the same memory ends without an answer. Any of our callers may be running inside such a listener, but an immediate
 * never is. See https://github.com/nodejs/node/issues/64113.
 */
function destroyLater(target: ClientHttp2Stream | ClientHttp2Session): void {
  if (!target.destroyed) realImmediate(() => target.destroy());
}

function pingWhileOpen(connection: Connection): void {
  const { session } = connection;
  const timer = realInterval(PING_INTERVAL_MS, () => {
    if (connection.openCount === 0 || session.connecting || session.destroyed) return;
    const giveUp = (): void => session.destroy(new Error('the server does not answer'));
    const late = realTimeout(PONG_LIMIT_MS, giveUp, false);
    session.ping(() => {
      late.cancel();
    });
  });
  session.on('close', () => {
    timer.cancel();
  });
}

/** @throws GrpcError if the connection has just closed */
function begin(session: ClientHttp2Session, request: GrpcRequest): ClientHttp2Stream {
  const type = 'application/grpc';
  const head = { ':method': 'POST', ':path': request.path, 'content-type': type, te: 'trailers' };
  try {
    return session.request({ ...head, ...request.metadata });
  } catch (cause) {
    const failure = { status: null, isSent: false, isPassing: true, cause };
    throw new GrpcError('the connection was lost', failure);
  }
}

/** Waits for the connection. @throws GrpcError with `isSent` false */
function connected(session: ClientHttp2Session, signal: AbortSignal): Promise<void> {
  if (!session.connecting) return Promise.resolve();
  return new Promise((resolve, reject) => {
    const end = (then: () => void) => (): void => {
      session.off('connect', onConnect).off('close', onClose).off('error', onError);
      signal.removeEventListener('abort', onAbort);
      then();
    };
    let cause: unknown = undefined;
    const onError = (error: unknown): void => {
      cause = error;
    };
    const onConnect = end(resolve);
    const onAbort = end(() => {
      reject(signal.reason as Error);
    });
    const onClose = end(() => {
      const text = cause === undefined ? 'the connection was closed' : messageOf(cause);
      reject(new GrpcError(text, { status: null, isSent: false, cause }));
    });
    session.once('connect', onConnect).once('close', onClose).once('error', onError);
    signal.addEventListener('abort', onAbort, { once: true });
  });
}

/** HTTP/2's default allows only 64 KiB per round trip. */
const WINDOW_BYTES = 4 * 1024 * 1024;
/** etcd ends connections that ping more often than every 5 s. */
const PING_INTERVAL_MS = 10_000;
const QUICK_PONG_MS = 1_000;
const PONG_LIMIT_MS = 5_000;
