import { checkWait, isNear, StateError } from '../../../runtime/index.ts';
import { bodyAtHand, forbidResending } from '../../../runtime/node/index.ts';

/** Options of `Registry.fetch`: those of the global `fetch`, and two more. */
export interface FetchOptions extends RequestInit {
  /**
   * Whether the request may run twice, even at the same time or after later requests.
   *
   * @defaultValue true for GET, HEAD and OPTIONS
   */
  readonly idempotent?: boolean | undefined;
  /**
   * Milliseconds without an answer, after which an idempotent request also goes to a second instance.
   *
   * @defaultValue it does so only when the first instance becomes a suspect
   */
  readonly hedgeMs?: number | undefined;
}

/** A request that any instance can get. The caller can no longer change it. */
export interface ServiceRequest {
  /** With the query. It begins with a slash, and has no dot segments. */
  readonly path: string;
  readonly init: RequestInit;
  readonly redirect: NonNullable<RequestInit['redirect']>;
  /** Whether the body can be read only once. */
  readonly isStream: boolean;
  readonly isIdempotent: boolean;
  readonly hedgeMs: number | undefined;
  /** What the caller gave. The signal of a `Request` stops following its source once the request has been collected. */
  readonly input: unknown;
}

/** PUT and DELETE are missing, because a frozen instance would run its copy after later writes. */
const SAFE_METHOD = /^(?:GET|HEAD|OPTIONS)$/i;
/** A path that cannot have a dot segment, in any spelling. */
const PLAIN_PATH = /^\/[\w/-]*(?:\?|$)/;
const USUAL_OPTIONS: readonly string[] = ['method', 'headers', 'body', 'signal', 'duplex'];
const REDIRECT_MODES: readonly unknown[] = ['manual', 'follow', 'error'];
/** In Bun and Deno, a larger body of a `Request` counts as a stream. */
const MAX_AT_HAND_BYTES = 16 * 1024 * 1024;
const MAX_HEDGE_MS = 86_400_000;
/** Stands for the instance where a URL needs an origin. Nothing is sent there. */
export const ANY_ORIGIN = 'http://service.invalid';

/** @returns a promise only if it must read the body of a `Request` @throws StateError `ERR_ARGUMENT_INVALID` */
export function readRequest(
  input: string | URL | Request,
  options: FetchOptions,
): ServiceRequest | Promise<ServiceRequest> {
  if (typeof options !== 'object') refuse('options', 'the options must be an object');
  const { hedgeMs, idempotent, redirect = 'manual', ...init } = options;
  checkOptions(options, Object.keys(init));
  const source = typeof input !== 'string' && 'url' in Object(input) ? (input as Request) : null;
  if (source !== null && typeof source.clone !== 'function')
    refuse('input', 'give the url of a request that node:http has received, not the request');
  const path = pathOf(source?.url ?? input);
  if (source !== null) inherit(init, source);
  if (init.headers !== undefined) init.headers = copyOfHeaders(init.headers);

  const complete = (body: RequestInit['body']): ServiceRequest => {
    const isStream = Symbol.asyncIterator in Object(body);
    if (isStream && (body as ReadableStream).locked) refuse('body', 'the body is already in use');
    if (isStream) init.duplex ??= 'half';
    if (body !== undefined) init.body = body;
    const isIdempotent = !isStream && (idempotent ?? SAFE_METHOD.test(init.method ?? 'GET'));
    if (!isIdempotent) forbidResending(init);
    return { path, init, redirect, isStream, isIdempotent, hedgeMs, input };
  };
  const hasOwnBody = (init.body ?? null) !== null;
  if (hasOwnBody || source === null || source.body === null) return complete(copyOfBody(init.body));
  return bodyOf(source).then(complete);
}

