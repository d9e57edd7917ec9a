import type { NetworkDB } from '../../networkdb/index.ts';
import { StateError, Validator } from '../../runtime/index.ts';
import type { HttpRequest, HttpServer } from '../../runtime/node/websocket/index.ts';
import { serveWebSockets } from '../../runtime/node/websocket/index.ts';
import { isHeartbeat, isWeight, MAX_URL } from './directory.ts';
import type { GatewayOptions } from './gateway.ts';
import { Gateway } from './gateway.ts';
import type { AgentGrant } from './grants.ts';
import { MAX_MESSAGE_BYTES } from './messages.ts';
import type { AgentStore } from './recorder.ts';

/** Options of `serveAgents`. */
export interface ServeAgentsOptions<
  State = unknown,
  Grant extends string | AgentGrant = string,
> extends GatewayOptions<State, HttpRequest, Grant> {
  /** Your HTTP server. The gateway handles only WebSocket upgrades for `path`. */
  readonly server: HttpServer;
  /**
   * The path at which `server` receives agents. Set it if a proxy strips or adds a prefix.
   *
   * @defaultValue the path of `url`
   */
  readonly path?: string | undefined;
  /**
   * Origins whose pages may connect, such as `https://app.example.com` or `capacitor://localhost`. Clients without an origin are allowed.
   *
   * @defaultValue the origin of `url`
   */
  readonly origins?: readonly string[] | undefined;
}

/**
 * Lets light clients take part through this node: browsers, phones, processes behind NAT. They use `networkdb/agent`.
 *
 * Requires the `ws` package. Gateways find each other through the network `networkdb.agents`.
 *
 * @param db - a node that has joined its cluster
 * @throws ConfigError `ERR_CONFIG_INVALID`, also without the package `ws`
 * @throws StateError `ERR_NETWORK_JOINED` when this node serves agents already; `ERR_LEFT`, `ERR_CLOSED`
 */
export async function serveAgents<State = unknown>(
  db: NetworkDB,
  options: ServeAgentsOptions<State, string | AgentGrant>,
): Promise<Gateway<State, HttpRequest>> {
  const url = check(options);
  const { server, path = url.pathname } = options;
  const origins = [...(options.origins ?? [originOf(url)])];
  const copy = { ...options };
  if (db.network(NETWORK) !== undefined)
    throw new StateError('ERR_NETWORK_JOINED', 'this node serves agents already', {
      network: NETWORK,
    });
  // A gateway writes no defaults, so it need not be ready, and can take agents while a seed is silent.
  const network = await db.joinNetwork(NETWORK, { waitForSync: false });
  await network.firstSync;
  let stop = (): void => undefined;
  const gateway = new Gateway<State, HttpRequest>(network, copy, () => {
    stop();
  });
  try {
    stop = await serveWebSockets({
      server,
      path,
      maxMessageBytes: MAX_MESSAGE_BYTES,
      refusal: ({ headers: { origin }, socket }) => {
        if (origin !== undefined && !origins.includes(origin)) return 403;
        return gateway.isFull(socket.remoteAddress ?? '') ? 503 : null;
      },
      accept: (socket, request) => gateway.accept(socket, request, request.socket),
    });
  } catch (error) {
    gateway.close();
    throw error;
  }
  return gateway;
}

function originOf({ protocol, host }: URL): string {
  return `${protocol === 'wss:' ? 'https:' : 'http:'}//${host}`;
}

function check(options: object): URL {
  const validator = new Validator();
  validator.knownKeys('', options, KNOWN);
  const given = options as Record<string, unknown> | null;
  const {
    server,
    url,
    path = '/',
    origins,
    authorize,
    weight = 1,
    heartbeatMs = 20_000,
    graceMs = 1,
    requestsPerSecond = 100,
  } = given ?? {};
  const isServer = typeof (server as HttpServer | undefined)?.listenerCount === 'function';
  validator.check(isServer, 'server', isServer, 'an HTTP or HTTPS server');
  const parsed =
    typeof url === 'string' && url.length <= MAX_URL && URL.canParse(url) ? new URL(url) : null;
  const isUrl = parsed !== null && /^wss?:$/.test(parsed.protocol);
  validator.check(isUrl, 'url', url, 'a URL that begins with wss:// or ws://');
  const isPath = typeof path === 'string' && /^\/[^?#\s]*$/.test(path);
  validator.check(isPath, 'path', path, "a path such as '/agents'");
  const isOrigins =
    origins === undefined || (Array.isArray(origins) && origins.every((one) => isOrigin(one)));
  validator.check(
    isOrigins,
    'origins',
    origins,
    "a list of origins such as 'https://app.example.com'",
  );
  validator.check(typeof authorize === 'function', 'authorize', authorize, 'a function');
  for (const name of ['tables', 'onRequest', 'leader'] as const) {
    const isValid = given?.[name] === undefined || typeof given[name] === 'function';
    validator.check(isValid, name, given?.[name], 'a function');
  }
  const { recordAgents } = (given?.['store'] ?? { recordAgents: check }) as Partial<AgentStore>;
  const isStore = typeof recordAgents === 'function';
  validator.check(isStore, 'store', isStore, 'a store of networkdb/etcd');
  validator.check(isWeight(weight), 'weight', weight, 'a number from 0 to 1000');
  const rule = 'milliseconds from 1000 to 600000';
  validator.check(isHeartbeat(heartbeatMs), 'heartbeatMs', heartbeatMs, rule);
  validator.duration('graceMs', graceMs);
  const isRate =
    typeof requestsPerSecond === 'number' && requestsPerSecond >= 10 && requestsPerSecond <= 1e6;
  validator.check(isRate, 'requestsPerSecond', requestsPerSecond, 'a number from 10 to 1000000');
  validator.throwIfAny();
  return parsed as URL;
}

/** An origin as browsers send it: no path and no trailing slash. `URL.origin` is 'null' for the schemes of apps. */
function isOrigin(value: unknown): boolean {
  if (typeof value !== 'string' || !URL.canParse(value)) return false;
  const { protocol, host } = new URL(value);
  return host !== '' && value === `${protocol}//${host}`;
}

const NETWORK = 'networkdb.agents';
const KNOWN = [
  ...['server', 'url', 'path', 'origins', 'authorize', 'tables', 'onRequest', 'leader'],
  ...['weight', 'heartbeatMs', 'graceMs', 'store', 'requestsPerSecond'],
];
