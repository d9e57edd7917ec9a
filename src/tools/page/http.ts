import { printable } from '../../runtime/index.ts';

/** A status, a body and headers. */
export interface Reply {
  readonly status: number;
  readonly body: string;
  readonly 'content-type': string;
  readonly allow?: string;
  readonly location?: string;
}

/** The parts of a request that decide on access. */
export interface Visitor {
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly socket: { readonly remoteAddress?: string | undefined };
}

interface Response {
  writeHead(status: number, headers: Record<string, string>): unknown;
  end(body: string): unknown;
}

export function plain(status: number, body: string): Reply {
  return { status, body, 'content-type': 'text/plain; charset=utf-8' };
}

/** Refuses a request that would change something. @returns null for GET and HEAD */
export function refuseMethod(method: string | undefined): Reply | null {
  if (method === 'GET' || method === 'HEAD') return null;
  return { ...plain(405, 'only GET is allowed\n'), allow: 'GET, HEAD' };
}

/** Sends a reply with headers that keep other sites out. One that is not a promise is sent at once. */
export function send(response: Response, reply: Reply | Promise<Reply>): void {
  const write = ({ status, body, ...headers }: Reply): void => {
    response.writeHead(status, { ...SAFE_HEADERS, ...headers });
    response.end(body);
  };
  // A framework may have answered meanwhile, and then writing throws.
  if (reply instanceof Promise) reply.then(write).catch(() => undefined);
  else write(reply);
}

/** Splits a URL into the last segment of its path and its query. */
export function targetOf(url: string): { readonly name: string; readonly query: URLSearchParams } {
  const [, path = '', query = ''] = /^([^?#]*)(?:\?([^#]*))?/s.exec(url) ?? [];
  return { name: path.slice(path.lastIndexOf('/') + 1), query: new URLSearchParams(query) };
}

/**
 * Checks the `Host` header to stop DNS rebinding: any web page can point its own name at this address.
 * Loopback names are accepted only over loopback and without a forwarding header. A local proxy that
 * adds none cannot be told from a browser.
 *
 * @returns the refused name, or null if the request may pass
 */
export function refusedHost(request: Visitor, hosts: ReadonlySet<string>): string | null {
  const { host } = request.headers;
  const name = typeof host === 'string' ? hostOf(host) : null;
  if (name !== null && hosts.has(name)) return null;
  const isForwarded = PROXY_HEADERS.some((header) => request.headers[header] !== undefined);
  const isFromHere = LOOPBACK.test(request.socket.remoteAddress ?? '');
  if (name !== null && LOOPBACK.test(name) && isFromHere && !isForwarded) return null;
  return printable(name ?? 'this host').slice(0, 255);
}

/** Returns the lower-case name in a `Host` header, or null if the header is invalid. */
export function hostOf(header: unknown): string | null {
  const found = /^(\[[\da-f:.]+\]|[\w.-]+)(?::\d+)?$/i.exec(String(header));
  return found?.[1]?.toLowerCase() ?? null;
}

const LOOPBACK = /^(?:localhost|(?:::ffff:)?127(?:\.\d{1,3}){3}|::1|\[::1\])$/;
const PROXY_HEADERS = ['forwarded', 'x-forwarded-for', 'via'];

const SAFE_HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};
