import type { Clock, Timer } from '../../runtime/index.ts';
import type { TlsOptions } from '../../runtime/node/http2/index.ts';
import { GrpcChannel, GrpcError } from '../../runtime/node/http2/index.ts';
import type { Call, Request, Response, Rpc } from './api.ts';
import { CALLS } from './api.ts';
import type { Failure } from './errors.ts';
import { EndpointError, failureOf, STATUS, storeError } from './errors.ts';
import { decode, encode } from './protobuf.ts';

/** Endpoints and credentials for etcd. */
export interface ClientOptions extends TlsOptions {
  /** `http://host:port` or `https://host:port`, one or more. */
  readonly endpoints: readonly string[];
  readonly user?: string | undefined;
  readonly password?: string | undefined;
}

interface Endpoint {
  readonly url: string;
  readonly channel: GrpcChannel;
}

/**
 * A client for an etcd cluster of one or more members.
 *
 * It uses one endpoint until that fails, then the next. A call times out after 3 s. Within that
 * time it tries other endpoints, unless a write may already have been applied.
 */
export class EtcdClient implements Rpc {
  readonly #clock: Clock;
  readonly #options: ClientOptions;
  readonly #endpoints: readonly Endpoint[];
  #at = 0;
  #token: string | null = null;

  constructor(clock: Clock, options: ClientOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#endpoints = options.endpoints.map((url) => ({
      url,
      channel: new GrpcChannel(url, options),
    }));
  }

  async call<C extends Call>(
    call: C,
    request: Request<C>,
    signal?: AbortSignal,
  ): Promise<Response<C>> {
    const isWrite = WRITES.includes(call);
    const failures: Failure[] = [];
    const end = this.#clock.now() + CALL_LIMIT_MS;
    const shareMs = isWrite ? CALL_LIMIT_MS : CALL_LIMIT_MS / this.#endpoints.length;
    while (failures.length < this.#endpoints.length) {
      const limitMs = Math.min(Math.max(shareMs, MIN_TRY_MS), end - this.#clock.now());
      if (limitMs <= 0) break;
      try {
        return await this.#once(call, request, { signal, limitMs });
      } catch (error) {
        if (!(error instanceof EndpointError)) throw error;
        failures.push(error.failure);
        const isFinal = error.failure.code === 'ERR_STORE_FAILED';
        if (isFinal || (isWrite && error.failure.isSent)) break;
      }
    }
    throw storeError(failures, isWrite);
  }

  async *watch(
    request: Request<'watch'>,
    signal: AbortSignal,
  ): AsyncGenerator<Response<'watch'>, void, undefined> {
    try {
      yield* this.#exchange('watch', request, { signal, limitMs: null });
    } catch (error) {
      throw error instanceof EndpointError ? storeError([error.failure], false) : error;
    }
  }

  close(): void {
    for (const { channel } of this.#endpoints) channel.close();
  }

  async #once<C extends Call>(call: C, request: Request<C>, o: Limits): Promise<Response<C>> {
    let answer: Response<C> | null = null;
    for await (const each of this.#exchange(call, request, o)) answer ??= each;
    if (answer !== null) return answer;
    const { url } = this.#endpoint;
    const text = 'it ended the call without an answer';
    throw new EndpointError({ endpoint: url, code: 'ERR_STORE_UNREACHABLE', text, isSent: true });
  }

  get #endpoint(): Endpoint {
    return this.#endpoints[this.#at % this.#endpoints.length] as Endpoint;
  }

  /** Sends one request to the current endpoint. @throws EndpointError; the signal's reason */
  async *#exchange<C extends Call>(
    call: C,
    request: Request<C>,
    { signal, limitMs }: Limits,
    isSecondTry = false,
  ): AsyncGenerator<Response<C>, void, undefined> {
    const token = call === 'authenticate' ? '' : await this.#authenticate({ signal, limitMs });
    const { url, channel } = this.#endpoint;
    const [path, input, output] = CALLS[call];
    const stop = new AbortController();
    const onAbort = (): void => {
      stop.abort(signal?.reason);
    };
    let timer: Timer | null = null;
    if (limitMs !== null) timer = this.#clock.schedule(limitMs, () => stop.abort(LATE));
    signal?.addEventListener('abort', onAbort, { once: true });
    if (signal?.aborted === true) onAbort();
    try {
      const answers = channel.exchange({
        path: `/etcdserverpb.${path}`,
        metadata: metadataOf(request, token),
        message: encode(input, request),
        staysOpen: call === 'watch',
        signal: stop.signal,
      });
      for await (const bytes of answers) yield decode(output, bytes);
    } catch (error) {
      signal?.throwIfAborted();
      if (this.#token !== null && isTokenLost(error) && !isSecondTry) {
        this.#token = null;
        yield* this.#exchange(call, request, { signal, limitMs }, true);
        return;
      }
      const failure = error === LATE ? await late(url, channel) : failureOf(url, error);
      // Concurrent calls fail together. Only the first moves on, or they would skip a healthy endpoint.
      if (failure.code !== 'ERR_STORE_FAILED' && channel === this.#endpoint.channel) this.#at += 1;
      throw new EndpointError(failure);
    } finally {
      timer?.cancel();
      signal?.removeEventListener('abort', onAbort);
    }
  }

  /** Returns the auth token, or an empty string if none is needed. */
  async #authenticate(o: Limits): Promise<string> {
    const { user: name, password = '' } = this.#options;
    if (name === undefined) return '';
    if (this.#token !== null) return this.#token;
    try {
      const { token } = await this.#once('authenticate', { name, password }, o);
      this.#token = token;
    } catch (error) {
      const isOff = error instanceof EndpointError && /is not enabled/.test(error.failure.text);
      if (!isOff) throw error;
      this.#token = '';
    }
    return this.#token;
  }
}

interface Limits {
  readonly signal: AbortSignal | undefined;
  readonly limitMs: number | null;
}

/** Whether the token has expired, is unknown to the server, or predates enabling authentication. */
function isTokenLost(error: unknown): boolean {
  if (!(error instanceof GrpcError)) return false;
  return error.status === STATUS.unauthenticated || /user name is empty/.test(error.message);
}

/** `hasleader` makes a leaderless server fail fast. Stale reads omit it. */
function metadataOf(request: object, token: string): Record<string, string> {
  const isStale = 'serializable' in request && request.serializable === true;
  return { ...(isStale ? {} : { hasleader: 'true' }), ...(token === '' ? {} : { token }) };
}

/** Classifies a timeout: a reachable server has lost quorum; an unreachable one is disconnected. */
async function late(endpoint: string, channel: GrpcChannel): Promise<Failure> {
  const isThere = await channel.answersPing();
  if (!isThere) channel.drop();
  return {
    endpoint,
    isSent: true,
    code: isThere ? 'ERR_STORE_NO_QUORUM' : 'ERR_STORE_UNREACHABLE',
    text: isThere ? 'no answer in time: it has no quorum' : 'no answer in time',
  };
}

const LATE = new Error('no answer in time');
const WRITES: readonly Call[] = ['txn', 'compact'];
const CALL_LIMIT_MS = 3_000;
const MIN_TRY_MS = 1_000;
