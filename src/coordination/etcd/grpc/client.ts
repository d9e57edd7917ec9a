import type { Clock } from '../../../runtime/index.ts';
import type { TlsOptions } from '../../../runtime/node/http2/index.ts';
import { GrpcChannel, GrpcError } from '../../../runtime/node/http2/index.ts';
import type { Call, Request, Response, Rpc } from './api.ts';
import { CALLS } from './api.ts';
import type { Failure } from './errors.ts';
import { EndpointError, failureOf, storeError, TOKEN_LOST } from './errors.ts';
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
 * It uses one endpoint until that fails, then the next. A call gets 3 s for its answer to begin. The
 * rules for trying again are those of etcd's Go client and of gRPC:
 *
 * - A write is never repeated if it may have been applied.
 * - The same endpoint is asked again after a passing failure: a refused stream, a connection that
 *   ended, an outdated token, a change of leader.
 * - The next endpoint is asked if this one is unavailable, has no quorum or is a learner.
 * - An error that etcd gives to the request itself is final.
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
    for (let repeats = 0; ;) {
      const limitMs = Math.min(Math.max(shareMs, MIN_TRY_MS), end - this.#clock.now());
      try {
        return await this.#once(call, request, { signal, limitMs });
      } catch (error) {
        if (!(error instanceof EndpointError)) throw error;
        const { failure } = error;
        const mayRetry = !(isWrite && failure.isSent) && this.#clock.now() < end;
        if (mayRetry && failure.isPassing === true && (repeats += 1) <= MAX_REPEATS) continue;
        this.#moveOn(failure);
        const isLast = failures.push(failure) === this.#endpoints.length;
        if (!mayRetry || isLast || failure.code === 'ERR_STORE_FAILED') {
          throw storeError(failures, isWrite);
        }
      }
    }
  }

  async *watch(
    request: Request<'watch'>,
    signal: AbortSignal,
  ): AsyncGenerator<Response<'watch'>, void, undefined> {
    for (let repeats = 0; ; repeats += 1) {
      try {
        for await (const answer of this.#exchange('watch', request, { signal, limitMs: null })) {
          // From here on, only the caller knows where to resume.
          repeats = MAX_REPEATS;
          yield answer;
        }
        return;
      } catch (error) {
        if (!(error instanceof EndpointError)) throw error;
        if (error.failure.isPassing === true && repeats < MAX_REPEATS) continue;
        this.#moveOn(error.failure);
        throw storeError([error.failure], false);
      }
    }
  }

  close(): void {
    for (const { channel } of this.#endpoints) channel.close();
  }

  /** Concurrent calls fail together. Only the first moves on, or they would skip a healthy endpoint. */
  #moveOn({ code, endpoint }: Failure): void {
    if (code !== 'ERR_STORE_FAILED' && endpoint === this.#endpoint.url) this.#at += 1;
  }

  async #once<C extends Call>(call: C, request: Request<C>, o: Limits): Promise<Response<C>> {
    let answer: Response<C> | null = null;
    for await (const each of this.#exchange(call, request, o)) {
      answer ??= each;
      if (STREAMS.includes(call)) break;
    }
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
  ): AsyncGenerator<Response<C>, void, undefined> {
    const token =
      call === 'authenticate'
        ? ''
        : await this.#authenticate({ signal, limitMs: limitMs ?? CALL_LIMIT_MS });
    const { url, channel } = this.#endpoint;
    const [path, input, output] = CALLS[call];
    const stop = new AbortController();
    const onAbort = (): void => {
      stop.abort(signal?.reason);
    };
    const lateAfter = (ms: number) => this.#clock.schedule(ms, () => stop.abort(LATE));
    let timer = limitMs === null ? null : lateAfter(limitMs);
    const lastAt = this.#clock.now() + TRANSFER_LIMIT_MS;
    // A large answer over a slow network is no outage while it keeps coming.
    const onData = (): void => {
      if (timer === null) return;
      timer.cancel();
      timer = lateAfter(Math.max(0, Math.min(CALL_LIMIT_MS, lastAt - this.#clock.now())));
    };
    signal?.addEventListener('abort', onAbort, { once: true });
    if (signal?.aborted === true) onAbort();
    try {
      const answers = channel.exchange({
        path: `/etcdserverpb.${path}`,
        metadata: metadataOf(request, token),
        message: encode(input, request),
        staysOpen: STREAMS.includes(call),
        signal: stop.signal,
        onData,
      });
      for await (const bytes of answers) yield decode(output, bytes);
    } catch (error) {
      signal?.throwIfAborted();
      const isTokenLost = error instanceof GrpcError && TOKEN_LOST.test(error.message);
      if (isTokenLost && this.#token === token) this.#token = null;
      throw new EndpointError(error === LATE ? await late(url, channel) : failureOf(url, error));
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
      if (!(error instanceof EndpointError)) throw error;
      // The call that needs the token has not been sent.
      const failure = { ...error.failure, isSent: false };
      if (!/is not enabled/.test(failure.text)) throw new EndpointError(failure);
      this.#token = '';
    }
    return this.#token;
  }
}

interface Limits {
  readonly signal: AbortSignal | undefined;
  readonly limitMs: number | null;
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
/** `grpc-proxy` ends these calls without an answer if we close our side. */
const STREAMS: readonly Call[] = ['watch', 'leaseKeepAlive'];
const MAX_REPEATS = 3;
const CALL_LIMIT_MS = 3_000;
const TRANSFER_LIMIT_MS = 30_000;
const MIN_TRY_MS = 1_000;
