import { X509Certificate } from 'node:crypto';
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { connect } from 'node:http2';
import { createSecureContext } from 'node:tls';

/*
 * A gRPC client for one server. Each call is an HTTP/2 stream on a shared connection. It carries
 * messages as `0, 4-byte length, bytes` and ends with a status in its trailers.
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
    return error instanceof Error ? error.message : String(error);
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
}

/** A failed gRPC call. */
export class GrpcError extends Error {
  override readonly name = 'GrpcError';
  /** The gRPC status, or null if there is none because the connection failed or the server is not gRPC. */
  readonly status: number | null;
  /** Whether the server may have acted on the request. */
  readonly isSent: boolean;

  constructor(
    message: string,
    o: { readonly status: number | null; readonly isSent: boolean; readonly cause?: unknown },
  ) {
    super(message, { cause: o.cause });
    this.status = o.status;
    this.isSent = o.isSent;
  }
}

/** A connection to one server. It connects and reconnects on demand. */
export class GrpcChannel {
  readonly #origin: string;
  readonly #tls: TlsOptions;
  #session: ClientHttp2Session | null = null;
  #openCount = 0;
  #isClosing = false;
  /** Whether the server has ever responded in HTTP/2. */
  #hasResponded = false;

  /** @param origin - `http://host:port` or `https://host:port` */
  constructor(origin: string, tls: TlsOptions) {
    this.#origin = origin;
    this.#tls = tls;
  }

  /** Sends one message and yields the responses. @throws GrpcError, or the signal's reason */
  async *exchange(request: GrpcRequest): AsyncGenerator<Uint8Array, void, undefined> {
    const { signal } = request;
    signal.throwIfAborted();
    const session = this.#open();
    this.#openCount += 1;
    session.ref();
    let stream: ClientHttp2Stream | null = null;
    try {
      await connected(session, signal);
      stream = begin(session, request);
      const outcome = new Outcome(stream, () => this.#hasResponded);
      const abort = (): void => {
        stream?.destroy();
      };
      signal.addEventListener('abort', abort, { once: true });
      try {
        if (request.staysOpen) stream.write(framed(request.message));
        else stream.end(framed(request.message));
        yield* messages(stream, outcome);
      } catch (cause) {
        signal.throwIfAborted();
        throw outcome.failure(cause);
      } finally {
        signal.removeEventListener('abort', abort);
      }
      signal.throwIfAborted();
      outcome.check();
    } finally {
      stream?.destroy();
      this.#openCount -= 1;
      if (this.#openCount === 0) session.unref();
      if (this.#isClosing) this.close();
    }
  }

  /** Whether the server answers a ping promptly. */
  async answersPing(): Promise<boolean> {
    const session = this.#session;
    if (session === null || session.connecting || session.destroyed) return false;
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, QUICK_PONG_MS, false);
      session.ping((error) => {
        clearTimeout(timer);
        resolve(error === null);
      });
    });
  }

  /** Closes the connection once no call is in progress. */
  close(): void {
    this.#isClosing = true;
    if (this.#openCount === 0) this.drop();
  }

  /** Drops the connection. The next call reconnects. */
  drop(): void {
    this.#session?.destroy();
    this.#session = null;
  }

  #open(): ClientHttp2Session {
    const present = this.#session;
    if (present !== null && !present.closed && !present.destroyed) return present;
    const { ca, cert, key } = this.#tls;
    const session = connect(this.#origin, { ca, cert, key });
    this.#session = session;
    const forget = (): void => {
      if (this.#session === session) this.#session = null;
    };
    session.on('error', forget).on('close', forget).on('goaway', forget);
    session.on('remoteSettings', () => {
      this.#hasResponded = true;
    });
    this.#pingWhileOpen(session);
    return session;
  }

  #pingWhileOpen(session: ClientHttp2Session): void {
    const timer = setInterval(() => {
      if (this.#openCount === 0 || session.connecting || session.destroyed) return;
      const late = setTimeout(() => {
        session.destroy(new Error('the server does not answer'));
      }, PONG_LIMIT_MS).unref();
      session.ping(() => {
        clearTimeout(late);
      });
    }, PING_INTERVAL_MS).unref();
    session.on('close', () => {
      clearInterval(timer);
    });
  }
}

/** @throws GrpcError if the connection has just closed */
function begin(session: ClientHttp2Session, request: GrpcRequest): ClientHttp2Stream {
  const type = 'application/grpc';
  const head = { ':method': 'POST', ':path': request.path, 'content-type': type, te: 'trailers' };
  try {
    return session.request({ ...head, ...request.metadata });
  } catch (cause) {
    throw new GrpcError('the connection was lost', { status: null, isSent: false, cause });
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
      const text = cause instanceof Error ? cause.message : 'the connection was closed';
      reject(new GrpcError(text, { status: null, isSent: false, cause }));
    });
    session.once('connect', onConnect).once('close', onClose).once('error', onError);
    signal.addEventListener('abort', onAbort, { once: true });
  });
}

