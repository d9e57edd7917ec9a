import type { Address, InterfaceAddress } from '../../runtime/index.ts';
import { isLinkLocalV6, isLocalScope, isPrivateHost } from '../../runtime/index.ts';

/** The address to advertise, and any reason to warn about it. */
export interface AdvertiseChoice {
  readonly host: string;
  /** `loopback`: no other machine can reach it; `public`: it lies outside the private blocks. */
  readonly doubt: 'none' | 'loopback' | 'public';
}

/**
 * Chooses the default bind address: all of IPv4, or both families if peers will use IPv6.
 *
 * @param explicitHost - the address to advertise, or null if it has not been chosen yet
 */
export function chooseBindHost(
  explicitHost: string | null,
  interfaces: readonly InterfaceAddress[],
): string {
  if (explicitHost !== null) return isV6(explicitHost) ? '::' : '0.0.0.0';
  const routable = interfaces.filter(({ host }) => !isLocalScope(host));
  return routable.length > 0 && routable.every(({ host }) => isV6(host)) ? '::' : '0.0.0.0';
}

/**
 * Chooses the address that this node advertises.
 *
 * An explicit address or a specific bind address is used as is. For a wildcard, private addresses come
 * first, then other routable ones, then loopback. Ties prefer an interface with a default route (container
 * bridges have none), then IPv4 (IPv6 when bound to `::`), then the larger network. String order
 * decides the rest, so that every start makes the same choice.
 *
 * @remarks memberlist finalAdvertiseAddr, with a fallback instead of a failure on hosts that have no
 * private address
 */
export function chooseAdvertiseHost(
  bound: Address,
  explicitHost: string | null,
  interfaces: readonly InterfaceAddress[],
): AdvertiseChoice {
  if (explicitHost !== null) return { host: explicitHost, doubt: doubtOf(explicitHost) };
  const isWildcard = bound.host === '0.0.0.0' || bound.host === '::';
  if (!isWildcard) return { host: bound.host, doubt: doubtOf(bound.host) };
  const prefersV6 = bound.host === '::';
  const rank = (address: InterfaceAddress): number => {
    const scope = isPrivateHost(address.host) ? 0 : isLocalScope(address.host) ? 2 : 1;
    const route = address.hasDefaultRoute === true ? 0 : 1;
    return scope * 4 + route * 2 + (isV6(address.host) === prefersV6 ? 0 : 1);
  };
  const usable = interfaces.filter(({ host }) => {
    return !isV6(host) || (prefersV6 && !isLinkLocalV6(host));
  });
  const [best] = [...usable].sort(
    (a, b) => rank(a) - rank(b) || a.prefixBits - b.prefixBits || (a.host < b.host ? -1 : 1),
  );
  const host = best?.host ?? (prefersV6 ? '::1' : '127.0.0.1');
  return { host, doubt: doubtOf(host) };
}

function isV6(host: string): boolean {
  return host.includes(':');
}

/** Returns the reason, if any, to warn about an advertised address. */
export function doubtOf(host: string): AdvertiseChoice['doubt'] {
  if (isLocalScope(host)) return 'loopback';
  return isPrivateHost(host) ? 'none' : 'public';
}
