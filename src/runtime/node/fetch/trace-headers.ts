import { hasSubscribers, subscribe, unsubscribe } from 'node:diagnostics_channel';

/*
 * A forwarded request already has a `traceparent`. A tracer that watches the global `fetch` appends its own, and two make
 * both invalid. So the tracer's header replaces the forwarded one, as it does on `node:http`.
 *
 * The forwarded header cannot be dropped beforehand: a watcher may add none, and the trace would then end here.
 */

const CHANNEL = 'undici:request:create';
const TRACE_HEADERS: readonly string[] = ['traceparent', 'tracestate'];

/** The `traceparent` of each request that waits for its answer, and how many have it. Other requests are left alone. */
const forwarded = new Map<string, number>();

/** Calls the global `fetch`, and sends only the tracer's trace headers if it adds any. */
export function fetchWithOneTrace(url: string, init: RequestInit): Promise<Response> {
  const isWatched = init.headers !== undefined && hasSubscribers(CHANNEL);
  const parent = isWatched ? new Headers(init.headers).get('traceparent') : null;
  return parent === null ? fetch(url, init) : forward(url, init, parent);
}

async function forward(url: string, init: RequestInit, parent: string): Promise<Response> {
  forwarded.set(parent, (forwarded.get(parent) ?? 0) + 1);
  // Listeners run in the order of their subscriptions, and this one must follow the tracer's.
  unsubscribe(CHANNEL, dropReplacedHeaders);
  subscribe(CHANNEL, dropReplacedHeaders);
  try {
    return await fetch(url, init);
  } finally {
    const others = (forwarded.get(parent) ?? 1) - 1;
    if (others > 0) forwarded.set(parent, others);
    else forwarded.delete(parent);
    if (forwarded.size === 0) unsubscribe(CHANNEL, dropReplacedHeaders);
  }
}

function dropReplacedHeaders(message: unknown): void {
  const headers = (message as { request?: { headers?: unknown } } | null)?.request?.headers;
  if (!Array.isArray(headers)) return;
  const [parentAt] = placesOf('traceparent', headers);
  if (parentAt === undefined || !forwarded.has(headers[parentAt + 1] as string)) return;
  for (const name of TRACE_HEADERS)
    for (const at of placesOf(name, headers).slice(0, -1).reverse()) headers.splice(at, 2);
}

/** @param headers - names and values in turn */
function placesOf(name: string, headers: readonly unknown[]): number[] {
  return headers.flatMap((it, at) => (at % 2 === 0 && String(it).toLowerCase() === name ? at : []));
}