/** Derives a call's result from its headers and trailers. */
class Outcome {
  readonly #hasResponded: () => boolean;
  #headers: IncomingHttpHeaders = {};
  #error: unknown = undefined;

  constructor(stream: ClientHttp2Stream, hasResponded: () => boolean) {
    this.#hasResponded = hasResponded;
    const read = (headers: IncomingHttpHeaders): void => {
      this.#headers = { ...this.#headers, ...headers };
    };
    stream.on('response', read).on('trailers', read);
    stream.on('error', (error) => {
      this.#error = error;
    });
  }

  /** @throws GrpcError if the response is not gRPC, to prevent parsing it */
  checkType(): void {
    if (!this.#isGrpc) throw this.failure(undefined);
  }

  /** @throws GrpcError unless the status is OK */
  check(): void {
    if (this.#headers['grpc-status'] !== '0') throw this.failure(this.#error);
  }

  get #isGrpc(): boolean {
    return this.#headers['content-type']?.startsWith('application/grpc') === true;
  }

  failure(cause: unknown): GrpcError {
    const { ':status': http, 'content-type': type, 'grpc-status': status } = this.#headers;
    if (status !== undefined) {
      const text = plainText(this.#headers['grpc-message']);
      return new GrpcError(text, { status: Number(status), isSent: true });
    }
    if (http !== undefined && !this.#isGrpc) {
      const text = `it answered HTTP ${String(http)} with ${type ?? 'no type'}, and not gRPC`;
      return new GrpcError(text, { status: UNIMPLEMENTED, isSent: false });
    }
    if (cause instanceof GrpcError) return cause;
    const lost = this.#hasResponded()
      ? 'the connection was lost'
      : 'it closed the connection at once';
    const text = cause instanceof Error ? cause.message : lost;
    return new GrpcError(text, { status: null, isSent: true, cause });
  }
}

function framed(message: Uint8Array): Buffer {
  const frame = Buffer.alloc(FRAME_HEADER_BYTES + message.length);
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, FRAME_HEADER_BYTES);
  return frame;
}

/** Splits a stream into messages. @throws GrpcError for an oversized message */
async function* messages(
  stream: AsyncIterable<Buffer>,
  outcome: Outcome,
): AsyncGenerator<Uint8Array, void, undefined> {
  let chunks: Buffer[] = [];
  let size = 0;
  let wanted = FRAME_HEADER_BYTES;
  for await (const chunk of stream) {
    outcome.checkType();
    chunks.push(chunk);
    size += chunk.length;
    while (size >= wanted) {
      const bytes = Buffer.concat(chunks, size);
      const end = FRAME_HEADER_BYTES + bytes.readUInt32BE(1);
      if (end > MAX_ANSWER_BYTES) {
        const text = `an answer of ${end} bytes is more than the ${MAX_ANSWER_BYTES} allowed`;
        throw new GrpcError(text, { status: RESOURCE_EXHAUSTED, isSent: true });
      }
      const isWhole = size >= end;
      if (isWhole) yield bytes.subarray(FRAME_HEADER_BYTES, end);
      const rest = isWhole ? bytes.subarray(end) : bytes;
      chunks = [rest];
      size = rest.length;
      wanted = isWhole ? FRAME_HEADER_BYTES : end;
    }
  }
}

/** gRPC percent-encodes its status messages. */
function plainText(message: string | string[] | undefined): string {
  const text = typeof message === 'string' ? message : '';
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

const FRAME_HEADER_BYTES = 5;
/** Limit per response message. etcd accepts at most 1.5 MiB per request. */
const MAX_ANSWER_BYTES = 16 * 1024 * 1024;
/** etcd ends connections that ping more often than every 5 s. */
const PING_INTERVAL_MS = 10_000;
const QUICK_PONG_MS = 1_000;
const PONG_LIMIT_MS = 5_000;
const RESOURCE_EXHAUSTED = 8;
const UNIMPLEMENTED = 12;
