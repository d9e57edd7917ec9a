import { runInThisContext } from 'node:vm';

import { errorText } from '../../host/thrown.ts';
import { realNow } from '../timers.ts';

/*
 * The `fetch` of Node and Deno chooses HTTP/2 for `https:`, which puts all calls to an instance on one connection. One bad request then
 * fails the others, large answers overfill the connection, and an answer that is broken off can look whole. So requests
 * ask for HTTP/1.1. Only an instance that refuses it in the handshake, before anything was sent, gets HTTP/2.
 */

/** The parts of undici's `Dispatcher` that `fetch` uses. */
interface Dispatcher {
  readonly isMockActive?: boolean | undefined;
  dispatch(options: DispatchOptions, handler: Handler): boolean;
}

interface DispatchOptions {
  readonly origin: string;
  readonly allowH2?: boolean;
}

interface Handler {
  onResponseError?(controller: unknown, error: { readonly code?: unknown }): void;
}

const REFUSED_PROTOCOL = 'ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL';
const REFUSED_IN_DENO = 'alert: NoApplicationProtocol';
/** After this time, an address is offered HTTP/1.1 again, because another instance may have taken it. */
const REMEMBER_MS = 10_000;

const GLOBAL_DISPATCHER = Symbol.for('undici.globalDispatcher.2');
/** That of undici 7 and earlier, whose `fetch` a program may have put in the place of Node's. */
const OLDER_GLOBAL_DISPATCHER = Symbol.for('undici.globalDispatcher.1');

/** When each origin has refused HTTP/1.1, oldest first. */
const refusedAt = new Map<string, number>();

/** Returns options for Node's `fetch` that prefer HTTP/1.1. Their own dispatcher, or else the global one, still sends. */
export function preferringHttp1(init: RequestInit): RequestInit {
  const own = init.dispatcher as Dispatcher | undefined;
  const dispatcher: Dispatcher = {
    get isMockActive() {
      return (own ?? globalDispatcher(GLOBAL_DISPATCHER)).isMockActive;
    },
    dispatch(options, handler) {
      const name = 'onResponseError' in handler ? GLOBAL_DISPATCHER : OLDER_GLOBAL_DISPATCHER;
      return dispatch(own ?? globalDispatcher(name), options, handler);
    },
  };
  return { ...init, dispatcher: dispatcher as never };
}

function dispatch(dispatcher: Dispatcher, options: DispatchOptions, handler: Handler): boolean {
  if (hasRefused(options.origin)) return dispatcher.dispatch(options, handler);
  return dispatcher.dispatch(
    { ...options, allowH2: false },
    {
      ...handler,
      onResponseError(controller, error) {
        if (error.code !== REFUSED_PROTOCOL)
          return handler.onResponseError?.call(this, controller, error);
        refusedAt.getOrInsert(options.origin, realNow());
        dispatcher.dispatch(options, handler);
      },
    },
  );
}

/** Does the same in Deno. @param send - sends the request, over HTTP/1.1 unless it may use HTTP/2 */
export async function preferringHttp1InDeno(
  url: string,
  send: (mayUseHttp2: boolean) => Promise<Response>,
  isStream: boolean,
): Promise<Response> {
  const { origin } = new URL(url);
  if (hasRefused(origin)) return send(true);
  try {
    return await send(false);
  } catch (error) {
    if (!errorText(error).includes(REFUSED_IN_DENO)) throw error;
    refusedAt.getOrInsert(origin, realNow());
    // Deno has begun to read the stream.
    if (isStream) throw error;
    return send(true);
  }
}

function hasRefused(origin: string): boolean {
  for (const [each, at] of refusedAt) {
    if (realNow() - at < REMEMBER_MS) break;
    refusedAt.delete(each);
  }
  return refusedAt.has(origin);
}

/** Jest gives a test a global object of its own, while `fetch` keeps its dispatcher on the real one. */
function globalDispatcher(name: symbol): Dispatcher {
  const found: unknown =
    Reflect.get(globalThis, name) ?? Reflect.get(runInThisContext('globalThis') as object, name);
  return found as Dispatcher;
}
