import type { ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';

/*
 * The answer to a gRPC call: messages as `0, 4-byte length, bytes`, then a status in the trailers. A
 * proxy may answer in plain HTTP instead.
 */

/** What is known about a failed call. */
export interface GrpcFailure {
  /** The gRPC status, or null if there is none because the connection failed. */
  readonly status: number | null;
  /** Whether the server may have acted on the request. */
  readonly isSent: boolean;
  /** Whether only the stream or the connection failed, so that a new one will probably work. */
  readonly isPassing?: boolean;
  readonly cause?: unknown;
}

/** A failed gRPC call. */
export class GrpcError extends Error implements GrpcFailure {
  override readonly name = 'GrpcError';
  readonly status: number | null;
  readonly isSent: boolean;
  readonly isPassing: boolean;

  constructor(message: string, { status, isSent, isPassing = false, cause }: GrpcFailure) {
    super(message, { cause });
    this.status = status;
    this.isSent = isSent;
    this.isPassing = isPassing;
  }
}

/** What the server has said about a connection. */
export interface Peer {
  /** Whether it has responded in HTTP/2. */
  hasResponded: boolean;
  /** From its GOAWAY: it has not acted on later streams, and will not. */
  lastStreamId: number;
}

/** Reads the answer from a stream. */
export class Answer {
  readonly #stream: ClientHttp2Stream;
  readonly #peer: Peer;
  /** Resolves once the headers have come, or never will. */
  readonly #begun: Promise<unknown>;
  #headers: IncomingHttpHeaders = {};
  #error: unknown = undefined;

  constructor(stream: ClientHttp2Stream, peer: Peer) {
    this.#stream = stream;
    this.#peer = peer;
    const read = (headers: IncomingHttpHeaders): void => {
      this.#headers = { ...this.#headers, ...headers };
    };
    stream.on('response', read).on('trailers', read);
    stream.on('error', (error) => {
      this.#error = error;
    });
    this.#begun = new Promise((resolve) => stream.once('response', resolve).once('close', resolve));
  }

  /** Yields the messages. @throws GrpcError unless the status is OK */
  async *messages(onData: () => void): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      yield* this.#split(onData);
    } catch (cause) {
      throw cause instanceof GrpcError ? cause : this.#failure(cause);
    }
    if (this.#headers['grpc-status'] !== '0') throw this.#failure(this.#error);
  }

  async *#split(onData: () => void): AsyncGenerator<Uint8Array, void, undefined> {
    let chunks: Buffer[] = [];
    let size = 0;
    let wanted = FRAME_HEADER_BYTES;
    // Deno can deliver data before the headers.
    await this.#begun;
    // By default the loop would destroy the stream when it ends, which is not safe here: see `destroyLater()`.
    const input = this.#stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
    for await (const chunk of input) {
      if (!this.#isGrpc) throw this.#failure(undefined);
      onData();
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

  get #isGrpc(): boolean {
    const { ':status': http, 'content-type': type } = this.#headers;
    return Number(http) === 200 && type?.startsWith('application/grpc') === true;
  }

  #failure(cause: unknown): GrpcError {
    const { ':status': http, 'content-type': type, 'grpc-status': status } = this.#headers;
    if (status !== undefined) {
      const text = plainText(this.#headers['grpc-message']);
      return new GrpcError(text, { status: Number(status), isSent: true });
    }
    if (http !== undefined && !this.#isGrpc) {
      const text = `it answered HTTP ${String(http)} with ${type ?? 'no type'}, and not gRPC`;
      // A proxy may have passed the request on before it failed.
      return new GrpcError(text, {
        status: statusOfHttp(Number(http)),
        isSent: Number(http) >= 500,
      });
    }
    const { hasResponded, lastStreamId } = this.#peer;
    const { id = 0, rstCode } = this.#stream;
    const isRefused = rstCode === REFUSED_STREAM || id > lastStreamId;
    const lost = hasResponded ? 'the connection was lost' : 'it closed the connection at once';
    const text = Error.isError(cause) ? cause.message : lost;
    return new GrpcError(text, {
      status: null,
      isSent: !isRefused,
      isPassing: hasResponded,
      cause,
    });
  }
}

/** gRPC's mapping, except that 408 and every 5xx count as an outage, and the rest as another protocol. */
function statusOfHttp(http: number): number {
  if (http === 401 || http === 403) return PERMISSION_DENIED;
  return http === 408 || http === 429 || http >= 500 ? UNAVAILABLE : UNIMPLEMENTED;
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

/** Puts gRPC's header before a message. */
export function framed(message: Uint8Array): Buffer {
  const frame = Buffer.alloc(FRAME_HEADER_BYTES + message.length);
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, FRAME_HEADER_BYTES);
  return frame;
}

const FRAME_HEADER_BYTES = 5;
/** Limit per response message. etcd accepts at most 1.5 MiB per request. */
export const MAX_ANSWER_BYTES: number = 16 * 1024 * 1024;
/** An error code of HTTP/2. */
const REFUSED_STREAM = 7;
const PERMISSION_DENIED = 7;
const RESOURCE_EXHAUSTED = 8;
const UNIMPLEMENTED = 12;
const UNAVAILABLE = 14;
