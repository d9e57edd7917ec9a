import type { NetworkDB } from '../networkdb/index.ts';
import { printable, StateError } from '../runtime/index.ts';
import { metricsText } from './metrics.ts';
import { pageOf, STYLE } from './page.ts';
import { reportOf } from './report.ts';
import { Timeline } from './timeline.ts';

/** Settings of {@link diagnostics}. */
export interface DiagnosticsOptions {
  /**
   * Host names, without a port, under which browsers may open the page and its JSON, such as
   * `ops.example.com`. This stops DNS rebinding. It is no authentication: any client can send any name.
   *
   * @defaultValue only loopback names, over loopback connections. A proxy or sidecar on this machine
   * that adds no forwarding header makes every client look like that
   */
  readonly hosts?: readonly string[];
  /**
   * Decides who may see the page and its JSON, after the check of `hosts`. Any result but `true` gives
   * 403, and an exception gives 500. `ready` and `metrics` stay open, for probes and scrapers.
   *
   * @defaultValue all who pass the check of `hosts`
   */
  authorize?(request: DiagnosticsRequest): boolean | Promise<boolean>;
}

/** The request fields that the handler reads. Compatible with `node:http` and Express. */
export interface DiagnosticsRequest {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
  /** The full path, if a framework strips the mount point from `url`. */
  readonly originalUrl?: string | undefined;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly socket: { readonly remoteAddress?: string | undefined };
}

/** The response methods that the handler calls. */
export interface DiagnosticsResponse {
  writeHead(status: number, headers: Record<string, string>): unknown;
  end(body: string): unknown;
}

/** Answers a request. Without `authorize`, it sends the complete response synchronously. */
export type DiagnosticsHandler = (
  request: DiagnosticsRequest,
  response: DiagnosticsResponse,
) => void;

/**
 * Creates a read-only request handler that shows the cluster on your own HTTP server.
 *
 * | path           | answer                                                                       |
 * | -------------- | ---------------------------------------------------------------------------- |
 * | `/`            | a page that follows members, tables and events                               |
 * | `cluster.json` | the same as JSON: {@link ClusterReport}                                      |
 * | `ready`        | 200 when the node is in its networks and holds their tables, else 503        |
 * | `metrics`      | metrics for Prometheus                                                       |
 *
 * The page and the JSON are for loopback connections and `hosts`. Authenticate with `authorize`.
 *
 * @throws StateError with `ERR_ARGUMENT_INVALID`
 */
export function diagnostics(db: NetworkDB, options: DiagnosticsOptions = {}): DiagnosticsHandler {
  const hosts = checkedHosts(options);
  const timeline = new Timeline(db);

  const answer = (request: DiagnosticsRequest): Answer | Promise<Answer> => {
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      return { ...plain(405, 'only GET is allowed\n'), allow: 'GET, HEAD' };
    }
    const page = lastPart(request.url ?? '/');
    const mounted = lastPart(request.originalUrl ?? '/');
    if (page === '' && mounted !== '') {
      return { ...plain(302, `the page is at ${mounted}/\n`), location: `${mounted}/` };
    }
    if (page === 'ready') {
      const missing = missingOf(db);
      return missing === null ? plain(200, 'ready\n') : plain(503, `${missing}\n`);
    }
    if (!db.node.isOpen) return plain(503, 'the node is closed\n');
    if (page === 'metrics') return { ...plain(200, metricsText(db)), 'content-type': METRICS_TYPE };
    if (page !== '' && page !== 'cluster.json' && page !== 'style.css') {
      return plain(404, 'not found: try /, cluster.json, ready or metrics\n');
    }
    const refusal = refusalOf(request, hosts);
    if (refusal !== null) return plain(403, `${refusal}\n`);
    return options.authorize === undefined ? show(page) : showIfAuthorized(request, page);
  };

  const showIfAuthorized = async (request: DiagnosticsRequest, page: string): Promise<Answer> => {
    try {
      const verdict: unknown = await options.authorize?.(request);
      return verdict === true ? show(page) : plain(403, 'not authorized\n');
    } catch (error) {
      db.node.logger.error({ error }, 'diagnostics: a request failed');
      return plain(500, 'the request failed\n');
    }
  };

  const show = (page: string): Answer => {
    if (page === 'style.css')
      return { status: 200, body: STYLE, 'content-type': 'text/css; charset=utf-8' };
    const report = reportOf(db, timeline);
    return page === ''
      ? { status: 200, body: pageOf(report), 'content-type': 'text/html; charset=utf-8' }
      : {
          status: 200,
          body: `${JSON.stringify(report, null, 2)}\n`,
          'content-type': 'application/json',
        };
  };

  return (request, response) => {
    const send = ({ status, body, ...headers }: Answer): void => {
      response.writeHead(status, { ...SAFE_HEADERS, ...headers });
      response.end(body);
    };
    const answered = answer(request);
    if (answered instanceof Promise) void answered.then(send);
    else send(answered);
  };
}

