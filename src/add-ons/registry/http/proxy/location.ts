import type { IncomingMessage } from '../../../../runtime/node/proxy/index.ts';
import type { Endpoint } from './endpoint.ts';

/*
 * Translates an instance's redirect for the client. An instance names itself in three ways: by a path, by its own `url`,
 * or by the `Host` that it has got, as Flask and Starlette do.
 *
 * The third is ambiguous, because that host is the gateway's, and an instance may mean another of its pages. Such a URL
 * is taken to be public already if it lies within the mount, or if it has `https:`, which an instance knows only from
 * its settings or from the forwarding headers. A redirect that only adds or removes a final slash is never ambiguous.
 */

const ORIGIN = /^https?:\/\/[^/\\?#]*/i;

/** Turns a `Location` within the instance into one of the gateway. Any other stays as it is. */
export function publicLocation(location: string, from: Endpoint, request: IncomingMessage): string {
  const mount = mountOf(request);
  const isPath = /^\/(?![/\\])/.test(location);
  const rest = below(isPath ? from.prefix : from.url, location);
  if (rest !== null) return asPath(mount + rest);
  return mount === from.prefix ? location : (fromHost(location, from, request, mount) ?? location);
}

/** @returns null unless the instance has built the URL from the request's host */
function fromHost(
  location: string,
  { prefix }: Endpoint,
  request: IncomingMessage,
  mount: string,
): string | null {
  const origin = ORIGIN.exec(location)?.[0];
  if (origin === undefined || !namesGateway(origin, request)) return null;
  const path = location.slice(origin.length);
  const rest = below(prefix, path);
  if (rest === null) return null;
  const isSecure = /^https/i.test(origin);
  const isInMount = mount.length > prefix.length && below(mount, path) !== null;
  if ((isSecure || isInMount) && !differsBySlash(rest, request.url ?? '')) return null;
  // A path keeps the client's scheme, which an instance behind TLS takes for `http:`.
  return isSecure ? origin + mount + rest : asPath(mount + rest);
}

function namesGateway(origin: string, { headers }: IncomingMessage): boolean {
  const plain = (host: string): string => host.toLowerCase().replace(/:(?:80|443)$/, '');
  const host = String(headers.host ?? headers[':authority']);
  return plain(origin.slice(origin.indexOf('//') + 2)) === plain(host);
}

function differsBySlash(target: string, other: string): boolean {
  // Frameworks decode the path, and encode it again in their own way.
  const decoded = (text: string): string =>
    withoutQuery(text).replace(/%([\da-f]{2})/gi, (_, hex: string) =>
      String.fromCharCode(Number.parseInt(hex, 16)),
    );
  const [a, b] = [decoded(target), decoded(other)];
  return a === `${b}/` || b === `${a}/`;
}

/** @returns what follows the base, or null if the URL or path does not lie within it */
function below(base: string, text: string): string | null {
  const rest = text.slice(base.length);
  return text.startsWith(base) && /^(?:[/?#]|$)/.test(rest) ? rest : null;
}

function asPath(path: string): string {
  // A browser would take `//name` for another host.
  if (/^\/\s*[/\\]/.test(path)) return `/.${path}`;
  return path.startsWith('/') ? path : `/${path}`;
}

function withoutQuery(target: string): string {
  return target.replace(/[?#].*/s, '');
}

/** The start of the path that a framework has cut off. Express names it, and others keep the whole URL. */
function mountOf(request: IncomingMessage & { baseUrl?: unknown; originalUrl?: unknown }): string {
  const { baseUrl, originalUrl, url = '' } = request;
  const hasOriginal = typeof originalUrl === 'string';
  // A middleware has put the mount back.
  if (hasOriginal && withoutQuery(originalUrl) === withoutQuery(url)) return '';
  if (typeof baseUrl === 'string') return baseUrl;
  if (!hasOriginal) return '';
  // The mount `/api` turns `/api?a` into `/?a`.
  const rest = [url, url.slice(1)].find((it) => originalUrl.endsWith(it));
  return rest === undefined ? '' : originalUrl.slice(0, originalUrl.length - rest.length);
}
