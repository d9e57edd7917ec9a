import { keepAbortable, nodeFetch, onBodyError } from '../../../runtime/node/index.ts';
import type { Outcome, Work } from '../calls/call.ts';
import { isTimeout, thrown } from '../calls/call.ts';
import { linkBody } from './body-signal.ts';
import { isCallersFault, isUnsent } from './errors.ts';
import { discardBody, followRedirects, isRedirect } from './redirects.ts';
import type { ServiceRequest } from './request.ts';

/** The work of `Registry.fetch`. Its targets are the instances' URLs, without a final slash. */
export function fetchWork(request: ServiceRequest): Work<string, Response> {
  return {
    signal: request.init.signal ?? undefined,
    isHarmless: request.isIdempotent,
    mayOverlap: request.isIdempotent,
    hedgeMs: request.hedgeMs,
    send: (base, controller) => send(request, base, controller),
  };
}

async function send(
  request: ServiceRequest,
  base: string,
  controller: AbortController | null,
): Promise<Outcome<Response>> {
  const url = base + request.path;
  // After a spread, V8 gives the object a new shape for each added field, which makes `fetch` slow to read it.
  const init = Object.assign({}, request.init);
  init.redirect = 'manual';
  if (controller !== null) init.signal = controller.signal;
  let response: Response | null = null;
  try {
    response = await nodeFetch(url, init);
    if (request.redirect === 'follow')
      response = await followRedirects(base, { url, init, response });
    return answered(request, response, controller);
  } catch (error) {
    if (isCallersFault(error, request)) return thrown(error, 'nothing');
    const isUntouched = response === null && !request.isStream && isUnsent(error);
    return thrown(error, 'failure', request.isIdempotent || isUntouched);
  }
}

function answered(
  request: ServiceRequest,
  response: Response,
  controller: AbortController | null,
): Outcome<Response> {
  const { status } = response;
  if (request.redirect === 'error' && isRedirect(response)) {
    discardBody(response);
    return thrown(new TypeError('fetch: the answer is a redirect'), 'success');
  }
  const hasFailed = status >= 500 || status === 429;
  return {
    showing: hasFailed ? 'failure' : 'success',
    mayRepeat: request.isIdempotent && status >= 502 && status <= 504,
    take: () => {
      keepAbortable(response);
      linkBody(response, request, controller);
      return response;
    },
    discard: () => discardBody(response),
    onLateFailure: (listener) => {
      if (!hasFailed) onBrokenBody(response, request.init.signal, listener);
    },
  };
}

/** A body is broken if it ends early, or its reader times out. A timeout also ends a body that nobody reads. */
function onBrokenBody(
  response: Response,
  signal: RequestInit['signal'],
  listener: () => void,
): void {
  onBodyError(response, (isRead) => {
    if (signal?.aborted !== true || (isRead && isTimeout(signal.reason))) listener();
  });
}