/** Clients pass options of their own to `fetch`, so an unknown one is refused only if it was probably meant for us. */
function checkOptions(options: FetchOptions, otherNames: readonly string[]): void {
  const { hedgeMs = 0, idempotent = false, redirect = 'manual', signal } = options;
  checkWait({ signal: signal ?? undefined });
  if (typeof hedgeMs !== 'number' || !(hedgeMs >= 0 && hedgeMs <= MAX_HEDGE_MS))
    refuse('hedgeMs', 'hedgeMs must be milliseconds from 0 to a day');
  if (typeof idempotent !== 'boolean') refuse('idempotent', 'idempotent must be true or false');
  if (!REDIRECT_MODES.includes(redirect))
    refuse('redirect', 'redirect must be manual, follow or error');
  for (const name of otherNames) {
    if (USUAL_OPTIONS.includes(name)) continue;
    if (name === 'timeoutMs')
      refuse(name, 'instead of timeoutMs, give signal: AbortSignal.timeout(ms)');
    const meant = ['hedgeMs', 'idempotent'].find((ours) => isNear(ours, name));
    if (meant !== undefined) refuse(name, `there is no option ${name}; did you mean ${meant}?`);
  }
}

/** Resolves dot segments before an instance's own path is put in front, so that they cannot leave it. */
function pathOf(input: unknown): string {
  const text = String(input);
  if (PLAIN_PATH.test(text)) return text;
  const url = text.startsWith('/') ? ANY_ORIGIN + text : text;
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url))
    refuse('input', 'give a path that begins with /, an HTTP URL or a Request');
  const { pathname, search } = new URL(url);
  return pathname + search;
}

/** Takes what the options lack from a `Request`. Its `redirect` is ignored, because that is `follow` unless it is set. */
function inherit(init: RequestInit, source: Request): void {
  init.method ??= source.method;
  init.headers ??= source.headers;
  if (init.signal === undefined) init.signal = source.signal;
  if (source.integrity) init.integrity ??= source.integrity;
}

function copyOfHeaders(headers: NonNullable<RequestInit['headers']>): typeof headers {
  const isRecord = typeof headers === 'object' && !(Symbol.iterator in Object(headers));
  return isRecord ? { ...(headers as Record<string, string>) } : new Headers(headers);
}

/** The global `fetch` reads a body at once, so the caller may reuse it while a later try still needs it. */
function copyOfBody(body: RequestInit['body']): RequestInit['body'] {
  if (typeof body !== 'object') return body;
  if (ArrayBuffer.isView(body))
    return new Uint8Array(body.buffer, body.byteOffset, body.byteLength).slice();
  if (body instanceof ArrayBuffer) return body.slice(0);
  if (body instanceof URLSearchParams) return new URLSearchParams(body);
  if (!(body instanceof FormData)) return body;
  const copy = new FormData();
  for (const [name, value] of body) copy.append(name, value);
  return copy;
}

/** Reads a body that is in memory anyway, so that it keeps its length and can be sent again. A stream stays one. */
async function bodyOf(source: Request): Promise<RequestInit['body']> {
  if (source.bodyUsed) refuse('input', 'the body of the request has already been read');
  tellsStreams ??=
    unlessStream(
      new Request(ANY_ORIGIN, { method: 'POST', body: new ReadableStream(), duplex: 'half' }),
    ) === null;
  const whole = tellsStreams
    ? unlessStream(source)?.arrayBuffer()
    : bodyAtHand(source, MAX_AT_HAND_BYTES);
  return (await whole) ?? source.body;
}

/** Whether `unlessStream` works in this runtime. In Bun and Deno it does not. */
let tellsStreams: boolean | undefined;

/** A `Request` shows any body as a stream. But the Fetch standard refuses `no-cors` for one that was given as a stream. */
function unlessStream(source: Request): Request | null {
  try {
    return new Request(source, { method: 'POST', mode: 'no-cors', signal: null });
  } catch {
    return null;
  }
}

function refuse(argument: string, text: string): never {
  throw new StateError('ERR_ARGUMENT_INVALID', `fetch: ${text}`, { argument });
}