/** Returns why the node is not ready, or null if it is. */
function missingOf(db: NetworkDB): string | null {
  if (!db.node.isOpen) return 'the node is closed';
  if (db.localMember.state === 'left') return 'the node has left its cluster';
  if (db.stats().membership.refusedBy.length > 0) return 'the seeds refuse this node';
  const isWhole = db.networks().every((name) => db.network(name)?.isSynced !== false);
  return isWhole ? null : 'the node is still joining a network';
}

interface Answer {
  readonly status: number;
  readonly body: string;
  readonly 'content-type': string;
  readonly allow?: string;
  readonly location?: string;
}

/** Returns the last segment of the path. */
function lastPart(url: string): string {
  const path = url.replace(/[?#].*$/s, '');
  return path.slice(path.lastIndexOf('/') + 1);
}

function plain(status: number, body: string): Answer {
  return { status, body, 'content-type': 'text/plain; charset=utf-8' };
}

function checkedHosts(options: DiagnosticsOptions): ReadonlySet<string> {
  const { hosts = [], ...others } = options;
  if ('authorize' in others && typeof others.authorize !== 'function') {
    throw new StateError('ERR_ARGUMENT_INVALID', 'authorize must be a function');
  }
  const [unknown] = Object.keys(others).filter((name) => name !== 'authorize');
  const given: readonly unknown[] = Array.isArray(hosts) ? hosts : [hosts];
  const names = given.map((host) => String(host).toLowerCase());
  const isList = Array.isArray(hosts) && names.every((name) => hostOf(name) === name);
  if (unknown === undefined && isList) return new Set(names);
  const text =
    unknown === undefined
      ? 'hosts must be a list of host names without a port, such as ops.example.com'
      : `diagnostics has no option ${unknown}`;
  throw new StateError('ERR_ARGUMENT_INVALID', text);
}

/**
 * Returns why access is denied, or null if it is allowed.
 *
 * Checks the `Host` header to stop DNS rebinding: any web page can point its own name at this
 * address. Loopback names are accepted only for local requests that did not come through a proxy.
 */
function refusalOf(request: DiagnosticsRequest, hosts: ReadonlySet<string>): string | null {
  const { host } = request.headers;
  const name = typeof host === 'string' ? hostOf(host) : null;
  if (name !== null && hosts.has(name)) return null;
  const isForwarded = PROXY_HEADERS.some((header) => request.headers[header] !== undefined);
  const isFromHere = LOOPBACK.test(request.socket.remoteAddress ?? '');
  if (name !== null && LOOPBACK.test(name) && isFromHere && !isForwarded) return null;
  const shown = printable(name ?? 'this host').slice(0, 255);
  return `${shown} is not in the hosts option of diagnostics()`;
}

/** Returns the lower-case name in a `Host` header, or null if the header is invalid. */
function hostOf(header: unknown): string | null {
  const found = /^(\[[\da-f:.]+\]|[\w.-]+)(?::\d+)?$/i.exec(String(header));
  return found?.[1]?.toLowerCase() ?? null;
}

const LOOPBACK = /^(?:localhost|(?:::ffff:)?127(?:\.\d{1,3}){3}|::1|\[::1\])$/;
const PROXY_HEADERS = ['forwarded', 'x-forwarded-for', 'via'];
const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

const SAFE_HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy':
    "default-src 'none'; style-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};
