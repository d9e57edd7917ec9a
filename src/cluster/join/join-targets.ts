import type { Address, GossipError, Resolver } from '../../runtime/index.ts';
import {
  canonicalHost,
  excerpt,
  HIDDEN_KEY,
  holdsKey,
  isLinkLocalV6,
  isOutage,
  LINK_LOCAL_PROBLEM,
  sharedState,
  StateError,
} from '../../runtime/index.ts';

/** A join target as an object. Useful if the name contains a slash, or host and port are stored separately. */
export interface JoinTargetObject {
  /** The target node's name. Required with `requireNodeNames`, otherwise ignored. */
  readonly name?: string;
  /** Host name or IP address. */
  readonly host: string;
  /** Default: this node's own bind port, or every port of `bindPorts`. */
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
  // A lookup would send the key to the name server.
  if (holdsKey(target)) throw invalid(HIDDEN_KEY);
  // A list that was split at its commas keeps the spaces after them.
  const text = target.trim();
  const slash = text.indexOf('/');
  if (slash === 0) throw invalid(target);
  const endpoint = text.slice(slash + 1);
  const parts = /^\[([^\]]*)\](?::(\d+))?$/.exec(endpoint) ?? /^([^:]*):(\d+)$/.exec(endpoint);
  const [, host = endpoint, port = defaultPort] = parts ?? [];
  return checked(host, Number(port), target);
}

/** @throws StateError with `ERR_ARGUMENT_INVALID` unless `targets` is an array of valid targets */
export function checkJoinTargets(targets: unknown, notArray: string): void {
  if (!Array.isArray(targets)) {
    const shown = typeof targets === 'string' && holdsKey(targets) ? HIDDEN_KEY : targets;
    throw new StateError('ERR_ARGUMENT_INVALID', notArray, { targets: shown });
  }
  for (const target of targets as JoinTarget[]) parseJoinTarget(target, ANY_PORT);
}

/** Whether a valid target names its port. */
export function hasPort(target: JoinTarget): boolean {
  return parseJoinTarget(target, ANY_PORT).port === parseJoinTarget(target, ANY_PORT + 1).port;
}

/** Returns the node name in a target; empty if it has none. */
export function joinTargetName(target: JoinTarget): string {
  return (typeof target === 'string' ? /^([^/]+)\//.exec(target.trim())?.[1] : target.name) ?? '';
}

/** Resolves a target to its endpoints: one for an IP literal, or every address of a host name. */
export function resolveJoinTarget(
  resolver: Resolver,
  endpoint: Address,
  done: (error: GossipError | null, endpoints: readonly Address[]) => void,
): void {
  const literal = canonicalHost(endpoint.host);
  const withPort = (host: string): Address => ({ host, port: endpoint.port });
  if (literal !== null) done(null, [withPort(literal)]);
  else resolver.lookup(endpoint.host, (error, hosts) => done(error, hosts.map(withPort)));
}

/** Keyed by the target object, so that the resolver survives when a user's generator filters or merges lists. */
const fallbacks = sharedState('fallback resolvers 1', () => new WeakMap<object, Resolver>());

/** Returns a copy of a target whose host name is looked up with `fallback` if the node's resolver finds no address. */
export function withFallbackResolver(
  target: JoinTargetObject,
  fallback: Resolver,
): JoinTargetObject {
  const copy = { ...target };
  fallbacks.set(copy, fallback);
  return copy;
}

/** Copies a valid target. The node parses its seeds again and again, so their owner must not be able to spoil them. */
export function copyOfTarget(target: JoinTarget): JoinTarget {
  if (typeof target === 'string') return target;
  const { name, host, port } = target;
  const copy = { ...(name !== undefined && { name }), host, ...(port !== undefined && { port }) };
  const fallback = fallbacks.get(target);
  return fallback === undefined ? copy : withFallbackResolver(copy, fallback);
}

/** Returns the node's resolver, followed by the target's fallback if it has one. If both fail, an outage counts. */
export function resolverFor(target: JoinTarget, resolver: Resolver): Resolver {
  const fallback = typeof target === 'string' ? undefined : fallbacks.get(target);
  if (fallback === undefined) return resolver;
  return {
    lookup: (host, done) => {
      resolver.lookup(host, (error, hosts) => {
        if (error === null) done(null, hosts);
        else
          fallback.lookup(host, (failure, found) =>
            done(failure && (isOutage(failure) ? failure : error), found),
          );
      });
    },
  };
}

function checked(host: unknown, port: number, target: JoinTarget): Address {
  if (typeof host === 'string' && isLinkLocalV6(host)) throw invalid(target, LINK_LOCAL_PROBLEM);
  const isPort = Number.isInteger(port) && port >= 1 && port <= 65_535;
  const isHost = typeof host === 'string' && (canonicalHost(host) !== null || HOST_NAME.test(host));
  if (!isHost || !isPort) throw invalid(target);
  return { host, port };
}

const ANY_PORT = 1;
/**
 * Matches a plausible host name. It rejects names of over 255 characters and those with a zero byte, which no resolver
 * takes and a damaged file can contain.
 */
const HOST_NAME = /^[^\0\s:[\]/]{1,255}$/;

function invalid(target: JoinTarget, why?: string): StateError {
  const shown = JSON.stringify(typeof target === 'string' ? excerpt(target) : target);
  const text = `not a join target: ${shown}${why === undefined ? '' : `: ${why}`}`;
  return new StateError('ERR_ARGUMENT_INVALID', text, { target });
}
