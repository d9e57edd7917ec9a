import type { Address, GossipError, Resolver } from '../../runtime/index.ts';
import {
  canonicalHost,
  formatAddress,
  isLinkLocalV6,
  LINK_LOCAL_PROBLEM,
  StateError,
} from '../../runtime/index.ts';

/** A join target as an object. Useful if the name contains a slash, or host and port are stored separately. */
export interface JoinTargetObject {
  /** The target node's name. Required with `requireNodeNames`, otherwise ignored. */
  readonly name?: string;
  /** Host name or IP address. */
  readonly host: string;
  /** Default: this node's own bind port. */
  readonly port?: number;
}

/** `host`, `host:port`, `[v6]:port` or bare IPv6, each with an optional `name/` prefix; or an object. */
export type JoinTarget = string | JoinTargetObject;

/**
 * Splits a join target into host and port.
 *
 * A bracketed host has a port if a colon follows the closing bracket. Any other string has a port if it
 * contains exactly one colon.
 *
 * @param defaultPort - used when the target has no port
 * @throws StateError with `ERR_ARGUMENT_INVALID`
 */
export function parseJoinTarget(target: JoinTarget, defaultPort: number): Address {
  if (typeof target !== 'string') {
    if (typeof target !== 'object' || (target as unknown) === null) throw invalid(target);
    return checked(target.host, target.port ?? defaultPort, target);
  }
  const slash = target.indexOf('/');
  if (slash === 0) throw invalid(target);
  const endpoint = target.slice(slash + 1);
  const bracketed = /^\[(?<host>[^\]]*)\](?::(?<port>\d+))?$/.exec(endpoint)?.groups;
  if (bracketed !== undefined) {
    const { host = '', port } = bracketed;
    return checked(host, port === undefined ? defaultPort : Number(port), target);
  }
  const colon = endpoint.indexOf(':');
  if (colon === -1 || endpoint.includes(':', colon + 1))
    return checked(endpoint, defaultPort, target);
  const port = endpoint.slice(colon + 1);
  return checked(endpoint.slice(0, colon), /^\d+$/.test(port) ? Number(port) : NaN, target);
}

/** Returns the node name in a target, or null if it has none. */
export function joinTargetName(target: JoinTarget): string | null {
  if (typeof target !== 'string') return target.name === undefined ? null : target.name || null;
  const slash = target.indexOf('/');
  return slash <= 0 ? null : target.slice(0, slash);
}

/** Whether a target refers to the node by name: `web-1`, `web-1.example` or `web-1/10.0.0.1`. */
export function namesNode(target: JoinTarget, nodeName: string): boolean {
  const { host } = parseJoinTarget(target, ANY_PORT);
  const isHost = host === nodeName || host.startsWith(`${nodeName}.`);
  return isHost || joinTargetName(target) === nodeName;
}

/** Formats a target as the caller wrote it. */
export function shownTarget(target: JoinTarget, defaultPort: number): string {
  return typeof target === 'string' ? target : formatAddress(parseJoinTarget(target, defaultPort));
}

/** Resolves a target to its endpoints: one for an IP literal, or every address of a host name. */
export function resolveJoinTarget(
  resolver: Resolver,
  endpoint: Address,
  done: (error: GossipError | null, endpoints: readonly Address[]) => void,
): void {
  const literal = canonicalHost(endpoint.host);
  if (literal !== null) return done(null, [{ host: literal, port: endpoint.port }]);
  resolver.lookup(endpoint.host, (error, hosts) => {
    done(
      error,
      hosts.map((host) => ({ host, port: endpoint.port })),
    );
  });
}

function checked(host: unknown, port: number, target: JoinTarget): Address {
  if (typeof host === 'string' && isLinkLocalV6(host)) throw invalid(target, LINK_LOCAL_PROBLEM);
  const isPort = Number.isInteger(port) && port >= 1 && port <= 65_535;
  const isHost = typeof host === 'string' && (canonicalHost(host) !== null || isName(host));
  if (!isHost || !isPort) throw invalid(target);
  return { host, port };
}

const ANY_PORT = 1;

function isName(host: string): boolean {
  return /^[^\s:[\]/]+$/.test(host);
}

function invalid(target: JoinTarget, why?: string): StateError {
  const text = `not a join target: ${JSON.stringify(target)}${why === undefined ? '' : `: ${why}`}`;
  return new StateError('ERR_ARGUMENT_INVALID', text, { target });
}
